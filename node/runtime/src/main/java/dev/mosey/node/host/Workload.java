package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exit;

/**
 * The running program of one attempt: a command or a Java program. It may be respawned within the
 * attempt, for example after an aborted migration. A single actor calls the methods, which return
 * immediately; results arrive as {@link WorkloadEvent}s on any thread.
 */
interface Workload {
  /**
   * Starts the program; {@link WorkloadEvent.Started} or {@link WorkloadEvent.Refused} follows.
   *
   * @param leaseBootMillis the lease deadline on the boot clock; 0 means no lease
   */
  void start(long leaseBootMillis);

  /** Sets the lease deadline on the boot clock; 0 removes the lease. */
  void lease(long leaseBootMillis);

  /** Delivers a signal. */
  void signal(int number);

  /** Delivers a signal to the main process only. */
  default void signalFirst(int number) {
    signal(number);
  }

  /** Sends SIGTERM. The exit is reported as {@link WorkloadEvent.Ended}. */
  void terminate();

  /** Kills the program and its descendants. The exit is reported as {@link WorkloadEvent.Ended}. */
  void kill();

  /**
   * Requests a safe point. {@link WorkloadEvent.Paused} or {@link WorkloadEvent.NotPaused} follows,
   * unless the program exits first.
   *
   * @param request the ID to echo in the event
   */
  void pause(int request);

  /** Announces that the image of the next pause is stored instead of migrated. */
  default void willBeStored() {}

  /**
   * Suspends the program or lifts the suspension. A suspended program may run briefly to serve a
   * pause, and is resumed in order to terminate.
   */
  void rest(boolean now);

  /** Cancels a pause request that has not been answered. */
  default void unpause() {}

  /**
   * Resumes the program on this node after {@link WorkloadEvent.Paused}.
   *
   * @param from the image from that event, or null if the program was only stopped in place
   */
  void resume(Packed from);

  /**
   * Requests a checkpoint of the running program; {@link WorkloadEvent.Checkpointed} may follow.
   */
  void checkpoint();

  /** Grants credit for more output. */
  void grant(int bytes);

  /** Returns true if {@link #tick} must be called periodically. */
  default boolean wantsLooks() {
    return false;
  }

  /** Polls for changes that raise no event, such as a committed checkpoint. */
  default void tick() {}

  /**
   * Returns the state that the next daemon needs. Supported only by workloads that can outlive this
   * daemon.
   */
  default HostHandoverState.Kept keep() {
    throw new UnsupportedOperationException(
        "this kind of task cannot be handed over to a new daemon");
  }

  /**
   * Takes over a workload from the previous daemon; called instead of {@link #start}.
   *
   * @return why the workload cannot continue and must be killed, or null
   */
  default String adopt(HostHandoverState.Kept kept, long leaseBootMillis) {
    throw new UnsupportedOperationException(
        "this kind of task cannot be taken over from a previous daemon");
  }

  /**
   * Sends the final exit status to an attached client. Call only after {@link WorkloadEvent.Ended}.
   */
  default void told(Exit exit) {}

  /** Releases the workload's resources, and kills any remaining processes without an event. */
  void discard();

  /** Sets the target node of the next pause, or null if the pause is not for a migration. */
  default void willMoveTo(NodeName target) {}

  /** Returns whether the program waits for its home's files, and so cannot work. */
  default boolean isBlockedOnFiles() {
    return false;
  }
}
