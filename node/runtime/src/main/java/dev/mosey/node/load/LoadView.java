package dev.mosey.node.load;

import dev.mosey.policy.gossip.GossipFormulas;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.TuneView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.load.TuneSet;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** What a load monitor knows, for readers; valid only while the question is asked. */
public record LoadView(
    NodeName self,
    LoadTable table,
    LocalLoad owned,
    Tunes inForce,
    GossipPolicy gossip,
    int members,
    Duration gossipInterval,
    long bootMillis,
    long wallMillis,
    Map<String, Double> counters) {
  /** This node's newest report of itself. */
  public LoadReport own() {
    return table.get(self, bootMillis);
  }

  /**
   * The load that this node uses about itself: it rises slowly and falls at once; 1.0 = every core
   * is busy once.
   */
  public double ownLoad() {
    return owned.belief(wallMillis).load();
  }

  /** Every node in the table, this one first, the others by name; each with its age now. */
  public List<LoadReport> reports() {
    List<LoadReport> reports = new ArrayList<>(table.all(bootMillis));
    reports.sort(
        Comparator.comparing((LoadReport report) -> !report.host().node().equals(self))
            .thenComparing(LoadReport::host));
    return reports;
  }

  /**
   * How many tasks waited at a home when it was last heard of, also one that is away; 0 = unknown.
   */
  public long waitingAt(NodeName home) {
    return table.waitingAt(home);
  }

  /** The tunes in force, as they spread. */
  public TuneSet tuneSet() {
    return inForce.set();
  }

  /** Every tune with its value, unit, default, range and meaning, in the order of the table. */
  public List<TuneView> tunes() {
    return inForce.views();
  }

  /** What could not be read of this machine, and why, one line each. */
  public List<String> unread() {
    return owned.unread();
  }

  /** Counters and gauges by their Prometheus name, {@code mosey_...}. */
  public Map<String, Double> metrics() {
    LoadReport report = own();
    Map<String, Double> metrics = new TreeMap<>(counters);
    metrics.put("mosey_load", report.load());
    metrics.put("mosey_load_own", ownLoad());
    metrics.put("mosey_load_foreign", report.foreign());
    metrics.put("mosey_speed", report.speed());
    metrics.put("mosey_cores", (double) report.cores());
    metrics.put("mosey_memory_free_mebibytes", (double) report.memoryFreeMb());
    metrics.put("mosey_swap_free_mebibytes", (double) report.swapFreeMb());
    metrics.put("mosey_load_table_nodes", (double) table.size());
    metrics.put("mosey_load_age_average_seconds", averageAgeOfOthersMillis() / 1_000);
    metrics.put("mosey_load_age_max_seconds", table.maximalAgeMillis(bootMillis) / 1_000.0);
    metrics.put("mosey_load_age_expected_seconds", expectedAgeSeconds());
    metrics.put("mosey_gossip_window_reports", (double) gossip.windowSize(members));
    metrics.put("mosey_tunes_version", (double) inForce.set().version());
    return metrics;
  }

  /** What this node knows of itself is always fresh, and in a small cluster a large part of all. */
  private double averageAgeOfOthersMillis() {
    LoadReport report = own();
    if (report == null || table.size() < 2) {
      return 0;
    }
    double sum = table.averageAgeMillis(bootMillis) * table.size() - report.ageMillis();
    return sum / (table.size() - 1);
  }

  /** The average age that the formula says for the window in force. */
  private double expectedAgeSeconds() {
    return members < 2
        ? 0
        : GossipFormulas.averageAge(Math.min(gossip.windowSize(members), members), members)
            * gossipInterval.toMillis()
            / 1_000;
  }
}
