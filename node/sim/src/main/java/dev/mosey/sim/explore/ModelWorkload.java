package dev.mosey.sim.explore;

import dev.mosey.protocol.id.ProcessId;

/**
 * A body as its keeper has it.
 *
 * @param deadline when the keeper ends it, on its host's clock
 * @param beginsAgain whether it would begin again where it moves to
 * @param paused whether it stands still
 * @param dying whether it is being killed, which takes a while
 */
record ModelWorkload(
    ProcessId id,
    int incarnation,
    long deadline,
    boolean beginsAgain,
    boolean paused,
    boolean dying) {
  /**
   * Whether no other incarnation may be there. What stands still and was packed does nothing any
   * more; but one that would begin again still has its locks, ports and files.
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
