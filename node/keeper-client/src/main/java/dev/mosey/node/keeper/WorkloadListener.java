package dev.mosey.node.keeper;

/**
 * Receives the keeper's events for one workload. The sequence is {@link #onStarted}, any number of
 * other events, and then {@link #onExited} or {@link #onLost}; or a single {@link #onRefused} or
 * {@link #onLost}. After the final event no process of the workload remains, unless the reason for
 * a loss states otherwise.
 *
 * <p>Methods are called on a keeper thread, one at a time per workload, possibly before {@link
 * Keeper#spawn} returns. They must not block.
 */
public interface WorkloadListener {
  /** Called when the program has started. */
  void onStarted(KeeperWorkload workload, long pid);

  /** Delivers stdout or stderr data, in order per stream. The listener owns the array. */
  void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes);

  /** Called when the workload has exited and all its output has been delivered. */
  void onExited(KeeperWorkload workload, WorkloadExit exit);

  /** Called if the workload could not be started. */
  void onRefused(KeeperWorkload workload, StartFailure failure);

  /** Called if the workload was killed because its keeper or warden is gone. */
  void onLost(KeeperWorkload workload, String reason);

  /** Called when the lease has expired and the workload is being killed. */
  void onLeaseExpired(KeeperWorkload workload);

  /** Called once per {@link KeeperWorkload#freeze}, when all processes have stopped. */
  default void onFrozen(KeeperWorkload workload) {}

  /**
   * Called when a workload with a terminal stops, by Ctrl-Z or by itself, after its earlier output.
   */
  default void onStopped(KeeperWorkload workload) {}

  /** Delivers data from the control channel. The listener owns the array. */
  default void onControl(KeeperWorkload workload, byte[] bytes) {}

  /**
   * Called when the workload has consumed input, so that {@link KeeperWorkload#inputCapacity} has
   * increased.
   */
  default void onInputConsumed(KeeperWorkload workload, WorkloadStream stream) {}

  /** Delivers the current resource usage in response to {@link Keeper#requestUsage}. */
  default void onUsage(KeeperWorkload workload, WorkloadUsage usage) {}
}
