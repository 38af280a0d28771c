package dev.mosey.sim.cluster;

/**
 * The hardware of a simulated machine.
 *
 * @param cores the number of cores, at least 1
 * @param speed the positive speed of a core, where 1 is standard
 * @param memoryMb the memory size, above 0
 * @param slots the maximum number of concurrent tasks
 */
public record MachineSpec(int cores, double speed, int memoryMb, int slots) {
  /** True if a task that reserves these resources fits on the empty machine. */
  public boolean canHold(int taskCores, double taskMb) {
    return taskCores <= cores && taskMb <= memoryMb;
  }
}
