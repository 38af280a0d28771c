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
 * @param busy whether the owner's load counts as high
 * @param turningMillis when the measured load began to contradict {@code busy}, or {@link
 *     Long#MAX_VALUE} if it agrees
 */
public record GuestAdmission(Mode mode, long sinceMillis, boolean busy, long turningMillis) {
  /** The state of a machine without admission rules. */
  public static final GuestAdmission OPEN = new GuestAdmission(Mode.OPEN, 0, false, Long.MAX_VALUE);

  /** The state before the first sample: closed, with the first sample taking effect immediately. */
  public static final GuestAdmission UNKNOWN =
      new GuestAdmission(Mode.IN_USE, Long.MAX_VALUE, true, Long.MIN_VALUE / 2);

  /**
   * How long the load must stay high before the machine closes, so that brief spikes are ignored.
   */
  private static final long BUSY_MILLIS = 5_000;

  /**
   * How long the load must stay low before the machine reopens, so that brief pauses are ignored.
   */
  private static final long CALM_MILLIS = 60_000;

  /** Hysteresis: a busy machine reopens only below this fraction of the load threshold. */
  private static final double CALM = 0.75;

  /**
   * The conditions under which the machine accepts guests.
   *
   * @param idleMillis the required time without keyboard or terminal activity; 0 disables the check
   * @param hours the hours in which guests are accepted
   * @param ownLoadBelow the load from programs outside Mosey must be below this; 0 disables the
   *     check
   * @param leaveMillis how long guests stay suspended before they migrate away, if they can
   */
  public record Rules(long idleMillis, GuestHours hours, double ownLoadBelow, long leaveMillis) {
    /** No conditions, so the machine is always open. */
    public static final Rules NONE = new Rules(0, GuestHours.ALWAYS, 0, 0);

    /** True if no condition is configured. */
    public boolean none() {
      return idleMillis <= 0 && hours.spans().isEmpty() && ownLoadBelow <= 0;
    }
  }

  /**
   * A sample of the owner's activity.
   *
   * @param clock the local wall-clock time
   * @param idleMillis the time since the last user input, or {@link Long#MAX_VALUE} if no user is
   *     present
   * @param ownLoad the load from programs outside Mosey; 1.0 means one runnable process per core
   */
  public record Seen(LocalDateTime clock, long idleMillis, double ownLoad) {}

  /** True if the machine accepts guests. */
  public boolean isOpen() {
    return mode == Mode.OPEN;
  }

  /** Returns the state after a new sample. */
  public GuestAdmission look(Rules rules, Seen seen, long nowMillis) {
    double mark = busy ? rules.ownLoadBelow() * CALM : rules.ownLoadBelow();
    boolean contrary = busy ? seen.ownLoad() < mark : seen.ownLoad() >= mark;
    long turning = contrary ? Math.min(turningMillis, nowMillis) : Long.MAX_VALUE;
    boolean turns = contrary && nowMillis - turning >= (busy ? CALM_MILLIS : BUSY_MILLIS);
    boolean nowBusy = rules.ownLoadBelow() > 0 && busy != turns;
    Mode next = Mode.OPEN;
    if (seen.idleMillis() < rules.idleMillis()) {
      next = Mode.IN_USE;
    } else if (!rules.hours().contains(seen.clock())) {
      next = Mode.OFF_HOURS;
    } else if (nowBusy) {
      next = Mode.BUSY;
    }
    boolean same = (next == Mode.OPEN) == isOpen() && sinceMillis != Long.MAX_VALUE;
    return new GuestAdmission(
        next, same ? sinceMillis : nowMillis, nowBusy, turns ? Long.MAX_VALUE : turning);
  }

  /**
   * True if the machine has been closed for so long that its suspended guests should migrate away.
   */
  public boolean sendsAway(Rules rules, long nowMillis) {
    return !isOpen()
        && sinceMillis != Long.MAX_VALUE
        && nowMillis - sinceMillis >= rules.leaveMillis();
  }
}
