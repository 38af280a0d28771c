package dev.mosey.policy.balance;

import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;

/**
 * Defines when a node is short of memory: either little memory is free, or processes stall on
 * memory, which usually happens earlier.
 *
 * @param lowWatermark the fraction of free memory below which tasks migrate away
 * @param highWatermark the fraction of free memory that these migrations aim to restore
 * @param pressureMax the {@link NodeState#memoryPressure} in percent above which tasks migrate away
 */
public record MemoryThresholds(double lowWatermark, double highWatermark, double pressureMax) {
  /** Reads the thresholds from the tunes. */
  public static MemoryThresholds of(Tunes tunes) {
    return new MemoryThresholds(
        tunes.number(Tune.MEMORY_LOW) / 100,
        tunes.number(Tune.MEMORY_HIGH) / 100,
        tunes.number(Tune.MEMORY_PRESSURE));
  }

  /** True if tasks should migrate away from the node to free memory. */
  public boolean isShort(NodeState node) {
    return isNearlyExhausted(node) || node.memoryPressure() > pressureMax;
  }

  /** True if free memory is at or above the high watermark and pressure is within the limit. */
  public boolean hasRecovered(NodeState node) {
    return node.memoryPressure() <= pressureMax
        && node.memoryFreeMb() >= highWatermark * node.memoryTotalMb();
  }

  /**
   * True if free memory is below the low watermark. False if the node does not report its memory.
   */
  boolean isNearlyExhausted(NodeState node) {
    return node.memoryTotalMb() > 0 && node.memoryFreeMb() < lowWatermark * node.memoryTotalMb();
  }

  /**
   * Returns the MiB to free on a node that is short of memory. If processes stall although enough
   * memory is free, the right amount is unknown, so at least the gap between the watermarks is
   * used.
   */
  double shortfallMb(NodeState node) {
    double totalMb = node.memoryTotalMb();
    double shortfallMb = highWatermark * totalMb - node.memoryFreeMb();
    return isNearlyExhausted(node)
        ? shortfallMb
        : Math.max(shortfallMb, Math.max(1, (highWatermark - lowWatermark) * totalMb));
  }

  /**
   * True if the node can take the additional memory without a shortage. Unreported memory is
   * assumed to suffice.
   */
  boolean canFit(NodeState node, double additionalMb) {
    return node.memoryPressure() <= pressureMax
        && (node.memoryTotalMb() <= 0
            || node.memoryFreeMb() - additionalMb >= lowWatermark * node.memoryTotalMb());
  }
}
