package dev.mosey.policy.owner;

import dev.mosey.policy.host.HostInput.Mode;
import java.time.LocalDateTime;

/**
 * Decides whether a workstation accepts guests. The machine is open if its owner has been idle long
 * enough, the time is within the guest hours, and the owner's load is low. Otherwise it is closed,
 * and its guests are suspended. Immutable: each sample produces the next state.
 *
 * @param mode {@code OPEN}, or the reason why the machine is closed
 * @param sinceMillis when the machine last opened or closed, in boot-time milliseconds
 * @param isBusy whether the owner's load counts as high
 * @param crossedAtMillis when the measured load began to contradict {@code isBusy}, or {@link
 *     Long#MAX_VALUE} if it agrees
 */
public record GuestAdmission(Mode mode, long sinceMillis, boolean isBusy, long crossedAtMillis) {
  /** The state of a machine without admission rules. */
  public static final GuestAdmission OPEN =
      new GuestAdmission(
          Mode.OPEN,
          /* sinceMillis= */ 0,
          /* isBusy= */ false,
          /* crossedAtMillis= */ Long.MAX_VALUE);

  /** The state before the first sample: closed, with the first sample taking effect immediately. */
  public static final GuestAdmission UNKNOWN =
      new GuestAdmission(
          Mode.IN_USE,
          /* sinceMillis= */ Long.MAX_VALUE,
          /* isBusy= */ true,
          /* crossedAtMillis= */ Long.MIN_VALUE / 2);

  /**
   * How long the load must stay high before the machine closes, so that brief spikes are ignored.
   */
  private static final long CLOSE_DELAY_MILLIS = 5_000;

  /**
   * How long the load must stay low before the machine reopens, so that brief pauses are ignored.
   */
  private static final long REOPEN_DELAY_MILLIS = 60_000;

  /** Hysteresis: a busy machine reopens only below this fraction of the load threshold. */
  private static final double REOPEN_LOAD_RATIO = 0.75;

  /**
   * The conditions under which the machine accepts guests.
   *
   * @param idleMillis the required time without keyboard or terminal activity; 0 disables the check
   * @param hours the hours in which guests are accepted
   * @param ownerLoadThreshold the load from programs outside Mosey must be below this; 0 disables
   *     the check
   * @param evictAfterMillis how long guests stay suspended before they migrate away, if they can
   */
  public record Rules(
      long idleMillis, GuestHours hours, double ownerLoadThreshold, long evictAfterMillis) {
    /** No conditions, so the machine is always open. */
    public static final Rules NONE = new Rules(0, GuestHours.ALWAYS, 0, 0);

    /** True if no condition is configured. */
    public boolean isAlwaysOpen() {
      return idleMillis <= 0 && hours.spans().isEmpty() && ownerLoadThreshold <= 0;
    }
  }

  /**
   * A sample of the owner's activity.
   *
   * @param localTime the local wall-clock time
   * @param idleMillis the time since the last user input, or {@link Long#MAX_VALUE} if no user is
   *     present
   * @param ownerLoad the load from programs outside Mosey; 1.0 means one runnable process per core
   */
  public record Sample(LocalDateTime localTime, long idleMillis, double ownerLoad) {}

  /** True if the machine accepts guests. */
  public boolean isOpen() {
    return mode == Mode.OPEN;
  }

  /** Returns the state after a new sample. */
  public GuestAdmission update(Rules rules, Sample sample, long nowMillis) {
    double threshold =
        isBusy ? rules.ownerLoadThreshold() * REOPEN_LOAD_RATIO : rules.ownerLoadThreshold();
    boolean hasCrossed = isBusy ? sample.ownerLoad() < threshold : sample.ownerLoad() >= threshold;
    long firstCrossedMillis = hasCrossed ? Math.min(crossedAtMillis, nowMillis) : Long.MAX_VALUE;
    boolean shouldToggle =
        hasCrossed
            && nowMillis - firstCrossedMillis
                >= (isBusy ? REOPEN_DELAY_MILLIS : CLOSE_DELAY_MILLIS);
    boolean isBusyNow = rules.ownerLoadThreshold() > 0 && isBusy != shouldToggle;
    Mode nextMode = Mode.OPEN;
    if (sample.idleMillis() < rules.idleMillis()) {
      nextMode = Mode.IN_USE;
    } else if (!rules.hours().contains(sample.localTime())) {
      nextMode = Mode.OFF_HOURS;
    } else if (isBusyNow) {
      nextMode = Mode.BUSY;
    }
    boolean isUnchanged = (nextMode == Mode.OPEN) == isOpen() && sinceMillis != Long.MAX_VALUE;
    return new GuestAdmission(
        nextMode,
        isUnchanged ? sinceMillis : nowMillis,
        isBusyNow,
        shouldToggle ? Long.MAX_VALUE : firstCrossedMillis);
  }

  /**
   * True if the machine has been closed for so long that its suspended guests should migrate away.
   */
  public boolean shouldEvict(Rules rules, long nowMillis) {
    return !isOpen()
        && sinceMillis != Long.MAX_VALUE
        && nowMillis - sinceMillis >= rules.evictAfterMillis();
  }
}
