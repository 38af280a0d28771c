package dev.mosey.policy.host;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/**
 * Slows down a host whose tasks keep failing, so that its homes can exclude it in time. Such a host
 * prefetches nothing, and reuses the slot of a failed task only when the home knows of the failure.
 * Otherwise, the offer of the slot could overtake the report.
 */
@NullMarked
final class FailureStreak {
  private static final int LENGTH_MIN = 3;

  /** An absent home must not keep the slots from other homes. */
  private static final long WITHHOLD_MILLIS_MAX = 5_000;

  private final Map<ProcessId, Long> withheldUntilMillis = new HashMap<>();
  private int length;

  void copyFrom(FailureStreak other) {
    withheldUntilMillis.putAll(other.withheldUntilMillis);
    length = other.length;
  }

  boolean isActive() {
    return length == LENGTH_MIN;
  }

  int withheldSlots() {
    return withheldUntilMillis.size();
  }

  void onExit(ProcessId id, Exit exit, long bootMillis) {
    boolean hasSucceeded = ExitClassifier.of(exit) == ExitClassifier.SUCCESS;
    length = hasSucceeded ? 0 : Math.min(LENGTH_MIN, length + 1);
    // Homes do not count a task that was cancelled or hit a limit against its host.
    if (isActive() && exit.cause() == null) {
      withheldUntilMillis.put(id, bootMillis + WITHHOLD_MILLIS_MAX);
    }
  }

  /** Records that the home has acknowledged the end of a task. */
  void onDropped(ProcessId id) {
    withheldUntilMillis.remove(id);
  }

  void tick(HostTransition transition) {
    if (withheldUntilMillis.values().removeIf(millis -> millis <= transition.now.bootMillis())) {
      transition.markChanged();
    }
  }
}
