package dev.mosey.node.boot;

import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperHandoverState;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A keeper with a successor. A keeper ends with all its bodies when the daemon was silent too long
 * (stopped, or starved) or when somebody killed it; the daemon lives on and needs another one.
 */
final class RestartingKeeper implements Keeper {
  private static final Logger LOG = LoggerFactory.getLogger(RestartingKeeper.class);

  /** So long a start may take before what the last daemon left counts as left alone. */
  private static final Duration START_MOST = Duration.ofMinutes(5);

  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private final Function<Consumer<String>, Keeper> starter;
  private final Consumer<String> givenUp;
  private final WorkloadCgroups groups;
  private final boolean adopted;
  private volatile Keeper present;
  private volatile boolean closed;

  /** Whether the one that runs the bodies has begun to say that it lives. */
  private volatile boolean watched;

  /**
   * Starts the first keeper.
   *
   * @param first brings the first, where an earlier program has left one; null where none has
   * @param starter starts one; its argument is to be told when that keeper has ended
   * @param givenUp told, in one line, when no other could be started
   * @param groups where bodies run that ask for memory or cores
   */
  RestartingKeeper(
      Function<Consumer<String>, Keeper> first,
      Function<Consumer<String>, Keeper> starter,
      Consumer<String> givenUp,
      WorkloadCgroups groups) {
    this.groups = groups;
    this.starter = starter;
    this.givenUp = givenUp;
    this.adopted = first != null;
    this.present = (adopted ? first : starter).apply(this::ended);
    Thread.ofPlatform().daemon().name("keeper-start").start(this::beatWhileStarting);
  }

  /** On a busy machine a start takes longer than a keeper bears silence. */
  private void beatWhileStarting() {
    long begun = System.nanoTime();
    while (!watched && !closed && System.nanoTime() - begun < START_MOST.toNanos()) {
      present.heartbeat();
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  /** Whether the first was left by an earlier program. */
  boolean wasAdopted() {
    return adopted;
  }

  private synchronized void ended(String why) {
    if (closed) {
      return;
    }
    LOG.warn("event=keeper-ended reason=\"{}\": restarting the keeper", why);
    try {
      present = starter.apply(this::ended);
    } catch (KeeperException failed) {
      givenUp.accept(failed.getMessage());
    }
  }

  @Override
  public KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener) {
    return present.spawn(spec, listener);
  }

  @Override
  public void heartbeat() {
    watched = true;
    present.heartbeat();
  }

  @Override
  public void requestUsage() {
    present.requestUsage();
  }

  @Override
  public KeeperWorkload adopt(long id, WorkloadListener listener) {
    return present.adopt(id, listener);
  }

  @Override
  public void goOn() {
    try {
      present.goOn();
    } catch (KeeperException gone) {
      ended(gone.getMessage());
    }
  }

  @Override
  public KeeperHandoverState handOver(Duration patience) {
    synchronized (this) {
      closed = true;
    }
    return present.handOver(patience);
  }

  @Override
  public KeeperHandoverState complete(KeeperHandoverState handed) {
    return present.complete(handed);
  }

  @Override
  public Supervision supervision() {
    return present.supervision();
  }

  @Override
  public WorkloadCgroups groups() {
    return groups;
  }

  @Override
  public void close() {
    Keeper last;
    synchronized (this) {
      closed = true;
      last = present;
    }
    last.close();
  }
}
