package dev.mosey.node.host;

import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;

/**
 * The result of a migration.
 *
 * @param id the task
 * @param target the intended destination
 * @param failure a one-line reason for the failure, or null if the home has recorded the migration
 * @param stayReason the balancer's reason not to migrate, or null
 * @param pauseMillis how long the task was paused at the source until the home reassigned it
 * @param imageBytes the size of the transferred image
 */
public record MoveOutcome(
    ProcessId id,
    HostId target,
    String failure,
    StayReason stayReason,
    double pauseMillis,
    long imageBytes) {
  /** Creates the result of a migration that was attempted. */
  public MoveOutcome(
      ProcessId id, HostId target, String failure, double pauseMillis, long imageBytes) {
    this(id, target, failure, /* stayReason= */ null, pauseMillis, imageBytes);
  }

  /** Returns the result of a migration that was rejected before any transfer. */
  public static MoveOutcome refused(ProcessId id, String reason) {
    return new MoveOutcome(id, /* target= */ null, reason, 0, 0);
  }

  /** Returns the result of a migration that the balancer rejected. */
  public static MoveOutcome refused(ProcessId id, Stay stay) {
    return new MoveOutcome(id, /* target= */ null, stay.message(), stay.reason(), 0, 0);
  }
}
