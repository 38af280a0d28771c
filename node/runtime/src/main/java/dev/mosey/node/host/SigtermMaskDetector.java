package dev.mosey.node.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Whether a process holds SIGTERM back for good, to fetch it itself, or only for a moment, as a
 * shell does to fork. On a busy machine that moment is long, so no look counts at which the process
 * was only waiting for a processor, for itself or for its child.
 *
 * @param looks how many have counted
 * @param ticks its processor time at the last one
 */
record SigtermMaskDetector(int looks, long ticks) {
  static final SigtermMaskDetector NONE = new SigtermMaskDetector(0, 0);

  private static final int FOR_GOOD = 20;

  /** Places in /proc/PID/stat, counted from the state, which follows the name. */
  private static final int USER_TICKS = 11;

  private static final int SYSTEM_TICKS = 12;

  boolean isForGood() {
    return looks >= FOR_GOOD;
  }

  /** What is known after one more look. */
  SigtermMaskDetector lookingAt(long pid) {
    if (SigtermHandling.sigterm(pid) != SigtermHandling.BLOCKS) {
      return NONE;
    }
    try {
      Path file = Path.of("/proc", Long.toString(pid), "stat");
      String stat = Files.readString(file, StandardCharsets.ISO_8859_1);
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      long used = Long.parseLong(fields[USER_TICKS]) + Long.parseLong(fields[SYSTEM_TICKS]);
      return stillBlocked(fields[0].charAt(0), used);
    } catch (IOException gone) {
      return NONE;
    }
  }

  /** After a look that found it blocked, in this state and with so much processor time used. */
  SigtermMaskDetector stillBlocked(char state, long used) {
    boolean starves = (state == 'R' || state == 'D') && used == ticks;
    return starves ? this : new SigtermMaskDetector(looks + 1, used);
  }
}
