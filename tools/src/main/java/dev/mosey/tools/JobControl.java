package dev.mosey.tools;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Supports shell job control: suspends the process group and detects whether a shell could resume
 * it.
 */
public final class JobControl {
  private static final int ANCESTORS_MOST = 64;

  private JobControl() {}

  /** The parent PID, process group and session of a process. */
  private record Member(long parent, long group, long session) {
    /**
     * Parses {@code /proc/PID/stat}. The second field, the command name, may contain any character.
     */
    static Member of(String stat) {
      List<String> fields = List.of(stat.substring(stat.lastIndexOf(')') + 2).split(" "));
      return new Member(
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
      Member self = read("self");
      Member ancestor = self;
      for (int i = 0; i < ANCESTORS_MOST && ancestor.parent > 1; i++) {
        ancestor = read(Long.toString(ancestor.parent));
        if (ancestor.session != self.session) {
          return false;
        }
        if (ancestor.group != self.group) {
          return true;
        }
      }
    } catch (IOException | RuntimeException unknown) {
      // If in doubt, assume that there is no shell.
    }
    return false;
  }

  private static Member read(String process) throws IOException {
    return Member.of(Files.readString(Path.of("/proc", process, "stat")));
  }

  /** Sends SIGTSTP to the whole process group, including a calling script, as Ctrl-Z does. */
  public static void tellGroup() throws IOException {
    new ProcessBuilder("sh", "-c", "kill -TSTP 0").start();
  }
}
