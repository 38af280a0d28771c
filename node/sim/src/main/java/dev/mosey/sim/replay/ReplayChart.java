package dev.mosey.sim.replay;

import dev.mosey.sim.cluster.QueueStatistics;
import dev.mosey.sim.cluster.Simulation;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;

/**
 * An SVG bar chart with a row for each cluster and load, and a column and scale for each metric.
 */
public final class ReplayChart {
  private static final int LABEL_WIDTH = 120;
  private static final int PANEL_WIDTH = 180;
  private static final int BAR_WIDTH_MAX = 120;
  private static final int LINE_HEIGHT = 16;

  private record Metric(String title, double scaleMin, ToDoubleFunction<QueueStatistics> value) {}

  private static final List<Metric> METRICS =
      List.of(
          new Metric("mean wait (s)", 1, QueueStatistics::meanWaitSeconds),
          new Metric("p95 wait (s)", 1, QueueStatistics::p95WaitSeconds),
          new Metric("mean turnaround (s)", 1, QueueStatistics::meanTurnaroundSeconds),
          new Metric("mean bounded slowdown", 1, QueueStatistics::meanBoundedSlowdown),
          new Metric("utilization (%)", 100, queue -> 100 * queue.utilization()));

  private final StringBuilder svg = new StringBuilder();

  private final List<List<ReplayResult>> rows;

  private ReplayChart(List<List<ReplayResult>> rows) {
    this.rows = rows;
  }

  /** Renders one row for each list of results, which differ only in their policy. */
  public static String toSvg(List<List<ReplayResult>> rows) {
    return new ReplayChart(rows).draw();
  }

  private String draw() {
    int rowHeight = (rows.getFirst().size() + 2) * LINE_HEIGHT;
    append(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d' font-family='sans-serif'"
            + " font-size='12'>",
        LABEL_WIDTH + METRICS.size() * PANEL_WIDTH, 4 * LINE_HEIGHT + rows.size() * rowHeight);
    append("<rect width='100%%' height='100%%' fill='white'/>");
    String logName = rows.getFirst().getFirst().statistics().workload();
    append(
        "<text x='8' y='%d' font-size='14'>%s: Mosey (blue) and central queues (gray)."
            + " Lower is better, except for utilization.</text>",
        LINE_HEIGHT, logName.replace("&", "&amp;").replace("<", "&lt;"));
    for (int column = 0; column < METRICS.size(); column++) {
      append(
          "<text x='%d' y='%d' font-weight='bold'>%s</text>",
          LABEL_WIDTH + column * PANEL_WIDTH, 3 * LINE_HEIGHT, METRICS.get(column).title());
    }
    for (int row = 0; row < rows.size(); row++) {
      drawRow(rows.get(row), 9 * LINE_HEIGHT / 2 + row * rowHeight);
    }
    return svg.append("</svg>\n").toString();
  }

  private void drawRow(List<ReplayResult> results, int top) {
    append(
        "<text x='8' y='%d' font-weight='bold'>machines %s, arrival rate x%s</text>",
        top, results.getFirst().machines(), results.getFirst().load());
    int y = top;
    for (ReplayResult result : results) {
      y += LINE_HEIGHT;
      String policy = result.statistics().policy();
      String colour = Simulation.CENTRAL_POLICIES.contains(policy) ? "#999" : "#1f77b4";
      append("<text x='8' y='%d'>%s</text>", y, policy);
      int x = LABEL_WIDTH;
      for (Metric metric : METRICS) {
        double max =
            rows.stream()
                .flatMap(List::stream)
                .map(ReplayResult::queue)
                .mapToDouble(metric.value())
                .max()
                .orElseThrow();
        double value = metric.value().applyAsDouble(result.queue());
        double width = BAR_WIDTH_MAX * value / Math.max(metric.scaleMin(), max);
        append(
            "<rect x='%d' y='%d' width='%.1f' height='12' fill='%s'/>", x, y - 10, width, colour);
        append(
            "<text x='%.1f' y='%d'>" + (value < 100 ? "%.3g" : "%,.0f") + "</text>",
            x + width + 4,
            y,
            value);
        x += PANEL_WIDTH;
      }
    }
  }

  private void append(String format, Object... arguments) {
    svg.append(String.format(Locale.ROOT, format, arguments)).append('\n');
  }
}
