package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import dev.mosey.node.load.LinuxMachine;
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
  private static final double USUAL_CROWD = 10;

  private static final double PAUSES_MOST = 30;

  private final FailureDetector usual;
  private final long pauseNanos;
  private final DoubleSupplier crowd;
  private final LongSupplier clock;
  private long heardNanos;

  /** Stays true until the next heartbeat, even if the load rises. */
  private boolean lost;

  /**
   * Called by Pekko through reflection; see {@code
   * pekko.cluster.failure-detector.implementation-class}.
   */
  public LoadAwareFailureDetector(Config config, EventStream events) {
    this(
        new PhiAccrualFailureDetector(config, events),
        config.getDuration("acceptable-heartbeat-pause").toNanos(),
        LinuxMachine::crowd,
        System::nanoTime);
  }

  LoadAwareFailureDetector(
      FailureDetector usual, long pauseNanos, DoubleSupplier crowd, LongSupplier clock) {
    this.usual = usual;
    this.pauseNanos = pauseNanos;
    this.crowd = crowd;
    this.clock = clock;
  }

  @Override
  public synchronized void heartbeat() {
    usual.heartbeat();
    heardNanos = clock.getAsLong();
    lost = false;
  }

  @Override
  public synchronized boolean isAvailable() {
    if (!lost && !usual.isAvailable()) {
      // The factor is cubic, so that a merely busy machine detects failures as quickly as an idle
      // one.
      double pauses = Math.min(PAUSES_MOST, Math.pow(crowd.getAsDouble() / USUAL_CROWD, 3));
      lost = clock.getAsLong() - heardNanos > pauses * pauseNanos;
    }
    return !lost;
  }

  @Override
  public boolean isMonitoring() {
    return usual.isMonitoring();
  }
}
