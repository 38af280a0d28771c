package dev.mosey.sim.cluster;

import java.util.Arrays;

/** Tracks the latest migration of each task: its source, and its predicted and actual gain. */
final class MigrationTracker {
  private final int[] from;
  private final int[] lastLeft;
  private final long[] leftMillis;
  private final long[] departedMicros;
  private final double[] predicted;
  private final double[] pace;
  private final double[] remaining;
  private final long[] away;

  MigrationTracker(int tasks) {
    from = new int[tasks];
    lastLeft = new int[tasks];
    leftMillis = new long[tasks];
    departedMicros = new long[tasks];
    predicted = new double[tasks];
    pace = new double[tasks];
    remaining = new double[tasks];
    away = new long[tasks];
    Arrays.fill(from, -1);
    Arrays.fill(lastLeft, -1);
  }

  void departed(
      int task, int machine, double oldPace, int to, double gain, double left, long nowMicros) {
    long now = nowMicros / 1_000;
    away[task] = lastLeft[task] == to ? now - leftMillis[task] : Long.MAX_VALUE;
    from[task] = machine;
    lastLeft[task] = machine;
    leftMillis[task] = now;
    predicted[task] = gain;
    pace[task] = oldPace;
    remaining[task] = left;
    departedMicros[task] = nowMicros;
  }

  /**
   * Returns how long ago the task had left the target of its latest migration, or {@code
   * Long.MAX_VALUE} if the target is not its previous machine.
   */
  long away(int task) {
    return away[task];
  }

  int from(int task) {
    return from[task];
  }

  double predicted(int task) {
    return predicted[task];
  }

  /**
   * Returns the seconds saved: the time that the work done since departure would have taken at the
   * old rate, minus the elapsed time including downtime.
   */
  double realised(int task, double left, long nowMicros) {
    return (remaining[task] - left) / pace[task] - (nowMicros - departedMicros[task]) / 1e6;
  }

  void forget(int task) {
    from[task] = -1;
  }
}
