package dev.mosey.node.keeper;

/**
 * Receives the keeper's events for one workload. The sequence is {@link #started}, any number of
 * other events, and then {@link #exited} or {@link #lost}; or a single {@link #refused} or {@link
 * #lost}. After the final event no process of the workload remains, unless the reason for a loss
 * states otherwise.
 *
 * <p>Methods are called on a keeper thread, one at a time per workload, possibly before {@link
 * Keeper#spawn} returns. They must not block.
 */
public interface WorkloadListener {
  /** Called when the program has started. */
  void started(KeeperWorkload body, long pid);

  /** Delivers stdout or stderr data, in order per stream. The listener owns the array. */
  void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes);

  /** Called when the workload has exited and all its output has been delivered. */
  void exited(KeeperWorkload body, WorkloadExit exit);

  /** Called if the workload could not be started. */
  void refused(KeeperWorkload body, StartFailure refusal);

  /** Called if the workload was killed because its keeper or warden is gone. */
  void lost(KeeperWorkload body, String reason);

  /** Called when the lease has expired and the workload is being killed. */
  void leaseLapsed(KeeperWorkload body);

  /** Called once per {@link KeeperWorkload#freeze}, when all processes have stopped. */
  default void frozen(KeeperWorkload body) {}

  /**
   * Called when a workload with a terminal stops, by Ctrl-Z or by itself, after its earlier output.
   */
  default void stopped(KeeperWorkload body) {}

  /** Delivers data from the control channel. The listener owns the array. */
  default void control(KeeperWorkload body, byte[] bytes) {}

  /**
   * Called when the workload has consumed input, so that {@link KeeperWorkload#room} has increased.
   */
  default void room(KeeperWorkload body, WorkloadStream stream) {}

  /** Delivers the current resource usage in response to {@link Keeper#requestUsage}. */
  default void usage(KeeperWorkload body, WorkloadUsage usage) {}
}
