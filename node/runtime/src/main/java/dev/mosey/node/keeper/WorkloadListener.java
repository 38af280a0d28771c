package dev.mosey.node.keeper;

/**
 * What a keeper tells about one body, in this order: {@link #started}, any number of the middle
 * ones, then {@link #exited} or {@link #lost}; or only {@link #refused}, or only {@link #lost}.
 * After {@code exited} and {@code lost} nothing that the body had started is left, unless {@code
 * lost} says otherwise.
 *
 * <p>Called on a thread of the keeper, one call at a time per body; it must not block, and may be
 * called before {@link Keeper#spawn} has returned.
 */
public interface WorkloadListener {
  /** The program runs. */
  void started(KeeperWorkload body, long pid);

  /** It has written to stdout or stderr: in order for each of them. The array is the listener's. */
  void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes);

  /** It has ended, and all its output has been told. */
  void exited(KeeperWorkload body, WorkloadExit exit);

  /** It was not started. */
  void refused(KeeperWorkload body, StartFailure refusal);

  /** Its supervision is gone, and it was killed with it. */
  void lost(KeeperWorkload body, String reason);

  /** Its lease has lapsed and it is being killed. */
  void leaseLapsed(KeeperWorkload body);

  /**
   * Everything that it has started stands still: the answer to each {@link KeeperWorkload#freeze}.
   */
  default void frozen(KeeperWorkload body) {}

  /** It has a terminal, and stands still by Ctrl-Z or by itself; its output until then was told. */
  default void stopped(KeeperWorkload body) {}

  /** It has written to the control channel. The array is the listener's. */
  default void control(KeeperWorkload body, byte[] bytes) {}

  /** It has taken input: {@link KeeperWorkload#room} has grown. */
  default void room(KeeperWorkload body, WorkloadStream stream) {}

  /** What it uses now: the answer to {@link Keeper#requestUsage}. */
  default void usage(KeeperWorkload body, WorkloadUsage usage) {}
}
