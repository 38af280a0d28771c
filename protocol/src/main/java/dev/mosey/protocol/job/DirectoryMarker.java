package dev.mosey.protocol.job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * An empty file with a random name that exists in a directory for the duration of one check. A
 * machine that finds the marker sees the same directory. No name is used twice, so an NFS client
 * cannot answer the lookup from its cache.
 */
public final class DirectoryMarker {
  private static final String PREFIX = ".mosey-check-";
  private static final Pattern NAME = Pattern.compile(Pattern.quote(PREFIX) + "[0-9a-f-]{36}");

  private DirectoryMarker() {}

  /** Creates a marker and returns its name, or null if the directory is not writable. */
  public static String create(Path directory) {
    String name = PREFIX + UUID.randomUUID();
    try {
      Files.createFile(directory.resolve(name));
      return name;
    } catch (IOException e) {
      return null;
    }
  }

  /** Returns whether the directory contains this marker; false for any other kind of name. */
  public static boolean exists(Path directory, String name) {
    return NAME.matcher(name).matches()
        && Files.exists(directory.resolve(name), LinkOption.NOFOLLOW_LINKS);
  }

  /** Deletes a marker. A marker that cannot be deleted is harmless, so errors are ignored. */
  public static void delete(Path directory, String name) {
    try {
      Files.deleteIfExists(directory.resolve(name));
    } catch (IOException e) {
      // No later check uses this name.
    }
  }
}
