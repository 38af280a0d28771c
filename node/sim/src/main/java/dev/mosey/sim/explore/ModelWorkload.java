package dev.mosey.sim.explore;

import dev.mosey.protocol.id.ProcessId;

/**
 * A workload as seen by the modelled keeper.
 *
 * @param deadline the lease expiry on the host's clock, at which the keeper kills the workload
 * @param beginsAgain true if the task restarts from the beginning when it migrates
 * @param dying true while a kill is in progress
 */
record ModelWorkload(
    ProcessId id,
    int incarnation,
    long deadline,
    boolean beginsAgain,
    boolean paused,
    boolean dying) {
  /**
   * True if no other attempt may run concurrently. A paused, checkpointed workload has no further
   * effects, but a paused one that migrates by restarting still holds its locks, ports and files.
   */
  boolean counts() {
    return !paused || beginsAgain;
  }

  ModelWorkload pause(boolean value) {
    return new ModelWorkload(id, incarnation, deadline, beginsAgain, value, dying);
  }

  ModelWorkload until(long newDeadline) {
    return new ModelWorkload(id, incarnation, newDeadline, beginsAgain, paused, dying);
  }

  ModelWorkload dies() {
    return new ModelWorkload(id, incarnation, deadline, beginsAgain, paused, true);
  }
}
