package dev.mosey.node.keeper;

import java.time.Duration;

/**
 * Runs bodies outside the daemon's own life: when the daemon dies, stops or falls silent, and when
 * the lease of a body lapses, the keeper ends what may no longer run.
 */
public interface Keeper extends AutoCloseable {
  /** How far a keeper can be relied upon. */
  enum Supervision {
    /** A process of its own: nothing survives daemon or keeper, however it detached itself. */
    STRONG("keeper and wardens"),
    /** Inside the daemon: what runs survives a kill -9 or a stop of it, until the next start. */
    WEAK("weak supervision");

    private final String text;

    Supervision(String text) {
      this.text = text;
    }

    /** As {@code features} prints it. */
    public String text() {
      return text;
    }
  }

  /**
   * Starts a body. It may be refused later: {@link WorkloadListener#refused}.
   *
   * @throws KeeperException if the keeper has ended, is too far behind, or the request is too large
   */
  KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener);

  /**
   * Says that the daemon is alive. To be called by whoever's silence should end the bodies (an
   * actor's tick), several times within the silence limit.
   */
  void heartbeat();

  /** Asks for {@link WorkloadListener#usage} of every body: one pass over {@code /proc} for all. */
  void requestUsage();

  /** How far it can be relied upon. */
  Supervision supervision();

  /** Where bodies run that ask for memory or cores. */
  default WorkloadCgroups groups() {
    return WorkloadCgroups.none("the task supervisor does not support cgroups");
  }

  /**
   * Tells of a body that an earlier program has left, from now on; before {@link #goOn}. What had
   * to be told of it meanwhile is told then.
   */
  default KeeperWorkload adopt(long id, WorkloadListener listener) {
    throw new KeeperException(
        KeeperException.Reason.ENDED, "the previous daemon left no tasks to take over");
  }

  /** What was left and is wanted has been adopted; all else is ended. */
  default void goOn() {}

  /**
   * Stops telling, so that the program that takes this one's place can go on with all bodies. Only
   * {@link #close} may follow, which then does nothing.
   *
   * @param patience how long the bodies wait for {@link #goOn} of the next one; then they end
   * @throws KeeperException when the bodies can't be handed over
   */
  default KeeperHandoverState handOver(Duration patience) {
    throw new KeeperException(
        KeeperException.Reason.ENDED,
        "tasks under " + supervision().text() + " cannot be handed over to a new daemon");
  }

  /**
   * What the next program is to have, once nobody here asks anything of a body any more: with what
   * was asked since {@link #handOver}, which the next one passes on.
   */
  default KeeperHandoverState complete(KeeperHandoverState handed) {
    return handed;
  }

  /** Kills all bodies and ends; each is reported as lost. Waits until they are gone. */
  @Override
  void close();
}
