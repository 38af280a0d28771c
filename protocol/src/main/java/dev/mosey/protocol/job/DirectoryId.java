package dev.mosey.protocol.job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.UUID;

/**
 * Identifies a directory within one boot of one machine, by boot id, device and inode. Equal ids
 * prove that two processes see the same directory. Different ids prove nothing, because every
 * client of a network file system has its own id for a shared directory.
 */
public final class DirectoryId {
  /** Replaces the id of a directory that the submitter has mounted from the job's home. */
  public static final String MOUNTED = "mounted";

  private static final String BOOT_ID = bootId();

  private DirectoryId() {}

  /** Returns the id, or null if the path is not a directory that the caller can reach. */
  public static String of(Path directory) {
    try {
      Map<String, Object> attributes = Files.readAttributes(directory, "unix:dev,ino,isDirectory");
      return Boolean.TRUE.equals(attributes.get("isDirectory"))
          ? BOOT_ID + ":" + attributes.get("dev") + ":" + attributes.get("ino")
          : null;
    } catch (IOException e) {
      return null;
    }
  }

  /** Returns the id of the innermost directory that exists on the way to an absolute path. */
  public static String ofNearest(Path path) {
    String id = of(path);
    return id != null || path.getParent() == null ? id : ofNearest(path.getParent());
  }

  private static String bootId() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException e) {
      // A value that no other process has makes every comparison fall back to a marker file.
      return UUID.randomUUID().toString();
    }
  }
}
