package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.JobText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Renders the lists of tasks, pending jobs, migrations and finished jobs. */
final class Lists {
  private static final int ID_LEAST = 8;
  private static final int ID_MOST = 20;
  private static final int NODE = 10;

  private final Instant now;
  private final int width;

  Lists(Instant now, int width) {
    this.now = now;
    this.width = width;
  }

  /** A list column. A width of 0, used for the last column, takes the remaining space. */
  private record Column(String head, int width, boolean right, Function<JsonValue, String> value) {}

  /** Renders the header and as many tasks as fit. */
  List<Screen.Line> processes(List<JsonValue> items, int chosen, int room) {
    return draw(
        List.of(
            id("PROCESS", items),
            new Column("STATE", 8, false, each -> each.text("state")),
            new Column("HOST", NODE, false, each -> each.text("host")),
            new Column("CPU", 5, true, this::share),
            new Column("MEM", 6, true, each -> Units.size(each.number("rss_bytes") / 1048576)),
            new Column("TIME", 7, true, each -> Units.elapsed(each.number("cpu_seconds"))),
            new Column(
                "MOVES", 5, true, each -> Integer.toString(each.get("moves").items().size())),
            new Column("COMMAND", 0, false, Lists::progress)),
        items,
        chosen,
        room);
  }

  /** Renders pending jobs, with a STARTS column if any job has an estimated start time. */
  List<Screen.Line> jobs(List<JsonValue> items, int chosen, int room) {
    List<Column> columns = new ArrayList<>();
    columns.add(id("WAITING", items));
    columns.add(new Column("STATE", 8, false, each -> each.text("state")));
    columns.add(new Column("HOME", NODE, false, each -> each.text("home")));
    columns.add(new Column("PRI", 5, true, each -> each.text("priority")));
    columns.add(new Column("TASKS", 9, true, each -> new JobText(each).tasksEnded()));
    columns.add(new Column("SINCE", 7, true, each -> ago(each.text("submitted"))));
    if (items.stream().anyMatch(each -> each.has("starts"))) {
      columns.add(new Column("STARTS", 9, true, this::starts));
    }
    columns.add(new Column("COMMAND", 0, false, Lists::why));
    return draw(columns, items, chosen, room);
  }

  List<Screen.Line> moves(List<JsonValue> items, int chosen, int room) {
    return draw(
        List.of(
            id("MOVED", items),
            new Column("AGO", 7, true, each -> ago(each.text("at"))),
            new Column("FROM", NODE, false, each -> each.text("from")),
            new Column("TO", NODE, false, each -> each.text("to")),
            new Column("PAUSE", 8, true, Lists::pause),
            new Column("WHY", 8, false, JobText::migrationReason),
            new Column("OUTCOME", 0, false, each -> each.text("outcome"))),
        items,
        chosen,
        room);
  }

  List<Screen.Line> ended(List<JsonValue> items, int chosen, int room) {
    return draw(
        List.of(
            id("ENDED", items),
            new Column("STATE", 9, false, each -> each.text("state")),
            new Column("AGO", 7, true, each -> ago(each.text("ended"))),
            new Column("HOST", NODE, false, each -> each.text("host")),
            new Column("RAN", 7, true, each -> Units.elapsed(new JobText(each).ran(now))),
            new Column("TIME", 7, true, each -> Units.elapsed(each.number("cpu_seconds"))),
            new Column("COMMAND", 0, false, Lists::why)),
        items,
        chosen,
        room);
  }

  private String starts(JsonValue job) {
    String in = new JobText(job).startsIn(now);
    return in == null ? "-" : "in " + in;
  }

  private static Column id(String head, List<JsonValue> items) {
    int longest = ID_LEAST;
    for (JsonValue item : items) {
      longest = Math.max(longest, item.text("id", "").length());
    }
    return new Column(head, Math.min(longest, ID_MOST), false, each -> each.text("id"));
  }

  private String share(JsonValue process) {
    double share = 100 * process.number("cpu_seconds") / new JobText(process).ran(now);
    return Double.isFinite(share) && share >= 0 ? Math.round(share) + "%" : "-";
  }

  private String ago(String time) {
    return Units.elapsed(Math.max(0, Units.since(time, now)));
  }

  private static String progress(JsonValue json) {
    String progress = new JobText(json).progress();
    String what = new JobText(json).nameAndCommand();
    return progress == null ? what : progress + " " + what;
  }

  private static String why(JsonValue json) {
    String reason = json.text("reason");
    String what = new JobText(json).nameAndCommand();
    return reason == null ? what : what + " (" + reason + ")";
  }

  private static String pause(JsonValue move) {
    double pause = move.number("pause_seconds");
    return Double.isNaN(pause) ? "-" : Math.round(pause * 1000) + " ms";
  }

  private List<Screen.Line> draw(
      List<Column> columns, List<JsonValue> items, int chosen, int room) {
    List<Screen.Line> lines = new ArrayList<>();
    if (room <= 0) {
      return lines;
    }
    Screen.Writer head = new Screen.Writer(width).put("  ");
    for (Column column : columns) {
      cell(head, column, column.head, Style.BOLD);
    }
    lines.add(head.done());
    int first = ScreenLayout.first(items.size(), chosen, room - 1);
    for (int i = first; i < items.size() && i - first < room - 1; i++) {
      boolean here = i == chosen;
      Screen.Writer line = new Screen.Writer(width).put(here ? "> " : "  ", Style.BOLD);
      for (Column column : columns) {
        String value = column.value.apply(items.get(i));
        cell(line, column, value, here ? Style.BOLD : style(column.head, value));
      }
      lines.add(line.done());
    }
    return lines;
  }

  private static void cell(Screen.Writer line, Column column, String value, Style style) {
    int width = column.width == 0 ? Math.max(1, line.left() - 1) : column.width;
    line.cell(value, width, column.right, style);
  }

  private static Style style(String head, String value) {
    if (!head.equals("STATE") || value == null) {
      return Style.PLAIN;
    }
    return switch (value) {
      case "running" -> Style.GOOD;
      case "moving", "starting" -> Style.WARN;
      case "frozen" -> Style.FROZEN;
      case "failed", "lost" -> Style.BAD;
      default -> Style.PLAIN;
    };
  }
}
