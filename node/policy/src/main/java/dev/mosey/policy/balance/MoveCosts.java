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
 * @param measured the setup time observed in actual migrations, by target
 * @param links the link measurements by target
 */
public record MoveCosts(
    double setupSeconds,
    double bytesPerSecond,
    Map<NodeName, Double> measured,
    Map<NodeName, LinkMeasurement> links) {
  /** The weight of the newest sample in the moving average. */
  private static final double NEWEST = 0.25;

  /**
   * The assumed duration of pre-copy: half the default {@code offer-patience}. Any remainder is
   * transferred with the changed blocks.
   */
  private static final double AHEAD_SECONDS = 4;

  /** The maximum number of nodes for which setup times are stored. */
  private static final int MEASURED_MAX = 1_024;

  /** Copies the maps. */
  public MoveCosts {
    measured = Map.copyOf(measured);
    links = Map.copyOf(links);
  }

  /** Creates a cost model without link measurements. */
  public MoveCosts(double setupSeconds, double bytesPerSecond, Map<NodeName, Double> measured) {
    this(setupSeconds, bytesPerSecond, measured, Map.of());
  }

  /** Creates a cost model from the tunes and the observed setup times. */
  public static MoveCosts of(Tunes tunes, Map<NodeName, Double> measured) {
    return of(tunes, measured, Map.of());
  }

  /** Creates a cost model from the tunes, the observed setup times and link measurements. */
  public static MoveCosts of(
      Tunes tunes, Map<NodeName, Double> measured, Map<NodeName, LinkMeasurement> links) {
    return new MoveCosts(
        tunes.number(Tune.COST_SETUP), tunes.bytes(Tune.COST_BANDWIDTH), measured, links);
  }

  /** Returns the cost of migrating the task to the target, in seconds. */
  public double seconds(Candidate candidate, NodeName target) {
    double again = candidate.move() == MoveMode.RESTART ? candidate.remainingSeconds() : 0;
    return setup(target) + travel(target, candidate.imageBytes(), candidate.dirtyBytes()) + again;
  }

  /**
   * Returns a copy whose setup time for the target reflects a completed migration.
   *
   * @param imageBytes the image size
   * @param dirtyBytes the bytes that differed from the previous image
   * @param pauseSeconds the task's downtime
   */
  public MoveCosts measuredTo(
      NodeName target, long imageBytes, long dirtyBytes, double pauseSeconds) {
    double setup = Math.max(0, pauseSeconds - travel(target, imageBytes, dirtyBytes));
    Map<NodeName, Double> next = new TreeMap<>(measured);
    if (!next.containsKey(target) && next.size() >= MEASURED_MAX) {
      return this;
    }
    next.merge(target, setup, (old, now) -> old + NEWEST * (now - old));
    return new MoveCosts(setupSeconds, bytesPerSecond, next, links);
  }

  private double setup(NodeName target) {
    Double shown = measured.get(target);
    if (shown != null) {
      return shown;
    }
    LinkMeasurement link = links.get(target);
    return link == null ? setupSeconds : Math.max(setupSeconds, link.setupSeconds());
  }

  private double travel(NodeName target, long imageBytes, long dirtyBytes) {
    if (imageBytes <= 0) {
      return 0;
    }
    LinkMeasurement link = links.get(target);
    double carry = link == null ? bytesPerSecond : link.carryBytesPerSecond();
    double ahead = Math.min((double) imageBytes, AHEAD_SECONDS * carry);
    double carried = imageBytes - ahead * (1 - dirtyBytes / (double) imageBytes);
    return link == null ? carried / carry : link.travelSeconds(imageBytes, carried);
  }
}
