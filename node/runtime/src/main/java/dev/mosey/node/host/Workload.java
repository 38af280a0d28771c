package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exit;

/**
 * What really runs: an operating-system process or a Java program. One body serves one incarnation;
 * it may begin anew in it, after a pause that led nowhere. Its methods are called by one actor,
 * only ask, and return at once; what comes of it is told as {@link WorkloadEvent}s, from any
 * thread.
 */
interface Workload {
  /**
   * Starts; {@link WorkloadEvent.Started} or {@link WorkloadEvent.Refused} follows.
   *
   * @param leaseBootMillis until when it may run, on the boot clock; 0 = it needs no lease
   */
  void start(long leaseBootMillis);

  /** Until when it may run, on the boot clock; 0 = it needs no lease any more. */
  void lease(long leaseBootMillis);

  /** Delivers a signal. */
  void signal(int number);

  /** Delivers a signal to its first process alone, where it has several. */
  default void signalFirst(int number) {
    signal(number);
  }

  /** Asks it to end: SIGTERM. Its end is {@link WorkloadEvent.Ended}. */
  void terminate();

  /** Ends it and all it has started. Its end is {@link WorkloadEvent.Ended}. */
  void kill();

  /**
   * Asks for a safe point: {@link WorkloadEvent.Paused} or {@link WorkloadEvent.NotPaused} follows,
   * or its end.
   *
   * @param request echoed in the answer
   */
  void pause(int request);

  /** Announces that the image of the next pause is stored instead of migrated. */
  default void willBeStored() {}

  /**
   * It is to stand still where it is, or no longer. A pause is answered all the same, for which it
   * may run for a moment; a wish to end lets it go on.
   */
  void rest(boolean now);

  /** The wish to pause is withdrawn: whoever asked waits for the answer no longer. */
  default void unpause() {}

  /**
   * After {@link WorkloadEvent.Paused}: go on here.
   *
   * @param from what was packed, as it was told; null for a body that only stood still
   */
  void resume(Packed from);

  /** Asks for a checkpoint while it runs on: {@link WorkloadEvent.Checkpointed} may follow. */
  void checkpoint();

  /** Lets so many more bytes of output come. */
  void grant(int bytes);

  /** Whether {@link #tick} is to be called now and then. */
  default boolean wantsLooks() {
    return false;
  }

  /** Looks whether there is something that nobody tells. */
  default void tick() {}

  /** What the next daemon needs to go on with it; only of a body that lives outside of this one. */
  default HostHandoverState.Kept keep() {
    throw new UnsupportedOperationException(
        "this kind of task cannot be handed over to a new daemon");
  }

  /**
   * In place of {@link #start}: goes on with what the daemon before this one has kept.
   *
   * @return why it can't and is to be ended, or null
   */
  default String adopt(HostHandoverState.Kept kept, long leaseBootMillis) {
    throw new UnsupportedOperationException(
        "this kind of task cannot be taken over from a previous daemon");
  }

  /**
   * This is how it has ended, for whoever has its streams; only after {@link WorkloadEvent.Ended}.
   */
  default void told(Exit exit) {}

  /** It is over and its place may be tidied up; kills without an event what still runs. */
  void discard();

  /** Sets the target node of the next pause, or null if the pause is not for a migration. */
  default void willMoveTo(NodeName target) {}

  /** Returns whether the program waits for its home's files, and so cannot work. */
  default boolean isBlockedOnFiles() {
    return false;
  }
}
