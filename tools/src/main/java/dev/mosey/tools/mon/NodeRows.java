package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Renders one panel of the node list, with its bars. */
final class NodeRows {

  private static final int STATE_WIDTH = 8;

  /** The width of the SPEED, RUN, WAIT and AGE columns, including separators. */
  private static final int STATS_WIDTH = 6 + 8 + 6 + 6;

  private static final int THREE_BARS_WIDTH_MIN = 110;

  private final ClusterSnapshot cluster;
  private final BarMetric metric;
  private final Instant now;
  private final int width;
  private final int nameWidth;
  private final double scale;

  NodeRows(ClusterSnapshot cluster, BarMetric metric, Instant now, int width) {
    this.cluster = cluster;
    this.metric = metric;
    this.now = now;
    this.width = width;
    int maxLength = 4;
    for (JsonValue node : cluster.nodes()) {
      maxLength = Math.max(maxLength, node.text(NodeKey.NAME, "").length());
    }
    this.nameWidth = Math.min(maxLength, Math.max(4, width / 3));
    this.scale = Bars.scale(metric, cluster, cluster.nodes());
  }

  /** Describes the metric and the scale of the bars. */
  String legend() {
    return switch (metric) {
      case ALL -> "load (~ = frozen) from 0 to " + Units.formatTenths(scale) + ", memory, slots";
      case LOAD, FROZEN, BOTH, SPEED -> metric.title() + " from 0 to " + Units.formatTenths(scale);
      case MEMORY, SWAP, SLOTS, USABLE -> metric.title();
    };
  }

  private int totalBarWidth() {
    return width - 2 - nameWidth - 1 - STATE_WIDTH - 1 - STATS_WIDTH;
  }

  /** Returns the width of each bar. Only the combined view has more than one. */
  private List<Integer> barWidths() {
    int availableWidth = Math.max(8, totalBarWidth());
    if (metric != BarMetric.ALL) {
      return List.of(availableWidth);
    }
    return width >= THREE_BARS_WIDTH_MIN
        ? List.of(availableWidth - 2 * (availableWidth / 3), availableWidth / 3, availableWidth / 3)
        : List.of(availableWidth - availableWidth / 2, availableWidth / 2);
  }

  Screen.Line renderHeader() {
    Screen.LineBuilder line = new Screen.LineBuilder(width).put("  ");
    line.putCell("NODE", nameWidth, Align.LEFT, Style.BOLD)
        .putCell("STATE", STATE_WIDTH, Align.LEFT, Style.BOLD);
    List<Integer> barWidths = barWidths();
    List<String> headers =
        metric == BarMetric.ALL
            ? List.of("LOAD", "MEMORY", "SLOTS")
            : List.of(metric.name().equals("BOTH") ? "LOAD" : metric.name());
    for (int i = 0; i < barWidths.size(); i++) {
      line.putCell(headers.get(i), barWidths.get(i) - 1, Align.LEFT, Style.BOLD);
    }
    line.putCell("SPEED", 5, Align.RIGHT, Style.BOLD).putCell("RUN", 7, Align.RIGHT, Style.BOLD);
    return line.putCell("WAIT", 5, Align.RIGHT, Style.BOLD)
        .putCell("AGE", 5, Align.RIGHT, Style.BOLD)
        .build();
  }

  /**
   * Renders as many rows as fit, including the selected one.
   *
   * @param selectedIndex the index of the selected row, or negative for none
   */
  List<Screen.Line> renderRows(List<JsonValue> nodes, int selectedIndex, int height) {
    List<Screen.Line> lines = new ArrayList<>();
    int firstVisible = ScreenLayout.firstVisibleRow(nodes.size(), selectedIndex, height);
    for (int i = firstVisible; i < Math.min(nodes.size(), firstVisible + height); i++) {
      lines.add(renderRow(nodes.get(i), i == selectedIndex));
    }
    return lines;
  }

  private Screen.Line renderRow(JsonValue node, boolean isSelected) {
    Screen.LineBuilder line =
        new Screen.LineBuilder(width).put(isSelected ? "> " : "  ", Style.BOLD);
    boolean isUp = "up".equals(node.text(NodeKey.STATE));
    line.putCell(
        node.text(NodeKey.NAME), nameWidth, Align.LEFT, isSelected ? Style.BOLD : Style.PLAIN);
    String mode = node.has(NodeKey.MODE) ? NodeText.mode(node) : "up";
    String state = !isUp ? node.text(NodeKey.STATE) : mode.equals("open") ? openState(node) : mode;
    line.putCell(
        state,
        STATE_WIDTH,
        Align.LEFT,
        !isUp ? Style.BAD : state.equals("up") ? Style.GOOD : Style.WARN);
    if (!isUp) {
      String unreachableSince = node.text(NodeKey.AWAY);
      String durationText =
          unreachableSince == null
              ? ""
              : " for " + Units.formatDuration(Units.secondsSince(unreachableSince, now));
      return line.put(NodeText.absence(node) + durationText, Style.BAD).build();
    }
    List<Integer> barWidths = barWidths();
    Bars.draw(line, metric, cluster, node, scale, barWidths.getFirst());
    if (barWidths.size() > 1) {
      Bars.drawMemory(line, node, barWidths.get(1));
    }
    if (barWidths.size() > 2) {
      Bars.drawSlots(line, node, barWidths.get(2));
    }
    line.putCell(Units.formatHundredths(node.number(NodeKey.SPEED)), 5, Align.RIGHT, Style.PLAIN);
    line.putCell(NodeText.slots(node), 7, Align.RIGHT, Style.PLAIN)
        .putCell(node.text(NodeKey.WAITING), 5, Align.RIGHT, Style.PLAIN);
    double ageSeconds = cluster.ageSeconds(node, now);
    return line.putCell(
            Units.formatDuration(ageSeconds),
            5,
            Align.RIGHT,
            ageSeconds > 10 ? Style.WARN : Style.PLAIN)
        .build();
  }

  private static String openState(JsonValue node) {
    return node.get(NodeKey.COPYING).members().values().stream()
        .map(percent -> "copy " + percent.asText() + "%")
        .findFirst()
        .orElse("up");
  }
}
