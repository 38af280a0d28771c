package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import dev.mosey.node.load.LinuxMachine;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import org.apache.pekko.event.EventStream;
import org.apache.pekko.remote.FailureDetector;
import org.apache.pekko.remote.PhiAccrualFailureDetector;

/**
 * Pekko's failure detector, which waits longer on a crowded machine: there a node hears the others
 * late because it gets no core itself. If it took them for lost, all would be removed and join
 * again, which is the most work that nodes can make each other.
 */
public final class LoadAwareFailureDetector implements FailureDetector {
  /** Up to so many threads that want each core the usual pause is enough. */
  private static final double USUAL_CROWD = 10;

  private static final double PAUSES_MOST = 30;

  private final FailureDetector usual;
  private final long pauseNanos;
  private final DoubleSupplier crowd;
  private final LongSupplier clock;
  private long heardNanos;

  /** It stays so when the crowd grows. */
  private boolean lost;

  /** As Pekko makes it, by name: {@code pekko.cluster.failure-detector.implementation-class}. */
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
      // Steeply: a machine that is merely full should notice a loss as soon as others.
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
