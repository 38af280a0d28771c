package dev.mosey.node.host.checkpoint;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Distinguishes a process that blocks SIGTERM permanently, to wait for it, from one that blocks it
 * briefly, like a shell that forks. A fork can take long on a busy machine, so samples do not count
 * while the process or its child is only waiting for a CPU.
 *
 * @param samples the number of samples counted
 * @param cpuTicks the process's CPU time at the last counted sample
 */
public record SigtermMaskDetector(int samples, long cpuTicks) {
  public static final SigtermMaskDetector NONE = new SigtermMaskDetector(0, 0);

  private static final int PERMANENT_SAMPLES = 20;

  /** Field indices in /proc/PID/stat, counted from the state field. */
  private static final int USER_TICKS_FIELD = 11;

  private static final int SYSTEM_TICKS_FIELD = 12;

  public boolean isPermanent() {
    return samples >= PERMANENT_SAMPLES;
  }

  /** Takes another sample and returns the updated detector. */
  public SigtermMaskDetector sample(long pid) {
    if (SignalHandling.of(pid, SignalHandling.SIGTERM) != SignalHandling.BLOCKED) {
      return NONE;
    }
    try {
      Path file = Path.of("/proc", Long.toString(pid), "stat");
      String stat = Files.readString(file, StandardCharsets.ISO_8859_1);
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      long usedTicks =
          Long.parseLong(fields[USER_TICKS_FIELD]) + Long.parseLong(fields[SYSTEM_TICKS_FIELD]);
      return withBlockedSample(fields[0].charAt(0), usedTicks);
    } catch (IOException e) {
      return NONE;
    }
  }

  /**
   * Returns the detector after a sample that found SIGTERM blocked, given the process state and CPU
   * time.
   */
  SigtermMaskDetector withBlockedSample(char state, long usedTicks) {
    boolean isStarved = (state == 'R' || state == 'D') && usedTicks == cpuTicks;
    return isStarved ? this : new SigtermMaskDetector(samples + 1, usedTicks);
  }
}
