package dev.mosey.policy.owner;

import dev.mosey.policy.host.HostInput.Mode;
import java.time.LocalDateTime;

/**
 * Whether a machine takes guests while its owner may need it. It opens when its keyboard has rested
 * for long enough, in its hours, and while its own programs leave room; else it is closed, and
 * guests that are here stand still. Immutable: each look gives the next.
 *
 * @param mode {@code OPEN}, or why it is closed
 * @param sinceMillis since when it has been open or closed, boot-time milliseconds
 * @param busy whether its own programs need it
 * @param turningMillis since when their load has said the contrary of {@code busy}; {@link
 *     Long#MAX_VALUE} = it does not
 */
public record GuestAdmission(Mode mode, long sinceMillis, boolean busy, long turningMillis) {
  /** Where nothing closes it. */
  public static final GuestAdmission OPEN = new GuestAdmission(Mode.OPEN, 0, false, Long.MAX_VALUE);

  /** Before the first look: closed, and what that look says counts at once. */
  public static final GuestAdmission UNKNOWN =
      new GuestAdmission(Mode.IN_USE, Long.MAX_VALUE, true, Long.MIN_VALUE / 2);

  /** A program that starts is not yet work. */
  private static final long BUSY_MILLIS = 5_000;

  /** Nor does a pause end it. */
  private static final long CALM_MILLIS = 60_000;

  /** The load that is calm again, of that which is too much. */
  private static final double CALM = 0.75;

  /**
   * When it is open.
   *
   * @param idleMillis how long nobody must have touched keyboard or terminals; 0 = no matter
   * @param hours only in these
   * @param ownLoadBelow only while other programs than Mosey's load it less; 0 = no matter
   * @param leaveMillis after so long what stands still here moves away if it can
   */
  public record Rules(long idleMillis, GuestHours hours, double ownLoadBelow, long leaveMillis) {
    /** Always open. */
    public static final Rules NONE = new Rules(0, GuestHours.ALWAYS, 0, 0);

    /** Whether it is always open. */
    public boolean none() {
      return idleMillis <= 0 && hours.spans().isEmpty() && ownLoadBelow <= 0;
    }
  }

  /**
   * What the machine is like now.
   *
   * @param clock on its wall
   * @param idleMillis since when nobody has touched it; {@link Long#MAX_VALUE} = nobody is there
   * @param ownLoad of other programs than Mosey's; 1.0 = every core is busy once
   */
  public record Seen(LocalDateTime clock, long idleMillis, double ownLoad) {}

  /** Whether guests are let in. */
  public boolean isOpen() {
    return mode == Mode.OPEN;
  }

  /** One look. */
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

  /** Whether what stands still here is to move away. */
  public boolean sendsAway(Rules rules, long nowMillis) {
    return !isOpen()
        && sinceMillis != Long.MAX_VALUE
        && nowMillis - sinceMillis >= rules.leaveMillis();
  }
}
