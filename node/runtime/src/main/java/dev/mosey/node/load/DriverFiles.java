package dev.mosey.node.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads the files of GPU drivers. A missing or unreadable file counts as empty. */
final class DriverFiles {
  private DriverFiles() {}

  /** Lists a directory in numeric order. Returns an empty list if the directory is unreadable. */
  static List<Path> listSorted(Path directory) {
    List<Path> entries = new ArrayList<>();
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory)) {
      stream.forEach(entries::add);
    } catch (IOException e) {
      return List.of();
    }
    entries.sort(
        Comparator.comparingInt((Path entry) -> entry.getFileName().toString().length())
            .thenComparing(Comparator.naturalOrder()));
    return entries;
  }

  static Map<String, String> readProperties(Path file, String separator) {
    Map<String, String> properties = new HashMap<>();
    for (String line : readText(file).split("\n")) {
      int index = line.indexOf(separator);
      if (index > 0) {
        properties.put(line.substring(0, index).strip(), line.substring(index + 1).strip());
      }
    }
    return properties;
  }

  static String readText(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).strip();
    } catch (IOException e) {
      return "";
    }
  }

  /** Returns null for anything but a number, such as {@code [N/A]} or {@code [Not Supported]}. */
  static Long number(String text) {
    return text.matches("\\d{1,18}") ? Long.valueOf(text) : null;
  }
}
