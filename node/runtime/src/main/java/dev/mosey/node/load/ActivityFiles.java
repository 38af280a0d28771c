package dev.mosey.node.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Reads the files of processes, terminals and sessions, which may disappear at any time. */
final class ActivityFiles {
  private ActivityFiles() {}

  /** Returns the matching entries, or none if the directory is unreadable. */
  static List<Path> list(Path directory, String glob) {
    List<Path> paths = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
      entries.forEach(paths::add);
    } catch (IOException | DirectoryIteratorException e) {
      return List.of();
    }
    return paths;
  }

  /**
   * Returns the content of a regular file, and otherwise an empty string. logind keeps a FIFO next
   * to each session file, and reading it would block until the user logs out.
   */
  static String read(Path file) {
    try {
      return Files.isRegularFile(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    } catch (IOException e) {
      return "";
    }
  }
}
