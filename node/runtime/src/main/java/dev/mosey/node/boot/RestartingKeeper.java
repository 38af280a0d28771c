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
 * Starts a new keeper whenever the current one exits. A keeper exits, with all its workloads, when
 * it is killed or when the daemon misses heartbeats for too long, for example while stopped or
 * starved of CPU.
 */
final class RestartingKeeper implements Keeper {
  private static final Logger LOG = LoggerFactory.getLogger(RestartingKeeper.class);

  /**
   * How long heartbeats are sent during startup. After that, the keeper treats inherited workloads
   * as abandoned.
   */
  private static final Duration START_MOST = Duration.ofMinutes(5);

  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private final Function<Consumer<String>, Keeper> starter;
  private final Consumer<String> givenUp;
  private final WorkloadCgroups groups;
  private final boolean adopted;
  private volatile Keeper present;
  private volatile boolean closed;

  /** True once the host actor has begun to send heartbeats. */
  private volatile boolean watched;

  /**
   * Adopts or starts the first keeper.
   *
   * @param first adopts the previous daemon's keeper; null if there is none
   * @param starter starts a keeper, given the callback to invoke when that keeper exits
   * @param givenUp receives a one-line message if the keeper cannot be restarted
   * @param groups the cgroups for workloads that request memory or cores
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

  /**
   * Sends heartbeats until the host actor does, because startup on a busy machine can exceed the
   * keeper's timeout.
   */
  private void beatWhileStarting() {
    long begun = System.nanoTime();
    while (!watched && !closed && System.nanoTime() - begun < START_MOST.toNanos()) {
      present.heartbeat();
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  /** True if the first keeper was adopted from the previous daemon. */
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
