package dev.mosey.sim.replay;

import dev.mosey.sim.cluster.QueueStatistics;
import dev.mosey.sim.cluster.Simulation;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;

/**
 * An SVG bar chart that compares policies. Each list of machines and load has a row, and each
 * metric a column. Every panel has its own scale, because waits differ by orders of magnitude
 * between loads.
 */
public final class ReplayChart {
  private static final int LABEL_WIDTH = 120;
  private static final int PANEL_WIDTH = 160;
  private static final int BAR_WIDTH_MAX = 100;
  private static final int LINE_HEIGHT = 16;

  private record Metric(String title, ToDoubleFunction<QueueStatistics> value) {}

  private static final List<Metric> METRICS =
      List.of(
          new Metric("mean wait (s)", QueueStatistics::meanWaitSeconds),
          new Metric("p95 wait (s)", QueueStatistics::p95WaitSeconds),
          new Metric("turnaround (s)", QueueStatistics::meanTurnaroundSeconds),
          new Metric("bounded slowdown", QueueStatistics::meanBoundedSlowdown),
          new Metric("utilization (%)", queue -> 100 * queue.utilization()));

  private final StringBuilder svg = new StringBuilder();

  private ReplayChart() {}

  /** Renders one row for each list of results, which differ only in their policy. */
  public static String toSvg(List<List<ReplayResult>> rows) {
    return new ReplayChart().draw(rows);
  }

  private String draw(List<List<ReplayResult>> rows) {
    int rowHeight = (rows.getFirst().size() + 2) * LINE_HEIGHT;
    append(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d' font-family='sans-serif'"
            + " font-size='12'>",
        LABEL_WIDTH + METRICS.size() * PANEL_WIDTH, 2 * LINE_HEIGHT + rows.size() * rowHeight);
    append("<rect width='100%%' height='100%%' fill='white'/>");
    for (int column = 0; column < METRICS.size(); column++) {
      append(
          "<text x='%d' y='%d' font-weight='bold'>%s</text>",
          LABEL_WIDTH + column * PANEL_WIDTH, LINE_HEIGHT, METRICS.get(column).title());
    }
    for (int row = 0; row < rows.size(); row++) {
      drawRow(rows.get(row), 5 * LINE_HEIGHT / 2 + row * rowHeight);
    }
    return svg.append("</svg>\n").toString();
  }

  private void drawRow(List<ReplayResult> results, int top) {
    append(
        "<text x='8' y='%d' font-weight='bold'>machines %s, load %s</text>",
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
            results.stream()
                .map(ReplayResult::queue)
                .mapToDouble(metric.value())
                .max()
                .orElseThrow();
        double value = metric.value().applyAsDouble(result.queue());
        double width = max > 0 ? BAR_WIDTH_MAX * value / max : 0;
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
