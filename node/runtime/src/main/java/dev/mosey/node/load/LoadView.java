package dev.mosey.node.load;

import dev.mosey.policy.gossip.GossipFormulas;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.gossip.UsageTable;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.GpuView;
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

/** A read-only view of the load monitor's state, valid only while the query function runs. */
public record LoadView(
    NodeName self,
    LoadTable table,
    LocalLoad localLoad,
    Tunes effectiveTunes,
    GossipPolicy gossipPolicy,
    int memberCount,
    Duration gossipInterval,
    long bootMillis,
    long wallMillis,
    Map<String, Double> counters,
    UsageTable usage) {
  /** Returns this node's latest report. */
  public LoadReport localReport() {
    return table.get(self, bootMillis);
  }

  /**
   * Returns the load used for this node's own decisions, which rises slowly and falls immediately.
   * 1.0 means one runnable process per core.
   */
  public double internalLoad() {
    return localLoad.internalReport(wallMillis).load();
  }

  /** Returns all reports with their current ages: this node's first, then the others by name. */
  public List<LoadReport> reports() {
    List<LoadReport> reports = new ArrayList<>(table.reports(bootMillis));
    reports.sort(
        Comparator.comparing((LoadReport report) -> !report.host().node().equals(self))
            .thenComparing(LoadReport::host));
    return reports;
  }

  /**
   * Returns the last reported pending task count of a home, even an unreachable one, or 0 if
   * unknown.
   */
  public long pendingTasksAt(NodeName home) {
    return table.pendingTasksAt(home);
  }

  /** Returns the effective tunes in the form that is gossiped. */
  public TuneSet tuneSet() {
    return effectiveTunes.tuneSet();
  }

  /**
   * Returns all tunes with their value, unit, default, range and description, in declaration order.
   */
  public List<TuneView> tunes() {
    return effectiveTunes.views();
  }

  /** Returns a one-line error for each kernel file that could not be read. */
  public List<String> readErrors() {
    return localLoad.readErrors();
  }

  /** Counters and gauges by their Prometheus name, {@code mosey_...}. */
  public Map<String, Double> metrics() {
    LoadReport report = localReport();
    Map<String, Double> metrics = new TreeMap<>(counters);
    metrics.put("mosey_load", report.load());
    metrics.put("mosey_load_own", internalLoad());
    metrics.put("mosey_load_foreign", report.foreign());
    metrics.put("mosey_speed", report.speed());
    addGpuMetrics(metrics);
    metrics.put("mosey_cores", (double) report.cores());
    metrics.put("mosey_memory_free_mebibytes", (double) report.memoryFreeMb());
    metrics.put("mosey_swap_free_mebibytes", (double) report.swapFreeMb());
    metrics.put("mosey_load_table_nodes", (double) table.size());
    metrics.put("mosey_load_age_average_seconds", averagePeerAgeMillis() / 1_000);
    metrics.put("mosey_load_age_max_seconds", table.maxAgeMillis(bootMillis) / 1_000.0);
    metrics.put("mosey_load_age_expected_seconds", expectedAgeSeconds());
    metrics.put("mosey_gossip_window_reports", (double) gossipPolicy.windowSize(memberCount));
    metrics.put("mosey_tunes_version", (double) effectiveTunes.tuneSet().version());
    return metrics;
  }

  /**
   * Excludes the local report, which is always fresh and would skew the average in a small cluster.
   */
  private double averagePeerAgeMillis() {
    LoadReport report = localReport();
    if (report == null || table.size() < 2) {
      return 0;
    }
    double sum = table.averageAgeMillis(bootMillis) * table.size() - report.ageMillis();
    return sum / (table.size() - 1);
  }

  /**
   * Returns the average report age that the gossip formula predicts for the current window size.
   */
  private double expectedAgeSeconds() {
    return memberCount < 2
        ? 0
        : GossipFormulas.averageAge(
                Math.min(gossipPolicy.windowSize(memberCount), memberCount), memberCount)
            * gossipInterval.toMillis()
            / 1_000;
  }

  private void addGpuMetrics(Map<String, Double> metrics) {
    for (GpuView gpu : localLoad.gpuUse().measured()) {
      String label = "{gpu=\"" + gpu.index() + "\"}";
      metrics.put("mosey_gpu_occupied" + label, gpu.occupied() ? 1.0 : 0.0);
      if (gpu.loadPercent() != null) {
        metrics.put("mosey_gpu_load_ratio" + label, gpu.loadPercent() / 100.0);
      }
      if (gpu.memoryUsedMb() != null && gpu.memoryTotalMb() != null) {
        metrics.put("mosey_gpu_memory_used_bytes" + label, (double) (gpu.memoryUsedMb() << 20));
        metrics.put("mosey_gpu_memory_size_bytes" + label, (double) (gpu.memoryTotalMb() << 20));
      }
    }
    localLoad
        .gpuUse()
        .indicesByTask()
        .forEach((task, indices) -> {
          for (String index : indices.split(",")) {
            metrics.put("mosey_gpu_task{gpu=\"" + index + "\",task=\"" + task + "\"}", 1.0);
          }
        });
  }
}
