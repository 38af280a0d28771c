package dev.mosey.sim.cluster;

import java.util.List;
import java.util.Locale;

/**
 * A heat map with one row per node and one column per sample. Darker cells mean higher load.
 *
 * @param sampleMillis the interval between samples
 * @param samples the load of each node, per sample
 */
public record LoadHeatmap(String title, long sampleMillis, List<float[]> samples) {
  private static final int NODES_MAX = 256;
  private static final int WIDTH = 900;
  private static final int LEFT_MARGIN = 60;
  private static final int TOP_MARGIN = 30;
  private static final int ROW_HEIGHT_MIN = 4;
  private static final int ROW_HEIGHT_MAX = 24;
  private static final int TOTAL_HEIGHT = 600;

  /** The loads at which the shade changes. At load 1, each core has one task. */
  private static final double[] SHADE_THRESHOLDS = {0.01, 0.5, 1.01, 1.5, 2.01, 3.01, 5.01, 10};

  private static final String[] SHADES = {
    "#f7fbff", "#deebf7", "#9ecae1", "#fee391", "#fec44f", "#fe9929", "#ec7014", "#cc4c02",
    "#662506"
  };

  /** Renders the map as SVG, merging adjacent cells of the same shade. */
  public String toSvg() {
    int nodes = samples.isEmpty() ? 0 : Math.min(NODES_MAX, samples.getFirst().length);
    int height = Math.clamp(TOTAL_HEIGHT / Math.max(1, nodes), ROW_HEIGHT_MIN, ROW_HEIGHT_MAX);
    double width = WIDTH / (double) Math.max(1, samples.size());
    int bottom = TOP_MARGIN + nodes * height;
    StringBuilder svg = new StringBuilder(1 << 16);
    appendLine(
        svg,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" font-family=\"sans-serif\""
            + " font-size=\"11\">",
        LEFT_MARGIN + WIDTH + 20,
        bottom + 60);
    appendLine(
        svg, "<text x=\"%d\" y=\"18\" font-size=\"14\">%s</text>", LEFT_MARGIN, escapeXml(title));
    for (int node = 0; node < nodes; node++) {
      int y = TOP_MARGIN + node * height;
      if (height >= 11 || node % 16 == 0) {
        appendLine(svg, "<text x=\"4\" y=\"%d\">node %d</text>", y + Math.max(9, height - 3), node);
      }
      drawRow(svg, node, y, height, width);
    }
    drawLegend(svg, bottom);
    return svg.append("</svg>\n").toString();
  }

  private void drawRow(StringBuilder svg, int node, int y, int height, double width) {
    int runStart = 0;
    for (int column = 1; column <= samples.size(); column++) {
      int shade = shade(samples.get(runStart)[node]);
      if (column == samples.size() || shade(samples.get(column)[node]) != shade) {
        appendLine(
            svg,
            "<rect x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\" fill=\"%s\"/>",
            LEFT_MARGIN + runStart * width,
            y,
            (column - runStart) * width,
            height - 1,
            SHADES[shade]);
        runStart = column;
      }
    }
  }

  private void drawLegend(StringBuilder svg, int bottom) {
    double endSeconds = samples.size() * sampleMillis / 1_000.0;
    appendLine(svg, "<text x=\"%d\" y=\"%d\">0 s</text>", LEFT_MARGIN, bottom + 14);
    appendLine(
        svg,
        "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">%.0f s</text>",
        LEFT_MARGIN + WIDTH,
        bottom + 14,
        endSeconds);
    for (int i = 0; i < SHADES.length; i++) {
      String label =
          i < SHADE_THRESHOLDS.length
              ? String.format(Locale.ROOT, "&lt; %.1f", SHADE_THRESHOLDS[i])
              : "more";
      int x = LEFT_MARGIN + i * 90;
      appendLine(
          svg,
          "<rect x=\"%d\" y=\"%d\" width=\"12\" height=\"12\" fill=\"%s\" stroke=\"#ccc\"/>",
          x,
          bottom + 30,
          SHADES[i]);
      appendLine(svg, "<text x=\"%d\" y=\"%d\">%s</text>", x + 16, bottom + 40, label);
    }
  }

  private static int shade(float load) {
    int shade = 0;
    while (shade < SHADE_THRESHOLDS.length && load >= SHADE_THRESHOLDS[shade]) {
      shade++;
    }
    return shade;
  }

  private static void appendLine(StringBuilder svg, String format, Object... values) {
    svg.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private static String escapeXml(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;");
  }
}
