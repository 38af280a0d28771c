package dev.mosey.node.gateway.metrics;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Renders metrics in the Prometheus text format 0.0.4. A series is a name with optional labels,
 * such as {@code mosey_tasks{state="waiting"}}. Histograms and summaries are listed in this class;
 * of the other families, those that end in {@code _total} are counters and the rest are gauges.
 */
final class PrometheusText {
  private static final String DEFAULT_HELP = "Not described.";

  /** The types of the families whose samples end in _bucket, _sum and _count. */
  private static final Map<String, String> COMPOUND_TYPES =
      Map.of(
          "mosey_http_request_duration_seconds", "histogram",
          "mosey_journal_commit_duration_seconds", "histogram",
          "mosey_task_queue_wait_seconds", "histogram",
          "mosey_migration_downtime_seconds", "histogram",
          "jvm_gc_collection_seconds", "summary");

  private static final Pattern BUCKET_LABEL = Pattern.compile(",?le=\"([^\"]+)\"$");

  private static final Map<String, String> HELP =
      Map.ofEntries(
          Map.entry("mosey_up", "1 while the daemon is running."),
          Map.entry(
              "mosey_ready", "1 while the node is up in its cluster and its job records are open."),
          Map.entry("mosey_books_open", "1 while this node's job records are open."),
          Map.entry("mosey_members", "Cluster members known to this node."),
          Map.entry(
              "mosey_members_unreachable", "Cluster members that are unreachable from this node."),
          Map.entry("mosey_requests_total", "API requests from clients and other nodes, by route."),
          Map.entry(
              "mosey_http_request_duration_seconds",
              "Time to handle an API request, by route. Excludes long polls, streams and uploads."),
          Map.entry("mosey_event_watchers", "Clients connected to this node's event stream."),
          Map.entry("mosey_events_total", "Events published since the daemon started."),
          Map.entry(
              "mosey_event_watchers_cut_off_total",
              "Event stream clients that were disconnected for reading too slowly."),
          Map.entry("mosey_tasks", "Tasks in this node's job records, by state."),
          Map.entry(
              "mosey_task_queue_wait_seconds",
              "Time from when a task became runnable until this home node placed it on a host."),
          Map.entry(
              "mosey_journal_commit_duration_seconds",
              "Time to write and sync one batch of job events."),
          Map.entry("mosey_home_jobs", "Unfinished jobs of this home node."),
          Map.entry("mosey_home_tasks_live", "Unfinished tasks of this home node."),
          Map.entry("mosey_home_tasks_waiting", "Pending tasks of this home node."),
          Map.entry(
              "mosey_home_books_epoch",
              "Epoch of the job records. Increases when they are restored from a backup or opened"
                  + " elsewhere."),
          Map.entry(
              "mosey_home_books_opening", "Number of times that the job records have been opened."),
          Map.entry(
              "mosey_home_history_lag_rows",
              "Finished tasks that have not been written to the history yet."),
          Map.entry("mosey_home_hosts", "Hosts that are running tasks of this home node."),
          Map.entry("mosey_home_pending_requests", "Requests waiting for the next journal write."),
          Map.entry(
              "mosey_home_recovery_seconds",
              "Time until every running task would run again if all hosts were lost now."),
          Map.entry("mosey_load", "Reported load: runnable work divided by cores and speed."),
          Map.entry(
              "mosey_load_own",
              "Load that this node uses for its own decisions. Rises slowly and falls"
                  + " immediately."),
          Map.entry(
              "mosey_load_foreign", "Part of the load that is caused by processes outside Mosey."),
          Map.entry("mosey_speed", "Speed of one core relative to the standard core."),
          Map.entry("mosey_cores", "Cores that this node may use."),
          Map.entry("mosey_gpu_load_ratio", "Share of the time that a GPU is computing."),
          Map.entry("mosey_gpu_memory_used_bytes", "Used memory of a GPU."),
          Map.entry("mosey_gpu_memory_size_bytes", "Total memory of a GPU."),
          Map.entry("mosey_gpu_occupied", "1 while other programs keep a GPU from being assigned."),
          Map.entry("mosey_gpu_task", "1 while a GPU is assigned to a task."),
          Map.entry("mosey_memory_free_mebibytes", "Available memory."),
          Map.entry("mosey_swap_free_mebibytes", "Free swap space."),
          Map.entry("mosey_load_table_nodes", "Nodes whose load is known to this node."),
          Map.entry(
              "mosey_load_age_average_seconds",
              "Average age of the load reports from other nodes."),
          Map.entry(
              "mosey_load_age_max_seconds", "Age of the oldest load report from another node."),
          Map.entry(
              "mosey_load_age_expected_seconds",
              "Expected average age of load reports, given the gossip window and cluster size. NaN"
                  + " for too few nodes."),
          Map.entry("mosey_load_samples_total", "Load samples taken on this machine."),
          Map.entry(
              "mosey_gossip_window_reports",
              "Load reports per gossip message, derived from the target average age and the cluster"
                  + " size."),
          Map.entry("mosey_gossip_sent_total", "Gossip messages sent."),
          Map.entry("mosey_gossip_received_total", "Gossip messages received."),
          Map.entry(
              "mosey_gossip_reports_merged_total",
              "Received load reports that were newer than the known ones."),
          Map.entry("mosey_tunes_version", "Version of the tuning parameters in effect."),
          Map.entry("mosey_balance_rounds_total", "Load-balancing rounds."),
          Map.entry("mosey_moves_begun_total", "Migrations started from this node."),
          Map.entry("mosey_moves_done_total", "Migrations from this node that were committed."),
          Map.entry("mosey_moves_failed_total", "Migrations from this node that failed."),
          Map.entry("mosey_moves_under_way", "Migrations from this node that are in progress."),
          Map.entry(
              "mosey_moves_watched",
              "Migrations that were predicted to save time and have not been evaluated yet."),
          Map.entry(
              "mosey_moves_judged_total",
              "Migrations whose actual time saving has been evaluated."),
          Map.entry(
              "mosey_moves_gain_predicted_seconds",
              "Time that the evaluated migrations were predicted to save."),
          Map.entry(
              "mosey_moves_gain_realised_seconds",
              "Time that the evaluated migrations actually saved."),
          Map.entry(
              "mosey_moves_caution",
              "Factor by which a migration's gain must exceed its cost. Above 1 while migrations"
                  + " save less than predicted."),
          Map.entry(
              "mosey_move_pause_seconds_total",
              "Total time for which tasks were paused on this node to migrate."),
          Map.entry(
              "mosey_migration_downtime_seconds",
              "Time from pausing a task on this node until its migration was committed. Includes"
                  + " the restore on the target only for live commands."),
          Map.entry(
              "mosey_link_round_trip_seconds", "Last measured round-trip time to another node."),
          Map.entry(
              "mosey_link_carry_bytes_per_second",
              "Rate at which another node fetches, verifies and stores a checkpoint from this"
                  + " node."),
          Map.entry("mosey_tasks_placed_total", "Tasks that this home node has placed on hosts."),
          Map.entry("mosey_placing_rounds_total", "Placement rounds."),
          Map.entry(
              "mosey_queue_blocked_jobs",
              "Jobs at the head of the queue that found no free capacity in the last placement"
                  + " round."),
          Map.entry("mosey_invitations_sent_total", "Offers of free capacity sent to home nodes."),
          Map.entry(
              "mosey_invitations_received_total", "Offers of free capacity received from hosts."),
          Map.entry(
              "mosey_enquiries_sent_total", "Load queries sent to hosts before placing a task."),
          Map.entry("jvm_memory_used_bytes", "Used JVM memory, by area."),
          Map.entry("jvm_memory_committed_bytes", "Committed JVM memory, by area."),
          Map.entry(
              "jvm_memory_max_bytes", "Limit of JVM memory, by area; -1 if there is no limit."),
          Map.entry("jvm_gc_collection_seconds", "Time spent in garbage collection, by collector."),
          Map.entry("jvm_threads_current", "Live platform threads."),
          Map.entry("jvm_threads_daemon", "Live daemon threads."),
          Map.entry(
              "jvm_threads_peak", "Highest number of live platform threads since the JVM started."),
          Map.entry(
              "process_cpu_seconds_total",
              "User and system CPU time of the daemon, without its child processes."),
          Map.entry("process_resident_memory_bytes", "Resident memory of the daemon."),
          Map.entry("process_open_fds", "Open file descriptors."),
          Map.entry("process_max_fds", "Limit on open file descriptors."),
          Map.entry(
              "process_start_time_seconds",
              "Start time of the daemon, in seconds since the Unix epoch."));

  /**
   * A series, split into the parts that determine its position in the output.
   *
   * @param labels without braces and without the bucket's bound
   * @param bound the upper bound of a bucket; 0 for other series
   */
  private record Series(String text, String family, String labels, String name, double bound) {
    static final Comparator<Series> ORDER =
        Comparator.comparing(Series::family)
            .thenComparing(Series::labels)
            .thenComparing(Series::name)
            .thenComparingDouble(Series::bound);

    static Series parse(String text) {
      int brace = text.indexOf('{');
      String name = brace < 0 ? text : text.substring(0, brace);
      String labels = brace < 0 ? "" : text.substring(brace + 1, text.length() - 1);
      String stem = name.substring(0, Math.max(0, name.lastIndexOf('_')));
      if (!COMPOUND_TYPES.containsKey(stem)) {
        return new Series(text, name, labels, name, 0);
      }
      Matcher bucket = BUCKET_LABEL.matcher(labels);
      if (!bucket.find()) {
        return new Series(text, stem, labels, name, 0);
      }
      double bound = Double.parseDouble(bucket.group(1).replace("Inf", "Infinity"));
      return new Series(text, stem, labels.substring(0, bucket.start()), name, bound);
    }
  }

  private PrometheusText() {}

  /** Renders values that are keyed by series, sorted, with the help and type of each family. */
  static String render(Map<String, Double> values) {
    List<Series> sorted = values.keySet().stream().map(Series::parse).sorted(Series.ORDER).toList();
    StringBuilder text = new StringBuilder();
    String family = "";
    for (Series series : sorted) {
      if (!series.family().equals(family)) {
        family = series.family();
        text.append("# HELP " + family + " " + HELP.getOrDefault(family, DEFAULT_HELP) + "\n");
        text.append("# TYPE " + family + " " + typeOf(family) + "\n");
      }
      text.append(series.text())
          .append(' ')
          .append(formatNumber(values.get(series.text())))
          .append('\n');
    }
    return text.toString();
  }

  private static String typeOf(String family) {
    return COMPOUND_TYPES.getOrDefault(family, family.endsWith("_total") ? "counter" : "gauge");
  }

  private static String formatNumber(double value) {
    if (Double.isInfinite(value)) {
      return value > 0 ? "+Inf" : "-Inf";
    }
    return value == Math.rint(value) && Math.abs(value) < 1e15
        ? Long.toString((long) value)
        : Double.toString(value);
  }

  /** Returns the series for a metric name with one label. */
  static String withLabel(String name, String label, String value) {
    return name + "{" + label(label, value) + "}";
  }

  /** Returns one label pair, with its value escaped. */
  static String label(String label, String value) {
    return label + "=\"" + escape(value) + "\"";
  }

  private static String escape(String value) {
    return value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
  }
}
