package dev.mosey.sim.cluster;

import java.util.Arrays;

/** Tracks the latest migration of each task: its source, and its predicted and actual gain. */
final class MigrationTracker {
  private final int[] sources;
  private final int[] previousMachines;
  private final long[] departedMillis;
  private final long[] departedMicros;
  private final double[] predictedGains;
  private final double[] sourceRates;
  private final double[] remainingAtDeparture;
  private final long[] returnDelays;

  MigrationTracker(int tasks) {
    sources = new int[tasks];
    previousMachines = new int[tasks];
    departedMillis = new long[tasks];
    departedMicros = new long[tasks];
    predictedGains = new double[tasks];
    sourceRates = new double[tasks];
    remainingAtDeparture = new double[tasks];
    returnDelays = new long[tasks];
    Arrays.fill(sources, -1);
    Arrays.fill(previousMachines, -1);
  }

  void recordDeparture(
      int task,
      int machine,
      double sourceRate,
      int target,
      double gain,
      double remainingSeconds,
      long nowMicros) {
    long now = nowMicros / 1_000;
    returnDelays[task] =
        previousMachines[task] == target ? now - departedMillis[task] : Long.MAX_VALUE;
    sources[task] = machine;
    previousMachines[task] = machine;
    departedMillis[task] = now;
    predictedGains[task] = gain;
    sourceRates[task] = sourceRate;
    remainingAtDeparture[task] = remainingSeconds;
    departedMicros[task] = nowMicros;
  }

  /**
   * Returns how long ago the task had left the target of its latest migration, or {@code
   * Long.MAX_VALUE} if the target is not its previous machine.
   */
  long returnDelayMillis(int task) {
    return returnDelays[task];
  }

  int source(int task) {
    return sources[task];
  }

  double predictedGain(int task) {
    return predictedGains[task];
  }

  /**
   * Returns the seconds saved: the time that the work done since departure would have taken at the
   * old rate, minus the elapsed time including downtime.
   */
  double realisedGain(int task, double remainingSeconds, long nowMicros) {
    return (remainingAtDeparture[task] - remainingSeconds) / sourceRates[task]
        - (nowMicros - departedMicros[task]) / 1e6;
  }

  void clear(int task) {
    sources[task] = -1;
  }
}
