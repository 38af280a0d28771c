package dev.mosey.node.host.command;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Finds the {@code noexec} mount that contains a file. Reads only the mount table, so a hung file
 * server cannot block the caller.
 */
final class NoexecMounts {
  private NoexecMounts() {}

  static Optional<String> containing(Path file) throws IOException {
    byte[] mountTable = Files.readAllBytes(Path.of("/proc/self/mounts"));
    return containing(file, new String(mountTable, StandardCharsets.UTF_8));
  }

  static Optional<String> containing(Path file, String mountTable) {
    String innermost = "";
    boolean isNoexec = false;
    for (String line : mountTable.split("\n")) {
      String[] fields = line.split(" ");
      String mountPoint = fields[1].translateEscapes(); // The kernel writes a space as \040.
      if (file.normalize().startsWith(mountPoint) && mountPoint.length() >= innermost.length()) {
        innermost = mountPoint;
        isNoexec = List.of(fields[3].split(",")).contains("noexec");
      }
    }
    return isNoexec ? Optional.of(innermost) : Optional.empty();
  }
}
