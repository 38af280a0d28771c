package dev.mosey.policy.balance;

import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import java.util.Map;
import java.util.TreeMap;

/**
 * Estimates the cost of a migration as the task's downtime in seconds: the setup time plus the time
 * to transfer the part of the image that was not pre-copied. A task that restarts also loses its
 * run time on this node. The tunes {@code cost.setup} and {@code cost.bandwidth} apply until the
 * link has been measured. Setup times from actual migrations take precedence over both sources.
 *
 * @param setupSeconds the default setup time
 * @param bytesPerSecond the default transfer rate
 * @param setupByTarget the setup time observed in actual migrations, by target
 * @param links the link measurements by target
 */
public record MoveCosts(
    double setupSeconds,
    double bytesPerSecond,
    Map<NodeName, Double> setupByTarget,
    Map<NodeName, LinkMeasurement> links) {
  /** The weight of the newest sample in the moving average. */
  private static final double SMOOTHING_FACTOR = 0.25;

  /**
   * The assumed duration of pre-copy: half the default {@code offer-patience}. Any remainder is
   * transferred with the changed blocks.
   */
  private static final double PRE_COPY_SECONDS = 4;

  /** The maximum number of nodes for which setup times are stored. */
  private static final int TARGETS_MAX = 1_024;

  /** Copies the maps. */
  public MoveCosts {
    setupByTarget = Map.copyOf(setupByTarget);
    links = Map.copyOf(links);
  }

  /** Creates a cost model without link measurements. */
  public MoveCosts(
      double setupSeconds, double bytesPerSecond, Map<NodeName, Double> setupByTarget) {
    this(setupSeconds, bytesPerSecond, setupByTarget, Map.of());
  }

  /** Creates a cost model from the tunes and the observed setup times. */
  public static MoveCosts of(Tunes tunes, Map<NodeName, Double> setupByTarget) {
    return of(tunes, setupByTarget, Map.of());
  }

  /** Creates a cost model from the tunes, the observed setup times and link measurements. */
  public static MoveCosts of(
      Tunes tunes, Map<NodeName, Double> setupByTarget, Map<NodeName, LinkMeasurement> links) {
    return new MoveCosts(
        tunes.number(Tune.COST_SETUP), tunes.bytes(Tune.COST_BANDWIDTH), setupByTarget, links);
  }

  /** Returns the cost of migrating the task to the target, in seconds. */
  public double estimateSeconds(Candidate candidate, NodeName target) {
    WriteRate writeRate = candidate.writeRate();
    if (writeRate != null) {
      return setupSecondsFor(target)
          + writeRate.remainingBytes(transferRate(target)) / transferRate(target)
          + transferSeconds(target, writeRate.otherBytes(), writeRate.otherBytes());
    }
    double lostWorkSeconds =
        candidate.moveMode() == MoveMode.RESTART ? candidate.remainingSeconds() : 0;
    return setupSecondsFor(target)
        + transferSeconds(target, candidate.imageBytes(), candidate.dirtyBytes())
        + lostWorkSeconds;
  }

  /**
   * Returns a copy whose setup time for the target reflects a completed migration.
   *
   * @param imageBytes the image size
   * @param dirtyBytes the bytes that differed from the previous image
   * @param downtimeSeconds the task's downtime
   */
  public MoveCosts withMeasurement(
      NodeName target, long imageBytes, long dirtyBytes, double downtimeSeconds) {
    double setup = Math.max(0, downtimeSeconds - transferSeconds(target, imageBytes, dirtyBytes));
    Map<NodeName, Double> updatedSetups = new TreeMap<>(setupByTarget);
    if (!updatedSetups.containsKey(target) && updatedSetups.size() >= TARGETS_MAX) {
      return this;
    }
    updatedSetups.merge(
        target, setup, (average, sample) -> average + SMOOTHING_FACTOR * (sample - average));
    return new MoveCosts(setupSeconds, bytesPerSecond, updatedSetups, links);
  }

  /** Returns the least time for which a task keeps running here during a direct migration. */
  double copySeconds(Candidate candidate, NodeName target) {
    return candidate.writeRate() == null
        ? 0
        : candidate.writeRate().memoryBytes() / transferRate(target);
  }

  private double transferRate(NodeName target) {
    LinkMeasurement link = links.get(target);
    return link == null ? bytesPerSecond : link.carryBytesPerSecond();
  }

  private double setupSecondsFor(NodeName target) {
    Double observedSeconds = setupByTarget.get(target);
    if (observedSeconds != null) {
      return observedSeconds;
    }
    LinkMeasurement link = links.get(target);
    return link == null ? setupSeconds : Math.max(setupSeconds, link.setupSeconds());
  }

  private double transferSeconds(NodeName target, long imageBytes, long dirtyBytes) {
    if (imageBytes <= 0) {
      return 0;
    }
    LinkMeasurement link = links.get(target);
    double transferRate = transferRate(target);
    double preCopiedBytes = Math.min((double) imageBytes, PRE_COPY_SECONDS * transferRate);
    double transferBytes = imageBytes - preCopiedBytes * (1 - dirtyBytes / (double) imageBytes);
    return link == null
        ? transferBytes / transferRate
        : link.transferSeconds(imageBytes, transferBytes);
  }
}
