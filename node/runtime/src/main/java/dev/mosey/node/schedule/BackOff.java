package dev.mosey.node.schedule;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Exponential backoff per key. Failures during a backoff period are ignored, because they come from
 * attempts that started together with the one that caused the backoff.
 */
final class BackOff<K> {
  private static final int DOUBLINGS_MAX = 20;

  private final long initialDelayMillis;
  private final long maxDelayMillis;
  private final Map<K, FailureState> failures = new HashMap<>();

  private record FailureState(int count, long untilMillis, String reason) {}

  BackOff(Duration initialDelay, Duration maxDelay) {
    this.initialDelayMillis = initialDelay.toMillis();
    this.maxDelayMillis = maxDelay.toMillis();
  }

  void recordFailure(K key, long nowMillis) {
    recordFailure(key, nowMillis, /* reason= */ null);
  }

  void recordFailure(K key, long nowMillis, String reason) {
    if (isBackingOff(key, nowMillis)) {
      return;
    }
    FailureState previous = failures.get(key);
    int doublings = previous == null ? 0 : Math.min(DOUBLINGS_MAX, previous.count());
    long delayMillis = Math.min(maxDelayMillis, initialDelayMillis << doublings);
    failures.put(key, new FailureState(doublings + 1, nowMillis + delayMillis, reason));
    // Drop long-expired entries to keep the map small.
    failures.values().removeIf(state -> nowMillis - state.untilMillis() > 2 * maxDelayMillis);
  }

  void recordSuccess(K key) {
    failures.remove(key);
  }

  boolean isBackingOff(K key, long nowMillis) {
    FailureState state = failures.get(key);
    return state != null && nowMillis < state.untilMillis();
  }

  /** Returns the reason for a current backoff, or null. */
  String reason(K key, long nowMillis) {
    return isBackingOff(key, nowMillis) ? failures.get(key).reason() : null;
  }
}
