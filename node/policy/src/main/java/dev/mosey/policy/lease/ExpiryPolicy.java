package dev.mosey.policy.lease;

import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.MoveMode;

/** Chooses a new job's {@link ExpiryAction}. */
public final class ExpiryPolicy {
  private ExpiryPolicy() {}

  /**
   * Returns the action for a job without {@code --lease}. A duration that an administrator has
   * changed limits how long a task runs without its home, so it is not extended by default.
   */
  public static ExpiryAction defaultAction(MoveMode move, long leaseMillis, Tunes tunes) {
    ExpiryAction mostLenient = move.moves() ? ExpiryAction.SUSPEND : ExpiryAction.EXTEND;
    return switch (tunes.text(Tune.LEASE_EXPIRY)) {
      case "kill" -> ExpiryAction.KILL;
      case "suspend" -> ExpiryAction.SUSPEND;
      case "extend" -> mostLenient;
      default ->
          leaseMillis == Tunes.DEFAULTS.millis(Tune.LEASE_NEVER)
              ? mostLenient
              : ExpiryAction.SUSPEND;
    };
  }
}
