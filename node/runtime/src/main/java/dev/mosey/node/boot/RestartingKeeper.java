package dev.mosey.node.boot;

import dev.mosey.node.keeper.DetachedKeeper;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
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
 * it is killed or when the daemon misses heartbeats for {@code mosd.keeper.silence-limit}.
 */
final class RestartingKeeper implements Keeper {
  private static final Logger LOG = LoggerFactory.getLogger(RestartingKeeper.class);

  /**
   * How long heartbeats are sent during startup. After that, the keeper treats inherited workloads
   * as abandoned.
   */
  private static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(5);

  private static final long HEARTBEAT_INTERVAL_NANOS = Duration.ofMillis(100).toNanos();

  private final Function<Consumer<String>, Keeper> starter;
  private final Consumer<String> onRestartFailure;
  private final WorkloadCgroups cgroups;
  private final boolean adopted;
  private volatile Keeper current;
  private volatile boolean closed;

  /** True once the host actor has begun to send heartbeats. */
  private volatile boolean hostHeartbeatSeen;

  /**
   * Adopts or starts the first keeper.
   *
   * @param adopter adopts the previous daemon's keeper; null if there is none
   * @param starter starts a keeper, given the callback to invoke when that keeper exits
   * @param onRestartFailure receives a one-line message if the keeper cannot be restarted
   * @param cgroups the cgroups for workloads that request memory or cores
   */
  RestartingKeeper(
      Function<Consumer<String>, Keeper> adopter,
      Function<Consumer<String>, Keeper> starter,
      Consumer<String> onRestartFailure,
      WorkloadCgroups cgroups) {
    this.cgroups = cgroups;
    this.starter = starter;
    this.onRestartFailure = onRestartFailure;
    this.adopted = adopter != null;
    this.current = (adopted ? adopter : starter).apply(this::onKeeperExit);
    Thread.ofPlatform().daemon().name("keeper-start").start(this::sendStartupHeartbeats);
  }

  /**
   * Sends heartbeats until the host actor does, because startup on a busy machine can exceed the
   * keeper's timeout.
   */
  private void sendStartupHeartbeats() {
    long startNanos = System.nanoTime();
    while (!hostHeartbeatSeen
        && !closed
        && System.nanoTime() - startNanos < STARTUP_TIMEOUT.toNanos()) {
      current.heartbeat();
      LockSupport.parkNanos(HEARTBEAT_INTERVAL_NANOS);
    }
  }

  /** True if the first keeper was adopted from the previous daemon. */
  boolean wasAdopted() {
    return adopted;
  }

  private synchronized void onKeeperExit(String reason) {
    if (closed) {
      return;
    }
    LOG.warn("event=keeper-ended reason=\"{}\": restarting the keeper", reason);
    try {
      current = starter.apply(this::onKeeperExit);
    } catch (KeeperException e) {
      onRestartFailure.accept(e.getMessage());
    }
  }

  @Override
  public KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener) {
    return current.spawn(spec, listener);
  }

  @Override
  public void heartbeat() {
    hostHeartbeatSeen = true;
    current.heartbeat();
  }

  @Override
  public void requestUsage() {
    current.requestUsage();
  }

  @Override
  public KeeperWorkload adopt(long id, WorkloadListener listener) {
    return current.adopt(id, listener);
  }

  @Override
  public void resumeAfterAdoption() {
    try {
      current.resumeAfterAdoption();
    } catch (KeeperException e) {
      onKeeperExit(e.getMessage());
    }
  }

  @Override
  public DetachedKeeper detach(Duration timeout) {
    synchronized (this) {
      closed = true;
    }
    return current.detach(timeout);
  }

  @Override
  public DetachedKeeper completeDetach(DetachedKeeper state) {
    return current.completeDetach(state);
  }

  @Override
  public WorkloadCgroups cgroups() {
    return cgroups;
  }

  @Override
  public void close() {
    Keeper keeper;
    synchronized (this) {
      closed = true;
      keeper = current;
    }
    keeper.close();
  }
}
