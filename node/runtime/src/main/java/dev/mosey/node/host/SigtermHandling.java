package dev.mosey.node.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** How a process would react to SIGTERM. */
enum SigtermHandling {
  /** The default action applies, which terminates the process. */
  NOT,

  /**
   * The signal is blocked, either for {@code sigwait} or only briefly, as in a shell that forks.
   */
  BLOCKS,

  /** The signal is caught or ignored. */
  HANDLES;

  private static final int SIGTERM = 15;

  /**
   * Reads a process's signal masks. Returns {@link #HANDLES} if the process is gone or unreadable,
   * since waiting would not help.
   */
  static SigtermHandling sigterm(long pid) {
    try {
      // The process name may contain arbitrary bytes.
      Path status = Path.of("/proc", Long.toString(pid), "status");
      List<String> lines = Files.readAllLines(status, StandardCharsets.ISO_8859_1);
      if (has(lines, "SigCgt:") || has(lines, "SigIgn:")) {
        return HANDLES;
      }
      return has(lines, "SigBlk:") ? BLOCKS : NOT;
    } catch (IOException gone) {
      return HANDLES;
    }
  }

  private static boolean has(List<String> lines, String mask) {
    return lines.stream()
        .filter(line -> line.startsWith(mask))
        .map(line -> Long.parseUnsignedLong(line.substring(mask.length()).strip(), 16))
        .anyMatch(bits -> (bits >> (SIGTERM - 1) & 1) == 1);
  }
}
