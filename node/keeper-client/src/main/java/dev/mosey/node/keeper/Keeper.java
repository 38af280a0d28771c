package dev.mosey.node.keeper;

import java.time.Duration;

/**
 * Supervises workloads on behalf of the daemon. The keeper kills or suspends a workload when its
 * lease expires, and kills all workloads when the daemon dies or misses the heartbeat timeout.
 */
public interface Keeper extends AutoCloseable {

  /**
   * Starts a workload. A failure may also be reported later through {@link
   * WorkloadListener#onRefused}.
   *
   * @throws KeeperException if the keeper has exited, its queue is full, or the request is too
   *     large
   */
  KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener);

  /**
   * Signals that the daemon is alive. Must be called several times per heartbeat timeout, by the
   * component whose stall should kill the workloads, such as the host actor.
   */
  void heartbeat();

  /**
   * Requests {@link WorkloadListener#onUsage} for all workloads, in a single scan of {@code /proc}.
   */
  void requestUsage();

  /** Returns the cgroups for workloads that request memory or cores. */
  default WorkloadCgroups cgroups() {
    return WorkloadCgroups.unavailable("the task supervisor does not support cgroups");
  }

  /**
   * Registers a listener for a workload of the previous daemon. Must be called before {@link
   * #resumeAfterAdoption}, which delivers the events held back while it was detached.
   */
  KeeperWorkload adopt(long id, WorkloadListener listener);

  /** Resumes event delivery after an adoption, and kills the workloads that were not adopted. */
  void resumeAfterAdoption();

  /**
   * Stops delivering events, so that the next daemon can take over all workloads. A later {@link
   * #close} does nothing.
   *
   * @param timeout how long to wait for the next daemon's {@link #resumeAfterAdoption} before
   *     killing the workloads
   * @throws KeeperException if the workloads cannot be passed on
   */
  DetachedKeeper detach(Duration timeout);

  /**
   * Adds the requests made since {@link #detach} to the state, for the next daemon to send. Call
   * once no further requests can be made.
   */
  DetachedKeeper completeDetach(DetachedKeeper state);

  /** Kills all workloads, reports them as lost and stops the keeper. Blocks until they are gone. */
  @Override
  void close();
}
