package dev.mosey.node.admission;

import dev.mosey.node.user.UserPath;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads the files from which {@link UserSoftware} and {@link Activations} learn what a job needs. A
 * missing or unreadable file counts as empty, as it would for the job. Blocks.
 */
final class UserFiles {
  private static final int TEXT_BYTES_MAX = 1 << 20;

  private UserFiles() {}

  /** Returns nothing for a text that cannot be a path. */
  static Stream<Path> resolve(Path directory, String path) {
    try {
      return Stream.of(directory.resolve(path).normalize());
    } catch (InvalidPathException unusable) {
      return Stream.empty();
    }
  }

  static boolean exists(Path directory, String name) {
    return Files.exists(UserPath.of(directory.resolve(name)));
  }

  static boolean isFile(Path path) {
    return Files.isRegularFile(UserPath.of(path));
  }

  static List<Path> list(Path directory) {
    List<Path> paths = new ArrayList<>();
    try (Stream<Path> entries = Files.list(UserPath.of(directory))) {
      entries.forEach(entry -> resolve(directory, entry.toString()).forEach(paths::add));
    } catch (IOException | UncheckedIOException missing) {
      return paths;
    }
    return paths;
  }

  static String read(Path file) {
    if (!isFile(file)) {
      return "";
    }
    try (InputStream in = Files.newInputStream(UserPath.of(file))) {
      return new String(in.readNBytes(TEXT_BYTES_MAX), StandardCharsets.UTF_8);
    } catch (IOException unreadable) {
      return "";
    }
  }
}
