package dev.mosey.sim.cluster;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * An SVG line chart over the values of one tune, with one panel per metric and one line per
 * workload. The values are evenly spaced on the x-axis.
 */
public final class CurveChart {
  private static final int LEFT_MARGIN = 70;
  private static final int TOP_MARGIN = 40;
  private static final int WIDTH = 600;
  private static final int HEIGHT = 180;
  private static final int PANEL_GAP = 50;
  private static final int LEGEND_ENTRY_WIDTH = 150;
  private static final String[] COLOURS = {
    "#1f77b4", "#d62728", "#2ca02c", "#9467bd", "#ff7f0e", "#17becf", "#8c564b", "#e377c2",
    "#7f7f7f", "#bcbd22"
  };

  private final String title;
  private final List<String> values;
  private final List<Panel> panels = new ArrayList<>();

  /**
   * The data series of one workload.
   *
   * @param name the workload name
   * @param means one non-negative estimate per tune value
   */
  public record Line(String name, List<Estimate> means) {}

  private record Panel(String metric, List<Line> lines) {}

  /** Creates an empty chart with the given x-axis values. */
  public CurveChart(String title, List<String> values) {
    this.title = title;
    this.values = List.copyOf(values);
  }

  /** Adds a panel whose y-axis starts at 0. */
  public void addPanel(String metric, List<Line> lines) {
    panels.add(new Panel(metric, List.copyOf(lines)));
  }

  /** Renders the chart as SVG. */
  public String toSvg() {
    StringBuilder svg = new StringBuilder(1 << 13);
    int height = TOP_MARGIN + panels.size() * (HEIGHT + PANEL_GAP) + 30;
    appendLine(
        svg,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" font-family=\"sans-serif\""
            + " font-size=\"11\">",
        LEFT_MARGIN + WIDTH + 20,
        height);
    appendLine(svg, "<text x=\"%d\" y=\"18\" font-size=\"14\">%s</text>", LEFT_MARGIN, title);
    for (int i = 0; i < panels.size(); i++) {
      drawPanel(svg, panels.get(i), TOP_MARGIN + i * (HEIGHT + PANEL_GAP));
    }
    List<Line> lines = panels.isEmpty() ? List.of() : panels.getFirst().lines();
    for (int i = 0; i < lines.size(); i++) {
      int x = LEFT_MARGIN + i * LEGEND_ENTRY_WIDTH;
      appendLine(
          svg,
          "<rect x=\"%d\" y=\"%d\" width=\"12\" height=\"12\" fill=\"%s\"/>",
          x,
          height - 20,
          COLOURS[i % COLOURS.length]);
      appendLine(
          svg, "<text x=\"%d\" y=\"%d\">%s</text>", x + 16, height - 10, lines.get(i).name());
    }
    return svg.append("</svg>\n").toString();
  }

  private void drawPanel(StringBuilder svg, Panel panel, int top) {
    int bottom = top + HEIGHT;
    double maxValue =
        panel.lines().stream()
            .flatMap(line -> line.means().stream())
            .mapToDouble(mean -> mean.mean() + mean.halfWidth())
            .max()
            .orElse(1);
    double scale = maxValue > 0 ? HEIGHT / maxValue : 1;
    appendLine(
        svg,
        "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" fill=\"none\" stroke=\"#ccc\"/>",
        LEFT_MARGIN,
        top,
        WIDTH,
        HEIGHT);
    appendLine(svg, "<text x=\"%d\" y=\"%d\">%s</text>", LEFT_MARGIN + 6, top + 14, panel.metric());
    appendLine(
        svg, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">0</text>", LEFT_MARGIN - 6, bottom);
    appendLine(
        svg,
        "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">%.3g</text>",
        LEFT_MARGIN - 6,
        top + 10,
        maxValue);
    for (int i = 0; i < values.size(); i++) {
      appendLine(
          svg,
          "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">%s</text>",
          xPosition(i),
          bottom + 15,
          values.get(i));
    }
    for (int i = 0; i < panel.lines().size(); i++) {
      drawCurve(svg, panel.lines().get(i), COLOURS[i % COLOURS.length], bottom, scale);
    }
  }

  private void drawCurve(StringBuilder svg, Line curve, String colour, int bottom, double scale) {
    StringBuilder points = new StringBuilder();
    for (int i = 0; i < curve.means().size(); i++) {
      Estimate mean = curve.means().get(i);
      double y = bottom - mean.mean() * scale;
      double errorBarHeight = mean.halfWidth() * scale;
      points.append(String.format(Locale.ROOT, "%.1f,%.1f ", xPosition(i), y));
      appendLine(
          svg,
          "<path d=\"M%.1f %.1fV%.1f\" stroke=\"%s\" stroke-opacity=\"0.4\"/>",
          xPosition(i),
          y - errorBarHeight,
          Math.min(bottom, y + errorBarHeight),
          colour);
    }
    appendLine(
        svg,
        "<polyline points=\"%s\" fill=\"none\" stroke=\"%s\" stroke-width=\"2\"/>",
        points.toString().strip(),
        colour);
  }

  private double xPosition(int index) {
    return LEFT_MARGIN + (index + 0.5) * WIDTH / values.size();
  }

  private static void appendLine(StringBuilder svg, String format, Object... arguments) {
    svg.append(String.format(Locale.ROOT, format, arguments)).append('\n');
  }
}
