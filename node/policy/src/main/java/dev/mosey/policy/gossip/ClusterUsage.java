package dev.mosey.policy.gossip;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.NextJob;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;

/**
 * What a node knows at one moment of the use at all homes.
 *
 * @param users core-seconds by user over all homes, older ones counting less
 * @param homes what each home has told
 */
public record ClusterUsage(Map<String, Double> users, Map<NodeName, HomeUse> homes) {
  /** What has begun counts at once as if it had run for some seconds: the next is another's. */
  public static final double BEGUN_SECONDS = 2;

  /** Nothing known. */
  public static final ClusterUsage NONE = new ClusterUsage(Map.of(), Map.of());

  /** Copies the maps. */
  public ClusterUsage {
    users = Map.copyOf(users);
    homes = Map.copyOf(homes);
  }

  /** What a user has used; nothing if the user is null or not known. */
  public double of(String user) {
    return user == null ? 0 : users.getOrDefault(user, 0.0);
  }

  /**
   * What would start next at the home of a report; null when all that waits there is held back. A
   * home that has not told it is taken to serve the one of its users who has used least.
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
