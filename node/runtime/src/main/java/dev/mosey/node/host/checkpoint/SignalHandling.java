package dev.mosey.node.host.checkpoint;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** How a process would react to a signal. */
public enum SignalHandling {
  /** The default action applies, which usually terminates the process. */
  DEFAULT,

  /**
   * The signal is blocked, either for {@code sigwait} or only briefly, as in a shell that forks.
   */
  BLOCKED,

  /** The signal is caught or ignored. */
  HANDLED;

  static final int SIGTERM = 15;

  /**
   * Reads a process's signal masks. Returns {@link #HANDLED} if the process is gone or unreadable,
   * since waiting would not help.
   */
  public static SignalHandling of(long pid, int signal) {
    try {
      // The process name may contain arbitrary bytes.
      Path status = Path.of("/proc", Long.toString(pid), "status");
      List<String> lines = Files.readAllLines(status, StandardCharsets.ISO_8859_1);
      if (maskHas(signal, lines, "SigCgt:") || maskHas(signal, lines, "SigIgn:")) {
        return HANDLED;
      }
      return maskHas(signal, lines, "SigBlk:") ? BLOCKED : DEFAULT;
    } catch (IOException e) {
      return HANDLED;
    }
  }

  private static boolean maskHas(int signal, List<String> lines, String maskName) {
    return lines.stream()
        .filter(line -> line.startsWith(maskName))
        .map(line -> Long.parseUnsignedLong(line.substring(maskName.length()).strip(), 16))
        .anyMatch(bits -> (bits >> (signal - 1) & 1) == 1);
  }
}
