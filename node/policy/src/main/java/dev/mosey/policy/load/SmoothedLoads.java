package dev.mosey.policy.load;

/**
 * A node's internal and exported load, smoothed from one sample per second as in MOSIX (using the
 * formulas published with Kerrighed's MOSIX probe). The difference provides hysteresis: a node
 * underestimates its load when sending tasks and overstates it to peers, so that short spikes cause
 * no migrations.
 *
 * @param internal the load for the node's own decisions; rises by 3/8 of the gap per sample and
 *     falls immediately
 * @param exported the load reported to peers; rises immediately and falls by 1/8 of the gap per
 *     sample
 */
public record SmoothedLoads(double internal, double exported) {
  /** The loads of an idle node. */
  public static final SmoothedLoads NONE = new SmoothedLoads(0, 0);

  /**
   * Applies a change in the node's own tasks, which is known exactly, without waiting for a sample.
   * Each load changes only in its unsmoothed direction. If the node is now idle, both drop to zero,
   * because any delay in advertising idle capacity wastes it.
   *
   * @param currentLoad the load of the tasks that run now, 0 or more
   */
  public SmoothedLoads withImmediateChange(double currentLoad) {
    return currentLoad == 0
        ? NONE
        : new SmoothedLoads(Math.min(internal, currentLoad), Math.max(exported, currentLoad));
  }

  /** Returns the loads after one more non-negative sample. */
  public SmoothedLoads withSample(double sample) {
    return new SmoothedLoads(
        sample > internal ? (5 * internal + 3 * sample) / 8 : sample,
        sample >= exported ? sample : (7 * exported + sample) / 8);
  }
}
