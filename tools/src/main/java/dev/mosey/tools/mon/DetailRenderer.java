package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Renders the detail page of a node or a task. */
final class DetailRenderer {
  private static final int LABEL_WIDTH = 15;

  /** Enough for a list's header and a few rows. */
  private static final int LIST_HEIGHT_MIN = 4;

  private static final List<BarMetric> BARS =
      List.of(
          BarMetric.BOTH,
          BarMetric.MEMORY,
          BarMetric.SWAP,
          BarMetric.SLOTS,
          BarMetric.USABLE,
          BarMetric.SPEED);

  private final ClusterSnapshot cluster;
  private final Instant now;
  private final int width;

  DetailRenderer(ClusterSnapshot cluster, Instant now, int width) {
    this.cluster = cluster;
    this.now = now;
    this.width = width;
  }

  private String formatAge(String time) {
    return Units.formatDuration(Math.max(0, Units.secondsSince(time, now)));
  }

  private void addResources(List<Screen.Line> lines, JobText job) {
    JsonValue request = job.json().get(JobKey.RESOURCES);
    lines.add(
        fieldLine(
            "requested",
            request.text("cores", "-")
                + " cores, memory "
                + job.memory()
                + (request.has("gpu") ? ", GPUs " + request.text("gpu") : "")));
    if (job.gpus() != null) {
      lines.add(
          fieldLine(
              "GPU",
              cluster.nodes().stream()
                  .filter(node ->
                      job.isOnHost()
                          && node.text(NodeKey.NAME).equals(job.json().text(JobKey.HOST)))
                  .findAny()
                  .map(node -> NodeText.gpus(node, job.gpus()))
                  .orElse(job.gpus())));
    }
  }

  private Screen.Line fieldLine(String label, String value) {
    return new Screen.LineBuilder(width)
        .put("  ")
        .putCell(label, LABEL_WIDTH, Align.LEFT, Style.BOLD)
        .put(value == null ? "-" : value)
        .build();
  }

  /**
   * Renders a node's statistics and its tasks. If both do not fit, the statistics take precedence
   * while the first task is selected.
   *
   * @param items the node's tasks, already filtered and sorted
   */
  List<Screen.Line> renderNode(String name, List<JsonValue> items, int selectedIndex, int height) {
    JsonValue node = cluster.node(name);
    if (node == null) {
      return List.of(fieldLine("node", name + " is no longer in the cluster"));
    }
    List<Screen.Line> lines = new ArrayList<>();
    String state =
        node.text(NodeKey.STATE, "-") + ", " + (node.has(NodeKey.MODE) ? NodeText.mode(node) : "-");
    String unreachableSince = node.text(NodeKey.AWAY);
    lines.add(
        fieldLine(
            "state",
            state
                + (unreachableSince == null
                    ? ""
                    : ", " + NodeText.absence(node) + " for " + formatAge(unreachableSince))));
    lines.add(
        fieldLine("address", node.text(NodeKey.ADDRESS, "-") + "  " + node.text(NodeKey.HTTP, "")));
    lines.add(
        fieldLine(
            "cores, slots",
            node.text(NodeKey.CORES, "-") + " cores, " + node.text(NodeKey.SLOTS, "-") + " slots"));
    for (BarMetric metric : BARS) {
      Screen.LineBuilder line = new Screen.LineBuilder(width).put("  ");
      line.putCell(label(metric), LABEL_WIDTH, Align.LEFT, Style.BOLD);
      double scale = Bars.scale(metric, cluster, cluster.nodes());
      Bars.draw(line, metric, cluster, node, scale, Math.min(60, line.remainingColumns()));
      lines.add(line.build());
    }
    node.get(NodeKey.GPUS).items().forEach(gpu -> lines.add(fieldLine("GPU", NodeText.gpu(gpu))));
    JsonValue pressure = node.get(NodeKey.PRESSURE);
    lines.add(
        fieldLine(
            "pressure",
            "cpu %s %%, memory %s %%, io %s %%"
                .formatted(
                    Units.formatHundredths(pressure.number("cpu")),
                    Units.formatHundredths(pressure.number("memory")),
                    Units.formatHundredths(pressure.number("io")))));
    lines.add(
        fieldLine("last update", Units.formatDuration(cluster.ageSeconds(node, now)) + " ago"));
    if (node.has(NodeKey.CLOSED)) {
      lines.add(fieldLine("refuses guests", node.text(NodeKey.CLOSED)));
    }
    NodeText.copies(node).forEach(copy -> lines.add(fieldLine("copying", copy)));
    NodeText.problems(node).forEach(problem -> lines.add(fieldLine("note", problem)));
    if (node.has(NodeKey.LEFT_OUT)) {
      lines.add(fieldLine("excluded", node.text(NodeKey.LEFT_OUT)));
    }
    String supervision = node.text(NodeKey.SUPERVISION, "native");
    if (!supervision.equals("native")) {
      lines.add(fieldLine("supervision", supervision));
    }
    if (node.has(NodeKey.MOVES_PAY)) {
      lines.add(fieldLine("migrations", node.text(NodeKey.MOVES_PAY)));
    }
    lines.add(new Screen.Line(List.of()));
    int listHeight = Math.max(height - lines.size(), Math.min(height, LIST_HEIGHT_MIN));
    lines.addAll(new ListRenderer(now, width).renderTasks(items, selectedIndex, listHeight));
    return selectedIndex > 0
        ? lines.subList(Math.max(0, lines.size() - height), lines.size())
        : lines;
  }

  private static String label(BarMetric metric) {
    return switch (metric) {
      case ALL, LOAD, FROZEN, BOTH -> "load + frozen";
      case MEMORY -> "memory";
      case SWAP -> "swap";
      case SLOTS -> "slots in use";
      case USABLE -> "usable time";
      case SPEED -> "speed";
    };
  }

  /** Renders a task's fields and migrations, without a height limit. */
  List<Screen.Line> renderTask(String id) {
    JsonValue task = cluster.findTaskOrJob(id);
    List<Screen.Line> lines = new ArrayList<>();
    List<JsonValue> migrations = cluster.migrationsOf(id);
    if (task == null) {
      lines.add(fieldLine("process", id + " is no longer listed; run 'mosq show " + id + "'"));
    } else {
      addTaskFields(lines, task);
    }
    if (!migrations.isEmpty()) {
      lines.add(new Screen.Line(List.of()));
      lines.addAll(
          new ListRenderer(now, width).renderMigrations(migrations, -1, migrations.size() + 1));
    }
    return lines;
  }

  private void addTaskFields(List<Screen.Line> lines, JsonValue task) {
    JobText job = new JobText(task);
    String reason = task.text(JobKey.REASON);
    lines.add(fieldLine("state", job.stateSummary() + (reason == null ? "" : ": " + reason)));
    if (task.has(JobKey.FROZEN)) {
      String freezeReason = task.text(JobKey.FROZEN);
      lines.add(
          fieldLine(
              "frozen",
              freezeReason.equals("hand")
                  ? "manually"
                  : "by its host (reason: " + freezeReason + ")"));
    }
    lines.add(fieldLine("name", task.text(JobKey.NAME)));
    lines.add(fieldLine("command", job.command()));
    lines.add(
        fieldLine(
            "user", task.text(JobKey.USER, "-") + ", priority " + task.text(JobKey.PRIORITY, "-")));
    lines.add(
        fieldLine(
            "placement",
            "host %s, home %s, attempt %s"
                .formatted(
                    JobText.hosts(task, "-"),
                    task.text(JobKey.HOME, "-"),
                    task.text(JobKey.INCARNATION, "-"))));
    addResources(lines, job);
    lines.add(
        fieldLine(
            "usage",
            Units.formatDuration(task.number(JobKey.CPU_SECONDS))
                + " CPU time, memory "
                + Units.formatSize(task.number(JobKey.RSS_BYTES) / 1048576)));
    lines.add(
        fieldLine(
            job.isFinished() ? "ran for" : "running for",
            Units.formatDuration(job.runSeconds(now))));
    lines.add(fieldLine("submitted", formatAge(task.text(JobKey.SUBMITTED)) + " ago"));
    lines.add(
        fieldLine(
            "migrations",
            task.get(JobKey.MOVES).items().size()
                + " (mode: "
                + task.text(JobKey.MOVE, "-")
                + ")"));
    lines.add(fieldLine("lease", job.lease()));
  }
}
