package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import dev.mosey.node.kernel.RunQueue;
import java.time.Duration;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import org.apache.pekko.event.EventStream;
import org.apache.pekko.remote.FailureDetector;
import org.apache.pekko.remote.PhiAccrualFailureDetector;

/**
 * Wraps Pekko's failure detector to tolerate longer pauses on an overloaded machine, where
 * heartbeats seem late because this node gets no CPU time. False positives would make nodes leave
 * and rejoin, which adds even more load.
 */
public final class LoadAwareFailureDetector implements FailureDetector {
  /**
   * Up to this many runnable threads per core, the configured heartbeat pause applies unchanged.
   */
  private static final double RUNNABLE_PER_CORE_THRESHOLD = 10;

  private static final double PAUSE_FACTOR_MAX = 30;

  private final FailureDetector delegate;
  private final long pauseNanos;
  private final DoubleSupplier runnablePerCore;
  private final LongSupplier clock;
  private long lastHeartbeatNanos;

  /** The time of the last heartbeat or probe reply. */
  private long lastContactNanos;

  /** Stays true until the next contact, even if the load rises. */
  private boolean unavailable;

  /**
   * Called by Pekko through reflection; see {@code
   * pekko.cluster.failure-detector.implementation-class}.
   */
  public LoadAwareFailureDetector(Config config, EventStream events) {
    this(
        new PhiAccrualFailureDetector(config, events),
        config.getDuration("acceptable-heartbeat-pause").toNanos(),
        RunQueue::runnablePerCore,
        System::nanoTime);
  }

  LoadAwareFailureDetector(
      FailureDetector delegate,
      long pauseNanos,
      DoubleSupplier runnablePerCore,
      LongSupplier clock) {
    this.delegate = delegate;
    this.pauseNanos = pauseNanos;
    this.runnablePerCore = runnablePerCore;
    this.clock = clock;
  }

  @Override
  public synchronized void heartbeat() {
    delegate.heartbeat();
    lastHeartbeatNanos = clock.getAsLong();
    lastContactNanos = lastHeartbeatNanos;
    unavailable = false;
  }

  /** Accepts a probe's reply in place of a heartbeat, without affecting the interval statistics. */
  synchronized void onProbeReply() {
    lastContactNanos = clock.getAsLong();
    unavailable = false;
  }

  /**
   * True if the last heartbeat is older than this, or the node is already unavailable. Rising load
   * extends the age, but must not delay probes until the node is removed.
   */
  synchronized boolean isOverdue(Duration age) {
    return unavailable || clock.getAsLong() - lastHeartbeatNanos > age.toNanos();
  }

  @Override
  public synchronized boolean isAvailable() {
    if (!unavailable && !delegate.isAvailable()) {
      Duration pause = extendForLoad(Duration.ofNanos(pauseNanos), runnablePerCore.getAsDouble());
      unavailable = clock.getAsLong() - lastContactNanos > pause.toNanos();
    }
    return !unavailable;
  }

  /** Extends a timeout for this machine's current load. */
  static Duration extendForLoad(Duration timeout) {
    return extendForLoad(timeout, RunQueue.runnablePerCore());
  }

  /**
   * The factor is cubic, so that a merely busy machine detects failures as quickly as an idle one.
   */
  static Duration extendForLoad(Duration timeout, double runnablePerCore) {
    double factor = Math.pow(runnablePerCore / RUNNABLE_PER_CORE_THRESHOLD, 3);
    return Duration.ofNanos((long) (timeout.toNanos() * Math.clamp(factor, 1, PAUSE_FACTOR_MAX)));
  }

  @Override
  public boolean isMonitoring() {
    return delegate.isMonitoring();
  }
}
