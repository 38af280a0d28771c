package dev.mosey.policy.owner;

import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;

/**
 * Decides when a node keeps its machine from suspending itself, and when it suspends the machine
 * again. Not thread-safe.
 */
@NullMarked
public final class AwakePolicy {
  /** Bridges the gaps between tasks. */
  private static final long LINGER_MILLIS = 30_000;

  private final long suspendAfterMillis;
  private long busyUntilMillis = Long.MIN_VALUE;
  private long unusedSinceMillis;

  /** Desktops do not repeat a refused suspension, and do not notice that a packet woke them. */
  private boolean owesSuspension;

  /**
   * The state of the machine.
   *
   * @param hasTasks true if the node runs tasks, or is the home of running ones
   * @param hasQueue true if tasks wait for this node to place them
   * @param isDesktopInUse true if a user at the screen could choose to suspend the machine
   */
  public record Sample(
      boolean hasTasks, boolean hasQueue, boolean isOnBattery, boolean isDesktopInUse) {}

  /** The locks to hold. */
  public enum Locks {
    NONE,
    /** Only the desktop's own inhibitor, which never refuses its user. */
    DESKTOP,
    /** Also logind's lock. */
    ALL
  }

  /** Creates a policy that suspends the machine after this long without use, or never for 0. */
  public AwakePolicy(long suspendAfterMillis) {
    this.suspendAfterMillis = suspendAfterMillis;
  }

  /** Returns the locks to hold from now on. */
  public Locks update(Sample sample, long nowMillis) {
    if (sample.hasTasks()) {
      busyUntilMillis = nowMillis + LINGER_MILLIS;
      owesSuspension = true;
    }
    if (sample.hasTasks() || sample.hasQueue()) {
      unusedSinceMillis = nowMillis;
    }
    if (!isBusy(nowMillis) || sample.isOnBattery()) {
      return Locks.NONE;
    }
    return sample.isDesktopInUse() ? Locks.DESKTOP : Locks.ALL;
  }

  /** True if the node has had tasks recently. */
  public boolean isBusy(long nowMillis) {
    return nowMillis < busyUntilMillis;
  }

  /** Records that the machine has woken up. */
  public void onResumed(long nowMillis) {
    owesSuspension = true;
    unusedSinceMillis = nowMillis;
  }

  /**
   * True if the machine should be suspended now. A failed attempt is repeated after the same time.
   *
   * @param idleMillis returns the time since the last input; called only if that matters
   */
  public boolean takeSuspension(LongSupplier idleMillis, long nowMillis) {
    if (suspendAfterMillis == 0
        || !owesSuspension
        || isBusy(nowMillis)
        || nowMillis - unusedSinceMillis < suspendAfterMillis) {
      return false;
    }
    long idle = idleMillis.getAsLong();
    unusedSinceMillis = idle < suspendAfterMillis ? nowMillis - idle : nowMillis;
    return idle >= suspendAfterMillis;
  }
}
