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
 * @param usageByUser the decayed core-seconds by user, summed over all homes
 * @param usageByHome the latest usage report of each home
 */
public record ClusterUsage(Map<String, Double> usageByUser, Map<NodeName, HomeUse> usageByHome) {
  /** The run time charged as soon as a task starts, so that the next slot goes to another user. */
  public static final double START_CHARGE_SECONDS = 2;

  /** An empty snapshot. */
  public static final ClusterUsage NONE = new ClusterUsage(Map.of(), Map.of());

  /** Copies the maps. */
  public ClusterUsage {
    usageByUser = Map.copyOf(usageByUser);
    usageByHome = Map.copyOf(usageByHome);
  }

  /** Returns the user's usage in core-seconds, or 0 if the user is null or unknown. */
  public double usageOf(String user) {
    return user == null ? 0 : usageByUser.getOrDefault(user, 0.0);
  }

  /**
   * Returns the job that the reporting home would start next, or null if no pending task is
   * eligible. A home that has not published its next job is assumed to serve its user with the
   * lowest usage.
   */
  public NextJob nextJob(LoadReport report) {
    if (report.waiting() == 0 || report.headAgeMillis() == 0) {
      return null;
    }
    HomeUse homeUsage = usageByHome.get(report.host().node());
    if (homeUsage != null && homeUsage.next() != null) {
      return homeUsage.next();
    }
    Set<String> homeUsers = homeUsage == null ? Set.of() : homeUsage.users().keySet();
    String lightestUser =
        homeUsers.stream().min(Comparator.comparingDouble(this::usageOf)).orElse(null);
    return new NextJob(lightestUser, report.headPriority());
  }
}
