package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.output.Units;
import java.util.List;

/** Draws the usage bars of a node. */
final class Bars {
  private static final double HIGH_MEMORY_FRACTION = 0.9;
  private static final int LABEL_WIDTH = 5;
  private static final int LONG_LABEL_WIDTH = 12;

  private Bars() {}

  /**
   * The values of a bar, independent of its width.
   *
   * @param used the amount drawn with #
   * @param frozen the additional amount drawn with ~
   * @param scale the value of a full bar
   * @param label the formatted value
   * @param style the style of the used part
   */
  private record Bar(double used, double frozen, double scale, String label, Style style) {}

  /**
   * Draws a node's bar for a metric.
   *
   * @param scale the value of a full load or speed bar; see {@link #scale}
   * @param columns the total width of the bar, its brackets, its label and one trailing space
   */
  static void draw(
      Screen.LineBuilder line,
      BarMetric metric,
      ClusterSnapshot cluster,
      JsonValue node,
      double scale,
      int columns) {
    Bar bar = createBar(metric, cluster, node, scale);
    int labelWidth = labelWidth(metric);
    int length = Math.max(1, columns - labelWidth - 4);
    int usedCells = cells(bar.used, bar.scale, length);
    int totalCells = Math.max(usedCells, cells(bar.used + bar.frozen, bar.scale, length));
    if (bar.frozen > 0 && totalCells == usedCells) {
      // Any frozen load gets at least one cell, so that it is visible.
      usedCells = Math.min(usedCells, length - 1);
      totalCells = usedCells + 1;
    }
    line.put("[")
        .putBar("#".repeat(usedCells), bar.style)
        .putBar("~".repeat(totalCells - usedCells), Style.FROZEN);
    line.put(" ".repeat(length - totalCells) + "] ")
        .putCell(bar.label, labelWidth, Align.RIGHT, Style.PLAIN);
  }

  private static int labelWidth(BarMetric metric) {
    return switch (metric) {
      case BOTH, MEMORY, SWAP -> LONG_LABEL_WIDTH;
      case ALL, LOAD, FROZEN, SLOTS, USABLE, SPEED -> LABEL_WIDTH;
    };
  }

  private static int cells(double value, double scale, int length) {
    double fraction = value / scale;
    return Double.isFinite(fraction) ? Math.clamp(Math.round(fraction * length), 0, length) : 0;
  }

  private static Bar createBar(
      BarMetric metric, ClusterSnapshot cluster, JsonValue node, double scale) {
    double load = node.number(NodeKey.LOAD);
    double frozen = cluster.frozenLoad(node);
    return switch (metric) {
      case ALL -> new Bar(load, frozen, scale, Units.formatHundredths(load), loadStyle(load));
      case LOAD -> new Bar(load, 0, scale, Units.formatHundredths(load), loadStyle(load));
      case FROZEN -> new Bar(0, frozen, scale, Units.formatHundredths(frozen), Style.FROZEN);
      case BOTH -> {
        String label =
            Units.formatHundredths(load) + (frozen > 0 ? "+" + Units.formatHundredths(frozen) : "");
        yield new Bar(load, frozen, scale, label, loadStyle(load));
      }
      case MEMORY ->
          memoryBar(node.number(NodeKey.MEMORY_TOTAL_MB), node.number(NodeKey.MEMORY_FREE_MB));
      case SWAP -> memoryBar(node.number(NodeKey.SWAP_TOTAL_MB), node.number(NodeKey.SWAP_FREE_MB));
      case SLOTS -> percentBar(NodeText.usedSlots(node) / node.number(NodeKey.SLOTS), Style.USED);
      case USABLE -> percentBar(1 - node.get(NodeKey.PRESSURE).number("memory") / 100, Style.USED);
      case SPEED -> {
        double speed = node.number(NodeKey.SPEED);
        yield new Bar(speed, 0, scale, Units.formatHundredths(speed), Style.USED);
      }
    };
  }

  private static Style loadStyle(double load) {
    return load > 2 ? Style.HIGH : load > 1 ? Style.WARN : Style.USED;
  }

  private static Bar memoryBar(double total, double free) {
    if (!(total > 0)) {
      return new Bar(0, 0, 1, total == 0 ? "none" : "-", Style.MEMORY);
    }
    double used = (total - free) / total;
    String label = Units.formatSize(total - free) + "/" + Units.formatSize(total);
    return new Bar(used, 0, 1, label, used > HIGH_MEMORY_FRACTION ? Style.HIGH : Style.MEMORY);
  }

  private static Bar percentBar(double fraction, Style style) {
    String label = Double.isFinite(fraction) ? Math.round(fraction * 100) + "%" : "-";
    return new Bar(fraction, 0, 1, label, style);
  }

  /** Draws a compact memory bar, for rows that show several bars. */
  static void drawMemory(Screen.LineBuilder line, JsonValue node, int columns) {
    double total = node.number(NodeKey.MEMORY_TOTAL_MB);
    double fraction = total > 0 ? 1 - node.number(NodeKey.MEMORY_FREE_MB) / total : Double.NaN;
    drawCompact(
        line,
        percentBar(fraction, fraction > HIGH_MEMORY_FRACTION ? Style.HIGH : Style.MEMORY),
        columns);
  }

  /** Draws a compact bar of the slots in use. */
  static void drawSlots(Screen.LineBuilder line, JsonValue node, int columns) {
    drawCompact(
        line,
        percentBar(NodeText.usedSlots(node) / node.number(NodeKey.SLOTS), Style.USED),
        columns);
  }

  private static void drawCompact(Screen.LineBuilder line, Bar bar, int columns) {
    int length = Math.max(1, columns - LABEL_WIDTH - 4);
    int usedCells = cells(bar.used, bar.scale, length);
    line.put("[")
        .putBar("#".repeat(usedCells), bar.style)
        .put(" ".repeat(length - usedCells) + "] ");
    line.putCell(bar.label, LABEL_WIDTH, Align.RIGHT, Style.PLAIN);
  }

  /** Returns the value of a full bar: the smallest round number that no node exceeds. */
  static double scale(BarMetric metric, ClusterSnapshot cluster, List<JsonValue> nodes) {
    double max = 1;
    for (JsonValue node : nodes) {
      double value =
          switch (metric) {
            case SPEED -> node.number(NodeKey.SPEED);
            case LOAD -> node.number(NodeKey.LOAD);
            case FROZEN -> cluster.frozenLoad(node);
            case ALL, BOTH, MEMORY, SWAP, SLOTS, USABLE -> {
              double load = node.number(NodeKey.LOAD);
              yield (Double.isNaN(load) ? 0 : load) + cluster.frozenLoad(node);
            }
          };
      max = Double.isFinite(value) ? Math.max(max, value) : max;
    }
    double scale = 1;
    for (int step = 0; scale < max; step++) {
      // 1, 2, 5, 10, 20, 50 ...
      scale *= step % 3 == 1 ? 2.5 : 2;
    }
    return scale;
  }
}
