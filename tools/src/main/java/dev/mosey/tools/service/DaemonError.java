package dev.mosey.tools.service;

import dev.mosey.protocol.job.Cause;
import java.util.List;

/**
 * An error that a daemon wrote to its log: a {@code mosd:} line, optionally followed by a {@code
 * hint:} and a {@code cause:} line.
 *
 * @param message the first line without its prefix
 * @param hint what to do, or null
 * @param cause why the daemon has not joined its cluster; null for any other error
 */
record DaemonError(String message, String hint, Cause cause) {

  /** Returns the last error in a log, or null if there is none. */
  static DaemonError last(String log) {
    List<String> lines = log.lines().toList();
    for (int i = lines.size() - 1; i >= 0; i--) {
      String message = field(lines, i, "mosd: ");
      if (message != null) {
        String hint = field(lines, i + 1, "hint: ");
        String cause = field(lines, hint == null ? i + 1 : i + 2, "cause: ");
        return new DaemonError(message, hint, cause == null ? null : Cause.of(cause));
      }
    }
    return null;
  }

  private static String field(List<String> lines, int index, String prefix) {
    return index < lines.size() && lines.get(index).startsWith(prefix)
        ? lines.get(index).substring(prefix.length())
        : null;
  }
}
