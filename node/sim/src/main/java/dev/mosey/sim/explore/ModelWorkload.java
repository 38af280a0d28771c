package dev.mosey.sim.explore;

import dev.mosey.protocol.id.ProcessId;

/**
 * A workload as seen by the modelled keeper.
 *
 * @param deadline the lease expiry on the host's clock, at which the keeper kills the workload
 * @param restartsOnMigration true if the task restarts from the beginning when it migrates
 * @param isDying true while a kill is in progress
 */
record ModelWorkload(
    ProcessId id,
    int incarnation,
    long deadline,
    boolean restartsOnMigration,
    boolean isPaused,
    boolean isDying) {
  /**
   * True if no other attempt may run concurrently. A paused, checkpointed workload has no further
   * effects, but a paused one that migrates by restarting still holds its locks, ports and files.
   */
  boolean countsAsRunning() {
    return !isPaused || restartsOnMigration;
  }

  ModelWorkload withPaused(boolean value) {
    return new ModelWorkload(id, incarnation, deadline, restartsOnMigration, value, isDying);
  }

  ModelWorkload withDeadline(long newDeadline) {
    return new ModelWorkload(id, incarnation, newDeadline, restartsOnMigration, isPaused, isDying);
  }

  ModelWorkload asDying() {
    return new ModelWorkload(id, incarnation, deadline, restartsOnMigration, isPaused, true);
  }
}
