package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostEffect;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;

/**
 * A workload as seen by the modelled keeper.
 *
 * @param deadline the lease expiry on the host's clock, at which the keeper kills the workload
 * @param restartsOnMigration true if the task restarts from the beginning when it migrates
 * @param isDying true while a kill is in progress
 * @param survivesExpiry true if the keeper suspends the workload at the deadline instead
 * @param isSuspended true from such an expiry until the next renewal
 */
record ModelWorkload(
    ProcessId id,
    int incarnation,
    long deadline,
    boolean restartsOnMigration,
    boolean isPaused,
    boolean isDying,
    boolean survivesExpiry,
    boolean isSuspended) {
  static ModelWorkload startedBy(HostEffect.StartWorkload start) {
    return new ModelWorkload(
        start.id(),
        start.incarnation(),
        start.deadlineBootMillis(),
        start.spec().move() != MoveMode.LIVE,
        /* isPaused= */ false,
        /* isDying= */ false,
        start.spec().survivesLeaseExpiry(),
        /* isSuspended= */ false);
  }

  /** True if the program makes progress, and so may exit. */
  boolean isExecuting() {
    return !isPaused && !isDying && !isSuspended;
  }

  /**
   * True if no other attempt may run concurrently. A paused, checkpointed workload has no further
   * effects, but a paused one that migrates by restarting still holds its locks, ports and files. A
   * suspension at lease expiry ends only if the home renews this attempt.
   */
  boolean countsAsRunning() {
    return !isSuspended && (!isPaused || restartsOnMigration);
  }

  ModelWorkload withPaused(boolean value) {
    return new ModelWorkload(
        id,
        incarnation,
        deadline,
        restartsOnMigration,
        value,
        isDying,
        survivesExpiry,
        isSuspended);
  }

  ModelWorkload withDeadline(long newDeadline, long nowMillis) {
    return new ModelWorkload(
        id,
        incarnation,
        newDeadline,
        restartsOnMigration,
        isPaused,
        isDying,
        survivesExpiry,
        survivesExpiry && newDeadline <= nowMillis);
  }

  ModelWorkload asDying() {
    return new ModelWorkload(
        id,
        incarnation,
        deadline,
        restartsOnMigration,
        isPaused,
        true,
        survivesExpiry,
        isSuspended);
  }
}
