package dev.mosey.tools.slurm;

import dev.mosey.tools.slurm.option.Partitions;
import java.time.zone.ZoneRules;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** Formats job fields for squeue and sacct, by the field names of sacct and {@code squeue -O}. */
final class SlurmFields {
  /** The fields that are known for array tasks without fetching each task. */
  private static final Set<String> ARRAY_LEVEL_FIELDS =
      Set.of(
          "jobid",
          "jobidraw",
          "jobarrayid",
          "arrayjobid",
          "arraytaskid",
          "name",
          "jobname",
          "user",
          "username",
          "partition",
          "account",
          "state",
          "statecompact",
          "qos",
          "comment",
          "submit",
          "submittime",
          "cluster",
          "numnodes",
          "nodes",
          "numcpus",
          "reqcpus",
          "alloccpus",
          "ncpus",
          "workdir",
          "command",
          "minmemory",
          "reqmem",
          "timelimit",
          "priority");

  private final ZoneRules zone;
  private final boolean accounting;

  /** Creates a formatter. If {@code accounting} is true, it follows the conventions of sacct. */
  SlurmFields(ZoneRules zone, boolean accounting) {
    this.zone = zone;
    this.accounting = accounting;
  }

  static boolean needsTaskDetails(List<String> names) {
    return !ARRAY_LEVEL_FIELDS.containsAll(names);
  }

  /** Returns a field's value, or a placeholder for Slurm fields that Mosey does not have. */
  String format(SlurmJob job, String name) {
    return switch (name) {
      case "jobid" -> accounting ? job.id() : job.number();
      case "jobarrayid" -> job.id();
      case "jobidraw" -> job.number();
      case "arrayjobid" -> job.arrayNumber();
      case "arraytaskid" -> job.tasks() == null ? "N/A" : job.tasks();
      case "name", "jobname" -> job.name();
      case "user", "username" -> job.json().text("user", "");
      case "partition" -> Partitions.ofJob(job.json());
      case "cluster" -> "mosey";
      case "account", "qos", "comment" -> accounting ? "" : "(null)";
      case "state" -> job.state().longName();
      case "statecompact" -> job.state().name();
      case "timeused", "elapsed" -> SlurmJob.formatDuration(job.elapsedSeconds(), accounting);
      case "elapsedraw" -> Long.toString(job.elapsedSeconds());
      case "timelimit" -> remainingLimit(job, 0);
      case "timeleft" -> remainingLimit(job, job.elapsedSeconds());
      case "submit", "submittime" -> job.formatTime("submitted", zone, "Unknown");
      case "start", "starttime" -> job.formatTime("started", zone, accounting ? "Unknown" : "N/A");
      case "end", "endtime" -> job.formatTime("ended", zone, accounting ? "Unknown" : "N/A");
      case "numnodes", "nodes", "nnodes", "allocnodes" -> "1";
      case "numcpus", "alloccpus", "ncpus", "reqcpus" -> Long.toString(job.cores());
      case "minmemory", "reqmem" -> job.memory();
      case "nodelist" -> accounting && job.host().isEmpty() ? "None assigned" : job.host();
      case "reasonlist" ->
          job.state() == SlurmJob.State.R || job.state().isTerminal() && !job.host().isEmpty()
              ? job.host()
              : "(" + job.reason() + ")";
      case "batchhost", "exechost" -> job.host().isEmpty() ? "n/a" : job.host();
      case "reason" -> job.reason();
      case "exitcode", "exit_code", "derivedexitcode" -> job.formatExit();
      case "priority", "prioritylong" -> job.json().text("priority", "50");
      case "workdir" -> job.json().text("cwd", "");
      case "command" -> String.join(" ", job.json().texts("command"));
      case "totalcpu", "cputime" ->
          SlurmJob.formatDuration(cpuSeconds(job), /* alwaysShowHours= */ true);
      case "cputimeraw" -> Long.toString(cpuSeconds(job));
      case "maxrss" -> memoryUsed(job);
      default -> accounting ? "" : "N/A";
    };
  }

  /** Formats the time limit minus the elapsed time. */
  private String remainingLimit(SlurmJob job, long elapsedSeconds) {
    double limit = job.json().number("time_limit_seconds");
    return Double.isNaN(limit)
        ? "UNLIMITED"
        : SlurmJob.formatDuration(Math.max(0, (long) limit - elapsedSeconds), accounting);
  }

  private static long cpuSeconds(SlurmJob job) {
    double seconds = job.json().number("cpu_seconds");
    return Double.isNaN(seconds) ? 0 : (long) seconds;
  }

  private static String memoryUsed(SlurmJob job) {
    double bytes = job.json().number("rss_bytes");
    return Double.isNaN(bytes) ? "" : (long) (bytes / 1024) + "K";
  }

  /** An output column. A width of 0 disables padding and truncation. */
  record Column(String name, String header, int width, boolean rightAligned, String suffix) {
    /**
     * Pads or truncates a value. Ids are never truncated, because a prefix could be another job's
     * id.
     */
    String fit(String value, String truncationMarker) {
      String text = value;
      if (width > 0
          && text.length() > width
          && !name.contains("jobid")
          && !name.contains("arrayid")) {
        text = text.substring(0, width - truncationMarker.length()) + truncationMarker;
      }
      String padding = " ".repeat(Math.max(0, width - text.length()));
      return (rightAligned ? padding + text : text + padding) + suffix;
    }
  }

  static String normalizeName(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
