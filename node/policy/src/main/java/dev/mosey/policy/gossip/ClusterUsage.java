package dev.mosey.policy.gossip;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.NextJob;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;

/**
 * A node's snapshot of the fair-share usage at all homes.
 *
 * @param users the decayed core-seconds by user, summed over all homes
 * @param homes the latest usage report of each home
 */
public record ClusterUsage(Map<String, Double> users, Map<NodeName, HomeUse> homes) {
  /** The run time charged as soon as a task starts, so that the next slot goes to another user. */
  public static final double BEGUN_SECONDS = 2;

  /** An empty snapshot. */
  public static final ClusterUsage NONE = new ClusterUsage(Map.of(), Map.of());

  /** Copies the maps. */
  public ClusterUsage {
    users = Map.copyOf(users);
    homes = Map.copyOf(homes);
  }

  /** Returns the user's usage in core-seconds, or 0 if the user is null or unknown. */
  public double of(String user) {
    return user == null ? 0 : users.getOrDefault(user, 0.0);
  }

  /**
   * Returns the job that the reporting home would start next, or null if no pending task is
   * eligible. A home that has not published its next job is assumed to serve its user with the
   * lowest usage.
   */
  public NextJob next(LoadReport report) {
    if (report.waiting() == 0 || report.headAgeMillis() == 0) {
      return null;
    }
    HomeUse told = homes.get(report.host().node());
    if (told != null && told.next() != null) {
      return told.next();
    }
    Set<String> there = told == null ? Set.of() : told.users().keySet();
    String least = there.stream().min(Comparator.comparingDouble(this::of)).orElse(null);
    return new NextJob(least, report.headPriority());
  }
}
