package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * One user's running and pending work, at one home or summed over several.
 *
 * @param running the number of tasks assigned to a host
 * @param waiting the number of tasks that are pending for any reason
 * @param cores the cores requested by the assigned tasks
 * @param memoryMb the memory requested by the assigned tasks; a task without a request counts as 0
 * @param gpus the GPUs requested by the assigned tasks; older homes report none
 */
public record UserLoad(
    long running,
    long waiting,
    double cores,
    double memoryMb,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) double gpus) {
  /** The load of a user without tasks. */
  public static final UserLoad NONE = new UserLoad(0, 0, 0, 0);

  private static final double ROUNDING_SCALE = 1_000;

  /** Creates a load without GPUs. */
  public UserLoad(long running, long waiting, double cores, double memoryMb) {
    this(running, waiting, cores, memoryMb, /* gpus= */ 0);
  }

  /** Returns the component-wise sum. */
  public UserLoad plus(UserLoad other) {
    return new UserLoad(
        running + other.running,
        waiting + other.waiting,
        round(cores + other.cores),
        round(memoryMb + other.memoryMb),
        round(gpus + other.gpus));
  }

  /** Returns the component-wise difference. */
  public UserLoad minus(UserLoad other) {
    return plus(
        new UserLoad(-other.running, -other.waiting, -other.cores, -other.memoryMb, -other.gpus));
  }

  /** Rounds to three decimals, so that adding and then subtracting an amount leaves no residue. */
  private static double round(double sum) {
    return Math.rint(sum * ROUNDING_SCALE) / ROUNDING_SCALE;
  }
}
