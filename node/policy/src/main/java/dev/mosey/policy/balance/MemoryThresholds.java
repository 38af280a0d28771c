package dev.mosey.policy.balance;

import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;

/**
 * When a node is short of memory: when hardly any is free, or when its processes stand still for
 * it, which begins before.
 *
 * @param low part of its memory; with less free, processes leave
 * @param high part that is to be free when they have
 * @param pressure percent of the time: {@link NodeState#memoryPressure}; above it, processes leave
 */
public record MemoryThresholds(double low, double high, double pressure) {
  /** As the tunes have them. */
  public static MemoryThresholds of(Tunes tunes) {
    return new MemoryThresholds(
        tunes.number(Tune.MEMORY_LOW) / 100,
        tunes.number(Tune.MEMORY_HIGH) / 100,
        tunes.number(Tune.MEMORY_PRESSURE));
  }

  /** Whether processes are to leave. */
  public boolean isShort(NodeState node) {
    return runsOut(node) || node.memoryPressure() > pressure;
  }

  /** Whether that is over for certain. */
  public boolean isPlenty(NodeState node) {
    return node.memoryPressure() <= pressure && node.memoryFreeMb() >= high * node.memoryTotalMb();
  }

  /** Whether hardly any is free; never of a node that does not tell. */
  boolean runsOut(NodeState node) {
    return node.memoryTotalMb() > 0 && node.memoryFreeMb() < low * node.memoryTotalMb();
  }

  /**
   * How many MiB are to leave a node that is short. Where enough is free and processes stand still
   * all the same, nobody knows how much would help: as much as lies between the two marks.
   */
  double missingMb(NodeState node) {
    double total = node.memoryTotalMb();
    double missing = high * total - node.memoryFreeMb();
    return runsOut(node) ? missing : Math.max(missing, Math.max(1, (high - low) * total));
  }

  /** Whether it would not be short with so much more in use; also of one that does not tell. */
  boolean suffices(NodeState node, double moreMb) {
    return node.memoryPressure() <= pressure
        && (node.memoryTotalMb() <= 0
            || node.memoryFreeMb() - moreMb >= low * node.memoryTotalMb());
  }
}
