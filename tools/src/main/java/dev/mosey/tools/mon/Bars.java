package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import java.util.List;

/** Draws the usage bars of a node. */
final class Bars {
  private static final double FULL = 0.9;
  private static final int FIGURE = 5;
  private static final int LONG_FIGURE = 12;

  private Bars() {}

  /**
   * The values of a bar, independent of its width.
   *
   * @param used the amount drawn with #
   * @param frozen the additional amount drawn with ~
   * @param scale the value of a full bar
   * @param figure the formatted value
   * @param style the style of the used part
   */
  private record Bar(double used, double frozen, double scale, String figure, Style style) {}

  /**
   * Draws a node's bar for a metric.
   *
   * @param scale the value of a full load or speed bar; see {@link #scale}
   * @param columns the total width of the bar, its brackets, its label and one trailing space
   */
  static void draw(
      Screen.Writer line,
      BarMetric display,
      ClusterSnapshot cluster,
      JsonValue node,
      double scale,
      int columns) {
    Bar bar = of(display, cluster, node, scale);
    int figure = figureWidth(display);
    int length = Math.max(1, columns - figure - 4);
    int used = cells(bar.used, bar.scale, length);
    int both = Math.max(used, cells(bar.used + bar.frozen, bar.scale, length));
    if (bar.frozen > 0 && both == used) {
      // Any frozen load gets at least one cell, so that it is visible.
      used = Math.min(used, length - 1);
      both = used + 1;
    }
    line.put("[").bar("#".repeat(used), bar.style).bar("~".repeat(both - used), Style.FROZEN);
    line.put(" ".repeat(length - both) + "] ").cell(bar.figure, figure, true, Style.PLAIN);
  }

  private static int figureWidth(BarMetric display) {
    return switch (display) {
      case BOTH, MEMORY, SWAP -> LONG_FIGURE;
      case ALL, LOAD, FROZEN, SLOTS, USABLE, SPEED -> FIGURE;
    };
  }

  private static int cells(double value, double scale, int length) {
    double share = value / scale;
    return Double.isFinite(share) ? Math.clamp(Math.round(share * length), 0, length) : 0;
  }

  private static Bar of(BarMetric display, ClusterSnapshot cluster, JsonValue node, double scale) {
    double load = node.number("load");
    double frozen = cluster.frozen(node);
    return switch (display) {
      case ALL -> new Bar(load, frozen, scale, Units.hundredths(load), ofLoad(load));
      case LOAD -> new Bar(load, 0, scale, Units.hundredths(load), ofLoad(load));
      case FROZEN -> new Bar(0, frozen, scale, Units.hundredths(frozen), Style.FROZEN);
      case BOTH -> {
        String figure = Units.hundredths(load) + (frozen > 0 ? "+" + Units.hundredths(frozen) : "");
        yield new Bar(load, frozen, scale, figure, ofLoad(load));
      }
      case MEMORY -> part(node.number("memory_total_mb"), node.number("memory_free_mb"));
      case SWAP -> part(node.number("swap_total_mb"), node.number("swap_free_mb"));
      case SLOTS -> share(node.number("running") / node.number("slots"), Style.USED);
      case USABLE -> share(1 - node.get("pressure").number("memory") / 100, Style.USED);
      case SPEED -> {
        double speed = node.number("speed");
        yield new Bar(speed, 0, scale, Units.hundredths(speed), Style.USED);
      }
    };
  }

  private static Style ofLoad(double load) {
    return load > 2 ? Style.HIGH : load > 1 ? Style.WARN : Style.USED;
  }

  private static Bar part(double total, double free) {
    if (!(total > 0)) {
      return new Bar(0, 0, 1, total == 0 ? "none" : "-", Style.MEMORY);
    }
    double used = (total - free) / total;
    String figure = Units.size(total - free) + "/" + Units.size(total);
    return new Bar(used, 0, 1, figure, used > FULL ? Style.HIGH : Style.MEMORY);
  }

  private static Bar share(double share, Style style) {
    String figure = Double.isFinite(share) ? Math.round(share * 100) + "%" : "-";
    return new Bar(share, 0, 1, figure, style);
  }

  /** Draws a compact memory bar, for rows that show several bars. */
  static void memory(Screen.Writer line, JsonValue node, int columns) {
    double total = node.number("memory_total_mb");
    double share = total > 0 ? 1 - node.number("memory_free_mb") / total : Double.NaN;
    plain(line, share(share, share > FULL ? Style.HIGH : Style.MEMORY), columns);
  }

  /** Draws a compact bar of the slots in use. */
  static void slots(Screen.Writer line, JsonValue node, int columns) {
    plain(line, share(node.number("running") / node.number("slots"), Style.USED), columns);
  }

  private static void plain(Screen.Writer line, Bar bar, int columns) {
    int length = Math.max(1, columns - FIGURE - 4);
    int used = cells(bar.used, bar.scale, length);
    line.put("[").bar("#".repeat(used), bar.style).put(" ".repeat(length - used) + "] ");
    line.cell(bar.figure, FIGURE, true, Style.PLAIN);
  }

  /** Returns the value of a full bar: the smallest round number that no node exceeds. */
  static double scale(BarMetric display, ClusterSnapshot cluster, List<JsonValue> nodes) {
    double most = 1;
    for (JsonValue node : nodes) {
      double value =
          switch (display) {
            case SPEED -> node.number("speed");
            case LOAD -> node.number("load");
            case FROZEN -> cluster.frozen(node);
            case ALL, BOTH, MEMORY, SWAP, SLOTS, USABLE -> {
              double load = node.number("load");
              yield (Double.isNaN(load) ? 0 : load) + cluster.frozen(node);
            }
          };
      most = Double.isFinite(value) ? Math.max(most, value) : most;
    }
    double scale = 1;
    for (int step = 0; scale < most; step++) {
      // 1, 2, 5, 10, 20, 50 ...
      scale *= step % 3 == 1 ? 2.5 : 2;
    }
    return scale;
  }
}
