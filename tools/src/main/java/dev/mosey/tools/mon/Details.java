package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.JobText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Renders the detail page of a node or a task. */
final class Details {
  private static final int LABEL = 15;

  /** Enough for a list's header and a few rows. */
  private static final int LIST_LEAST = 4;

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

  Details(ClusterSnapshot cluster, Instant now, int width) {
    this.cluster = cluster;
    this.now = now;
    this.width = width;
  }

  private String ago(String time) {
    return Units.elapsed(Math.max(0, Units.since(time, now)));
  }

  private Screen.Line field(String label, String value) {
    return new Screen.Writer(width)
        .put("  ")
        .cell(label, LABEL, false, Style.BOLD)
        .put(value == null ? "-" : value)
        .done();
  }

  /**
   * Renders a node's statistics and its tasks. If both do not fit, the statistics take precedence
   * while the first task is selected.
   *
   * @param items the node's tasks, already filtered and sorted
   */
  List<Screen.Line> node(String name, List<JsonValue> items, int chosen, int room) {
    JsonValue node = cluster.node(name);
    if (node == null) {
      return List.of(field("node", name + " is no longer in the cluster"));
    }
    List<Screen.Line> lines = new ArrayList<>();
    String state = node.text("state", "-") + ", " + node.text("mode", "-");
    String away = node.text("away");
    lines.add(field("state", state + (away == null ? "" : ", unreachable for " + ago(away))));
    lines.add(field("address", node.text("address", "-") + "  " + node.text("http", "")));
    lines.add(
        field(
            "cores, slots",
            node.text("cores", "-") + " cores, " + node.text("slots", "-") + " slots"));
    for (BarMetric display : BARS) {
      Screen.Writer line = new Screen.Writer(width).put("  ");
      line.cell(label(display), LABEL, false, Style.BOLD);
      double scale = Bars.scale(display, cluster, cluster.nodes());
      Bars.draw(line, display, cluster, node, scale, Math.min(60, line.left()));
      lines.add(line.done());
    }
    JsonValue pressure = node.get("pressure");
    lines.add(
        field(
            "pressure",
            "cpu %s %%, memory %s %%, io %s %%"
                .formatted(
                    Units.hundredths(pressure.number("cpu")),
                    Units.hundredths(pressure.number("memory")),
                    Units.hundredths(pressure.number("io")))));
    lines.add(field("last update", Units.elapsed(cluster.age(node, now)) + " ago"));
    if (node.has("closed")) {
      lines.add(field("refuses guests", node.text("closed")));
    }
    if (node.has("left_out")) {
      lines.add(field("excluded", node.text("left_out")));
    }
    String supervision = node.text("supervision", "native");
    if (!supervision.equals("native")) {
      lines.add(field("supervision", supervision));
    }
    if (node.has("moves_pay")) {
      lines.add(field("migrations", node.text("moves_pay")));
    }
    lines.add(new Screen.Line(List.of()));
    int rest = Math.max(room - lines.size(), Math.min(room, LIST_LEAST));
    lines.addAll(new Lists(now, width).processes(items, chosen, rest));
    return chosen > 0 ? lines.subList(Math.max(0, lines.size() - room), lines.size()) : lines;
  }

  private static String label(BarMetric display) {
    return switch (display) {
      case ALL, LOAD, FROZEN, BOTH -> "load + frozen";
      case MEMORY -> "memory";
      case SWAP -> "swap";
      case SLOTS -> "slots in use";
      case USABLE -> "usable time";
      case SPEED -> "speed";
    };
  }

  /** Renders a task's fields and migrations, without a height limit. */
  List<Screen.Line> process(String id) {
    JsonValue process = cluster.process(id);
    List<Screen.Line> lines = new ArrayList<>();
    List<JsonValue> moves = cluster.movesOf(id);
    if (process == null) {
      lines.add(field("process", id + " is no longer listed; run 'mosq show " + id + "'"));
    } else {
      fields(lines, process);
    }
    if (!moves.isEmpty()) {
      lines.add(new Screen.Line(List.of()));
      lines.addAll(new Lists(now, width).moves(moves, -1, moves.size() + 1));
    }
    return lines;
  }

  private void fields(List<Screen.Line> lines, JsonValue process) {
    JobText job = new JobText(process);
    String reason = process.text("reason");
    lines.add(field("state", job.states() + (reason == null ? "" : ": " + reason)));
    if (process.has("frozen")) {
      String by = process.text("frozen");
      lines.add(
          field("frozen", by.equals("hand") ? "manually" : "by its host (reason: " + by + ")"));
    }
    lines.add(field("name", process.text("name")));
    lines.add(field("command", job.command()));
    lines.add(
        field("user", process.text("user", "-") + ", priority " + process.text("priority", "-")));
    lines.add(
        field(
            "placement",
            "host %s, home %s, attempt %s"
                .formatted(
                    process.text("host", "-"),
                    process.text("home", "-"),
                    process.text("incarnation", "-"))));
    lines.add(
        field(
            "requested",
            process.get("resources").text("cores", "-") + " cores, memory " + job.memory()));
    lines.add(
        field(
            "usage",
            Units.elapsed(process.number("cpu_seconds"))
                + " CPU time, memory "
                + Units.size(process.number("rss_bytes") / 1048576)));
    lines.add(field(job.ended() ? "ran for" : "running for", Units.elapsed(job.ran(now))));
    lines.add(field("submitted", ago(process.text("submitted")) + " ago"));
    lines.add(
        field(
            "migrations",
            process.get("moves").items().size() + " (mode: " + process.text("move", "-") + ")"));
    lines.add(field("lease", job.lease()));
  }
}
