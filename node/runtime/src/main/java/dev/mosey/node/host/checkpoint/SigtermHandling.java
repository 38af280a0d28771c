package dev.mosey.node.host.checkpoint;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** How a process would react to SIGTERM. */
enum SigtermHandling {
  /** The default action applies, which terminates the process. */
  DEFAULT,

  /**
   * The signal is blocked, either for {@code sigwait} or only briefly, as in a shell that forks.
   */
  BLOCKED,

  /** The signal is caught or ignored. */
  HANDLED;

  private static final int SIGTERM = 15;

  /**
   * Reads a process's signal masks. Returns {@link #HANDLED} if the process is gone or unreadable,
   * since waiting would not help.
   */
  static SigtermHandling of(long pid) {
    try {
      // The process name may contain arbitrary bytes.
      Path status = Path.of("/proc", Long.toString(pid), "status");
      List<String> lines = Files.readAllLines(status, StandardCharsets.ISO_8859_1);
      if (maskHasSigterm(lines, "SigCgt:") || maskHasSigterm(lines, "SigIgn:")) {
        return HANDLED;
      }
      return maskHasSigterm(lines, "SigBlk:") ? BLOCKED : DEFAULT;
    } catch (IOException e) {
      return HANDLED;
    }
  }

  private static boolean maskHasSigterm(List<String> lines, String maskName) {
    return lines.stream()
        .filter(line -> line.startsWith(maskName))
        .map(line -> Long.parseUnsignedLong(line.substring(maskName.length()).strip(), 16))
        .anyMatch(bits -> (bits >> (SIGTERM - 1) & 1) == 1);
  }
}
