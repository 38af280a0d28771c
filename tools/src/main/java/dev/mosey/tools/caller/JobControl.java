package dev.mosey.tools.caller;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Supports shell job control: suspends the process group and detects whether a shell could resume
 * it.
 */
public final class JobControl {
  private static final int ANCESTORS_MAX = 64;

  private JobControl() {}

  /** The parent PID, process group and session of a process. */
  private record ProcessStat(long parent, long group, long session) {
    /**
     * Parses {@code /proc/PID/stat}. The second field, the command name, may contain any character.
     */
    static ProcessStat parse(String stat) {
      List<String> fields = List.of(stat.substring(stat.lastIndexOf(')') + 2).split(" "));
      return new ProcessStat(
          Long.parseLong(fields.get(1)),
          Long.parseLong(fields.get(2)),
          Long.parseLong(fields.get(3)));
    }
  }

  /**
   * True if an ancestor in the same session but another process group could resume this group.
   * Otherwise the group is orphaned: it would stay stopped forever, and the terminal's own Ctrl-Z
   * has no effect either.
   */
  public static boolean hasShell() {
    try {
      ProcessStat self = readStat("self");
      ProcessStat ancestor = self;
      for (int i = 0; i < ANCESTORS_MAX && ancestor.parent > 1; i++) {
        ancestor = readStat(Long.toString(ancestor.parent));
        if (ancestor.session != self.session) {
          return false;
        }
        if (ancestor.group != self.group) {
          return true;
        }
      }
    } catch (IOException | RuntimeException e) {
      // If in doubt, assume that there is no shell.
    }
    return false;
  }

  private static ProcessStat readStat(String pid) throws IOException {
    return ProcessStat.parse(Files.readString(Path.of("/proc", pid, "stat")));
  }

  /** Sends SIGTSTP to the whole process group, including a calling script, as Ctrl-Z does. */
  public static void suspendGroup() throws IOException {
    new ProcessBuilder("sh", "-c", "kill -TSTP 0").start();
  }
}
