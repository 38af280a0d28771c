package dev.mosey.node.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Distinguishes a process that blocks SIGTERM permanently, to wait for it, from one that blocks it
 * briefly, like a shell that forks. A fork can take long on a busy machine, so samples do not count
 * while the process or its child is only waiting for a CPU.
 *
 * @param looks the number of samples counted
 * @param ticks the process's CPU time at the last counted sample
 */
record SigtermMaskDetector(int looks, long ticks) {
  static final SigtermMaskDetector NONE = new SigtermMaskDetector(0, 0);

  private static final int FOR_GOOD = 20;

  /** Field indices in /proc/PID/stat, counted from the state field. */
  private static final int USER_TICKS = 11;

  private static final int SYSTEM_TICKS = 12;

  boolean isForGood() {
    return looks >= FOR_GOOD;
  }

  /** Takes another sample and returns the updated detector. */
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

  /**
   * Returns the detector after a sample that found SIGTERM blocked, given the process state and CPU
   * time.
   */
  SigtermMaskDetector stillBlocked(char state, long used) {
    boolean starves = (state == 'R' || state == 'D') && used == ticks;
    return starves ? this : new SigtermMaskDetector(looks + 1, used);
  }
}
