package dev.mosey.sim.trace;

/**
 * One finished job of a {@link JobLog}.
 *
 * @param waitSeconds the recorded wait, or 0 if unknown
 * @param cores the cores on all nodes together
 * @param memoryMb the memory on all nodes together, or 0 if unknown
 * @param limitSeconds the time limit, or 0 for none
 */
public record LoggedJob(
    double submitSeconds,
    double waitSeconds,
    double runSeconds,
    int cores,
    double memoryMb,
    double limitSeconds,
    String user) {
  /** Rounds the run time up to one second, because logs record shorter jobs as 0. */
  public LoggedJob {
    runSeconds = Math.max(1, runSeconds);
  }
}
