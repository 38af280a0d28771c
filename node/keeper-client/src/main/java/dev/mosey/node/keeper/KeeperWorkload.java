package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;

/**
 * A handle to a workload that a keeper runs. All methods are thread-safe and asynchronous, and do
 * nothing once the workload has exited.
 */
public interface KeeperWorkload {
  /** The maximum unconsumed input per stream; see {@link #inputCapacity}. */
  int INPUT_WINDOW_BYTES = 256 << 10;

  /** The processes that a signal is sent to. */
  enum Scope {
    /** The main process's process group, as with Ctrl-C. */
    GROUP,
    /** All processes of the workload. */
    TREE
  }

  /** Returns the workload ID, which starts at 1 and is unique during the keeper's lifetime. */
  long id();

  /**
   * Extends or shortens the lease. An expired lease cannot be renewed.
   *
   * @param bootMillis the time on {@link BootClock} at which the workload is killed
   */
  void leaseUntil(long bootMillis);

  /**
   * Like {@link #leaseUntil}, but expiry suspends the workload until the lease is renewed or
   * cleared. Neither {@link #thaw} nor SIGCONT resumes it earlier. A keeper inherited from an older
   * version kills the workload instead.
   */
  void suspendAt(long bootMillis);

  /** Lets the workload run without a lease. */
  void clearLease();

  /**
   * Sends a signal.
   *
   * @param number 1 to 64
   */
  void signal(int number, Scope scope);

  /**
   * Stops all processes of the workload until {@link #thaw}. {@link WorkloadListener#onFrozen}
   * confirms that they have stopped.
   */
  void freeze();

  /** Resumes all processes of the workload. */
  void thaw();

  /** Kills all processes of the workload. */
  void kill();

  /** Grants credit for more output, shared by stdout and stderr. */
  void grantOutput(int bytes);

  /** Grants credit for more output on the control channel. */
  void grantControl(int bytes);

  /**
   * Returns how many bytes {@link #write} accepts now: the window minus the unconsumed input. The
   * value increases before {@link WorkloadListener#onInputConsumed} is called.
   */
  int inputCapacity(WorkloadStream stream);

  /**
   * Sends bytes to stdin or the control channel. The array must not be modified afterwards.
   *
   * @throws IllegalStateException if the length exceeds {@link #inputCapacity}
   */
  void write(WorkloadStream stream, byte[] bytes);

  /**
   * Resizes the workload's terminal, if it has one.
   *
   * @param rows 0 to 65535
   * @param columns 0 to 65535
   */
  void resize(int rows, int columns);

  /**
   * Closes a stream. Stdin and the control channel close after pending writes. Stdout and stderr
   * close immediately, so that writers get SIGPIPE. A terminal stays open.
   */
  void closeStream(WorkloadStream stream);
}
