package dev.mosey.node.host.workload;

import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exit;

/**
 * The running program of one attempt: a command or a Java program. It may be respawned within the
 * attempt, for example after an aborted migration. A single actor calls the methods, which return
 * immediately; results arrive as {@link WorkloadEvent}s on any thread.
 */
public interface Workload {
  /**
   * Starts the program; {@link WorkloadEvent.Started} or {@link WorkloadEvent.Refused} follows.
   *
   * @param leaseBootMillis the lease deadline on the boot clock; 0 means no lease
   */
  void start(long leaseBootMillis);

  /** Sets the lease deadline on the boot clock; 0 removes the lease. */
  void setLease(long leaseBootMillis);

  /** Requests {@link WorkloadEvent.LeaseConfirmed}, if the workload can prove that. */
  default void confirmLease(long shortLeaseId) {}

  /** Delivers a signal. */
  void signal(int number);

  /** Delivers a signal to the main process only. */
  default void signalMainProcess(int number) {
    signal(number);
  }

  /** Delivers a signal to one job step, or to all steps if {@code step} is null. */
  default void signalSteps(int number, Integer step) {}

  /** Sends SIGTERM. The exit is reported as {@link WorkloadEvent.Exited}. */
  void terminate();

  /**
   * Kills the program and its descendants. The exit is reported as {@link WorkloadEvent.Exited}.
   */
  void kill();

  /**
   * Requests a safe point. {@link WorkloadEvent.Paused} or {@link WorkloadEvent.PauseFailed}
   * follows, unless the program exits first.
   *
   * @param pauseId the ID to echo in the event
   */
  void pause(int pauseId);

  /**
   * Announces that the image of the next pause is stored instead of migrated.
   *
   * @param isForHome true if the pause is pointless unless the home can store the image
   */
  default void prepareForStorage(boolean isForHome) {}

  /**
   * Suspends the program or lifts the suspension. A suspended program may run briefly to serve a
   * pause, and is resumed in order to terminate.
   */
  void setSuspended(boolean suspended);

  /** Cancels a pause request that has not been answered. */
  default void cancelPause() {}

  /**
   * Resumes the program on this node after {@link WorkloadEvent.Paused}.
   *
   * @param checkpoint the image from that event, or null if the program was only stopped in place
   */
  void resume(StoredImage checkpoint);

  /**
   * Requests a checkpoint of the running program; {@link WorkloadEvent.Checkpointed} may follow.
   */
  void checkpoint();

  /** Grants credit for more output. */
  void grantOutput(int bytes);

  /** Returns true if {@link #poll} must be called periodically. */
  default boolean needsPolling() {
    return false;
  }

  /** Polls for changes that raise no event, such as a committed checkpoint. */
  default void poll() {}

  /**
   * Returns the state that the next daemon needs. Supported only by workloads that can outlive this
   * daemon.
   */
  default HostHandoverState.WorkloadState handoverState() {
    throw new UnsupportedOperationException(
        "this kind of task cannot be handed over to a new daemon");
  }

  /**
   * Takes over a workload from the previous daemon; called instead of {@link #start}.
   *
   * @return why the workload cannot continue and must be killed, or null
   */
  default String adopt(HostHandoverState.WorkloadState state, long leaseBootMillis) {
    throw new UnsupportedOperationException(
        "this kind of task cannot be taken over from a previous daemon");
  }

  /**
   * Sends the final exit status to an attached client. Call only after {@link
   * WorkloadEvent.Exited}.
   */
  default void notifyClientOfExit(Exit exit) {}

  /** Returns how long the report of the program's exit has waited for its files to be stored. */
  default long exitDelayMillis() {
    return 0;
  }

  /** Releases the workload's resources, and kills any remaining processes without an event. */
  void discard();

  /** Sets the target node of the next pause, or null if the pause is not for a migration. */
  default void setMigrationTarget(NodeName target, EarlierUsage usage) {}

  /** Returns the usage on earlier hosts, once the workload has started. */
  default EarlierUsage earlierUsage() {
    return EarlierUsage.NONE;
  }

  /** Returns whether the program waits for its home's files, and so cannot work. */
  default boolean isBlockedOnFiles() {
    return false;
  }

  /** Executes a step of a direct migration, which only live commands get. */
  default void execute(HostEffect.MemoryEffect effect) {}
}
