package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Renders one panel of the node list, with its bars. */
final class NodeRows {
  private static final int NAME_MOST = 16;
  private static final int STATE = 8;

  /** The width of the SPEED, RUN, WAIT and AGE columns, including separators. */
  private static final int FIGURES = 6 + 8 + 6 + 6;

  private static final int ROOMY = 110;

  private final ClusterSnapshot cluster;
  private final BarMetric display;
  private final Instant now;
  private final int width;
  private final int names;
  private final double scale;

  NodeRows(ClusterSnapshot cluster, BarMetric display, Instant now, int width) {
    this.cluster = cluster;
    this.display = display;
    this.now = now;
    this.width = width;
    int longest = 4;
    for (JsonValue node : cluster.nodes()) {
      longest = Math.max(longest, node.text("name", "").length());
    }
    this.names = Math.min(longest, NAME_MOST);
    this.scale = Bars.scale(display, cluster, cluster.nodes());
  }

  /** Describes the metric and the scale of the bars. */
  String legend() {
    return switch (display) {
      case ALL -> "load (~ = frozen) from 0 to " + Units.tenths(scale) + ", memory, slots";
      case LOAD, FROZEN, BOTH, SPEED -> display.title() + " from 0 to " + Units.tenths(scale);
      case MEMORY, SWAP, SLOTS, USABLE -> display.title();
    };
  }

  private int forBars() {
    return width - 2 - names - 1 - STATE - 1 - FIGURES;
  }

  /** Returns the width of each bar. Only the combined view has more than one. */
  private List<Integer> bars() {
    int room = Math.max(8, forBars());
    if (display != BarMetric.ALL) {
      return List.of(room);
    }
    return width >= ROOMY
        ? List.of(room - 2 * (room / 3), room / 3, room / 3)
        : List.of(room - room / 2, room / 2);
  }

  Screen.Line head() {
    Screen.Writer line = new Screen.Writer(width).put("  ");
    line.cell("NODE", names, false, Style.BOLD).cell("STATE", STATE, false, Style.BOLD);
    List<Integer> bars = bars();
    List<String> heads =
        display == BarMetric.ALL
            ? List.of("LOAD", "MEMORY", "SLOTS")
            : List.of(display.name().equals("BOTH") ? "LOAD" : display.name());
    for (int i = 0; i < bars.size(); i++) {
      line.cell(heads.get(i), bars.get(i) - 1, false, Style.BOLD);
    }
    line.cell("SPEED", 5, true, Style.BOLD).cell("RUN", 7, true, Style.BOLD);
    return line.cell("WAIT", 5, true, Style.BOLD).cell("AGE", 5, true, Style.BOLD).done();
  }

  /**
   * Renders as many rows as fit, including the selected one.
   *
   * @param chosen the index of the selected row, or negative for none
   */
  List<Screen.Line> rows(List<JsonValue> shown, int chosen, int room) {
    List<Screen.Line> lines = new ArrayList<>();
    int first = ScreenLayout.first(shown.size(), chosen, room);
    for (int i = first; i < Math.min(shown.size(), first + room); i++) {
      lines.add(row(shown.get(i), i == chosen));
    }
    return lines;
  }

  private Screen.Line row(JsonValue node, boolean chosen) {
    Screen.Writer line = new Screen.Writer(width).put(chosen ? "> " : "  ", Style.BOLD);
    boolean up = "up".equals(node.text("state"));
    line.cell(node.text("name"), names, false, chosen ? Style.BOLD : Style.PLAIN);
    String mode = node.text("mode", "up");
    String state = !up ? node.text("state") : mode.equals("open") ? "up" : mode;
    line.cell(state, STATE, false, !up ? Style.BAD : state.equals("up") ? Style.GOOD : Style.WARN);
    if (!up) {
      String since = node.text("away");
      String ago = since == null ? "" : " for " + Units.elapsed(Units.since(since, now));
      return line.put("unreachable" + ago, Style.BAD).done();
    }
    List<Integer> bars = bars();
    Bars.draw(line, display, cluster, node, scale, bars.getFirst());
    if (bars.size() > 1) {
      Bars.memory(line, node, bars.get(1));
    }
    if (bars.size() > 2) {
      Bars.slots(line, node, bars.get(2));
    }
    line.cell(Units.hundredths(node.number("speed")), 5, true, Style.PLAIN);
    String running = node.has("running") ? node.text("running") + "/" + node.text("slots") : null;
    line.cell(running, 7, true, Style.PLAIN).cell(node.text("waiting"), 5, true, Style.PLAIN);
    double age = cluster.age(node, now);
    return line.cell(Units.elapsed(age), 5, true, age > 10 ? Style.WARN : Style.PLAIN).done();
  }
}
