package dev.mosey.policy.balance;

import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;

/**
 * Defines when a node is short of memory: either little memory is free, or processes stall on
 * memory, which usually happens earlier.
 *
 * @param low the fraction of free memory below which tasks migrate away
 * @param high the fraction of free memory that these migrations aim to restore
 * @param pressure the {@link NodeState#memoryPressure} in percent above which tasks migrate away
 */
public record MemoryThresholds(double low, double high, double pressure) {
  /** Reads the thresholds from the tunes. */
  public static MemoryThresholds of(Tunes tunes) {
    return new MemoryThresholds(
        tunes.number(Tune.MEMORY_LOW) / 100,
        tunes.number(Tune.MEMORY_HIGH) / 100,
        tunes.number(Tune.MEMORY_PRESSURE));
  }

  /** True if tasks should migrate away from the node to free memory. */
  public boolean isShort(NodeState node) {
    return runsOut(node) || node.memoryPressure() > pressure;
  }

  /** True if free memory is at or above the high watermark and pressure is within the limit. */
  public boolean isPlenty(NodeState node) {
    return node.memoryPressure() <= pressure && node.memoryFreeMb() >= high * node.memoryTotalMb();
  }

  /**
   * True if free memory is below the low watermark. False if the node does not report its memory.
   */
  boolean runsOut(NodeState node) {
    return node.memoryTotalMb() > 0 && node.memoryFreeMb() < low * node.memoryTotalMb();
  }

  /**
   * Returns the MiB to free on a node that is short of memory. If processes stall although enough
   * memory is free, the right amount is unknown, so at least the gap between the watermarks is
   * used.
   */
  double missingMb(NodeState node) {
    double total = node.memoryTotalMb();
    double missing = high * total - node.memoryFreeMb();
    return runsOut(node) ? missing : Math.max(missing, Math.max(1, (high - low) * total));
  }

  /**
   * True if the node can take the additional memory without a shortage. Unreported memory is
   * assumed to suffice.
   */
  boolean suffices(NodeState node, double moreMb) {
    return node.memoryPressure() <= pressure
        && (node.memoryTotalMb() <= 0
            || node.memoryFreeMb() - moreMb >= low * node.memoryTotalMb());
  }
}
