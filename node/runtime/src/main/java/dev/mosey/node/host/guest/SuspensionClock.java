package dev.mosey.node.host.guest;

import java.util.EnumSet;
import java.util.Set;

/**
 * Measures the time that does not count toward a task's time limit. The caller supplies a monotonic
 * clock.
 */
final class SuspensionClock {
  /** Why a task cannot work. Several reasons can hold at once. */
  enum Obstacle {
    OWNER_ACTIVE,
    LEASE_EXPIRED,
    /** The task waits until its home serves a file or accepts output. */
    BLOCKED_ON_HOME
  }

  private final Set<Obstacle> obstacles = EnumSet.noneOf(Obstacle.class);
  private long totalMillis;
  private long changedAtMillis;

  /** Restarts the measurement from the given total. */
  void reset(long millis, long nowMillis) {
    totalMillis = millis;
    changedAtMillis = nowMillis;
  }

  /** Returns true if the obstacle has appeared or disappeared. */
  boolean set(Obstacle obstacle, boolean isPresent, long nowMillis) {
    reset(totalMillis(nowMillis), nowMillis);
    return isPresent ? obstacles.add(obstacle) : obstacles.remove(obstacle);
  }

  boolean has(Obstacle obstacle) {
    return obstacles.contains(obstacle);
  }

  boolean isSuspended() {
    return !obstacles.isEmpty();
  }

  long totalMillis(long nowMillis) {
    return totalMillis + (isSuspended() ? nowMillis - changedAtMillis : 0);
  }
}
