package dev.mosey.policy.membership;

import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * Chooses how long a removed node waits before it rejoins. Each rejoin opens connections to all
 * members, and on overloaded machines the handshakes cause further removals. Not thread-safe.
 */
public final class RejoinBackoff {
  private static final long FIRST_MILLIS = 1_000;
  private static final long DELAY_MILLIS_MAX = 16_000;
  private static final long RESET_AFTER_MILLIS = 120_000;

  private final RandomGenerator random;
  private long limitMillis;
  private long resetMillis = Long.MIN_VALUE;

  /** Starts with the shortest delay. */
  public RejoinBackoff(RandomGenerator random) {
    this.random = random;
  }

  /** Returns a positive random delay, whose range doubles with each removal in quick succession. */
  public Duration next(long nowMillis) {
    limitMillis =
        nowMillis >= resetMillis ? FIRST_MILLIS : Math.min(DELAY_MILLIS_MAX, 2 * limitMillis);
    resetMillis = nowMillis + RESET_AFTER_MILLIS;
    return Duration.ofMillis(random.nextLong(limitMillis / 4, limitMillis));
  }
}
