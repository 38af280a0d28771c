package dev.mosey.sim.cluster;

import dev.mosey.policy.load.SpeedCurve;

/**
 * The hardware of a simulated machine.
 *
 * @param cores the number of cores, at least 1
 * @param speed the positive speed of a core, where 1 is standard
 * @param memoryMb the memory size, above 0
 * @param slots the maximum number of concurrent tasks
 * @param curve how the cores slow down under load
 */
public record MachineSpec(int cores, double speed, int memoryMb, int slots, SpeedCurve curve) {
  /** Creates a machine with equal, independent cores. */
  public MachineSpec(int cores, double speed, int memoryMb, int slots) {
    this(cores, speed, memoryMb, slots, SpeedCurve.FLAT);
  }

  /** Returns the mean speed of the busy cores while so many threads are runnable. */
  public double coreSpeed(int threads) {
    return speed * curve.relativeSpeed(threads / (double) cores);
  }

  /** True if a task that reserves these resources fits on the empty machine. */
  public boolean canHold(int taskCores, double taskMb) {
    return taskCores <= cores && taskMb <= memoryMb;
  }
}
