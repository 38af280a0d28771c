package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Renders the lists of tasks, pending jobs, migrations and finished jobs. */
final class ListRenderer {
  private static final int ID_WIDTH_MIN = 8;
  private static final int NODE_WIDTH_MIN = 5;
  private static final int NAME_WIDTH_MAX = 40;

  /** The first three columns and the last are never dropped. */
  private static final int COLUMNS_MIN = 4;

  private final Instant now;
  private final int width;

  ListRenderer(Instant now, int width) {
    this.now = now;
    this.width = width;
  }

  /** A list column. A width of 0, used for the last column, takes the remaining space. */
  private record Column(String header, int width, Align align, Function<JsonValue, String> value) {}

  /** Renders the header and as many tasks as fit. */
  List<Screen.Line> renderTasks(List<JsonValue> items, int selectedIndex, int height) {
    return draw(
        List.of(
            idColumn("PROCESS", items),
            new Column("STATE", 8, Align.LEFT, row -> row.text("state")),
            fittedColumn("HOST", "host", NODE_WIDTH_MIN, items),
            new Column("CPU", 5, Align.RIGHT, this::formatCpuPercent),
            new Column(
                "MEM", 6, Align.RIGHT, row -> Units.formatSize(row.number("rss_bytes") / 1048576)),
            new Column(
                "TIME", 7, Align.RIGHT, row -> Units.formatDuration(row.number("cpu_seconds"))),
            new Column(
                "MOVES", 5, Align.RIGHT, row -> Integer.toString(row.get("moves").items().size())),
            new Column("COMMAND", 0, Align.LEFT, ListRenderer::commandWithProgress)),
        items,
        selectedIndex,
        height);
  }

  /** Renders pending jobs, with a STARTS column if any job has an estimated start time. */
  List<Screen.Line> renderPendingJobs(List<JsonValue> items, int selectedIndex, int height) {
    List<Column> columns = new ArrayList<>();
    columns.add(idColumn("WAITING", items));
    columns.add(new Column("STATE", 8, Align.LEFT, row -> row.text("state")));
    columns.add(fittedColumn("HOME", "home", NODE_WIDTH_MIN, items));
    columns.add(new Column("PRI", 5, Align.RIGHT, row -> row.text("priority")));
    columns.add(new Column("TASKS", 9, Align.RIGHT, row -> new JobText(row).taskProgress()));
    if (items.stream().anyMatch(row -> new JobText(row).failedTaskCount() > 0)) {
      columns.add(
          new Column(
              "FAILED", 6, Align.RIGHT, row -> Long.toString(new JobText(row).failedTaskCount())));
    }
    columns.add(new Column("SINCE", 7, Align.RIGHT, row -> formatAge(row.text("submitted"))));
    if (items.stream().anyMatch(row -> row.has("starts"))) {
      columns.add(new Column("STARTS", 9, Align.RIGHT, this::formatStartEstimate));
    }
    columns.add(new Column("COMMAND", 0, Align.LEFT, ListRenderer::commandWithReason));
    return draw(columns, items, selectedIndex, height);
  }

  List<Screen.Line> renderMigrations(List<JsonValue> items, int selectedIndex, int height) {
    return draw(
        List.of(
            idColumn("MOVED", items),
            new Column("AGO", 7, Align.RIGHT, row -> formatAge(row.text("at"))),
            fittedColumn("FROM", "from", NODE_WIDTH_MIN, items),
            fittedColumn("TO", "to", NODE_WIDTH_MIN, items),
            new Column("PAUSE", 8, Align.RIGHT, ListRenderer::formatDowntime),
            new Column("WHY", 8, Align.LEFT, JobText::migrationReason),
            new Column("OUTCOME", 0, Align.LEFT, row -> row.text("outcome"))),
        items,
        selectedIndex,
        height);
  }

  List<Screen.Line> renderFinishedJobs(List<JsonValue> items, int selectedIndex, int height) {
    return draw(
        List.of(
            idColumn("ENDED", items),
            new Column("STATE", 9, Align.LEFT, row -> row.text("state")),
            new Column("AGO", 7, Align.RIGHT, row -> formatAge(row.text("ended"))),
            fittedColumn("HOST", "host", NODE_WIDTH_MIN, items),
            new Column(
                "RAN",
                7,
                Align.RIGHT,
                row -> Units.formatDuration(new JobText(row).runSeconds(now))),
            new Column(
                "TIME", 7, Align.RIGHT, row -> Units.formatDuration(row.number("cpu_seconds"))),
            new Column("COMMAND", 0, Align.LEFT, ListRenderer::commandWithReason)),
        items,
        selectedIndex,
        height);
  }

  private String formatStartEstimate(JsonValue job) {
    String delay = new JobText(job).startsIn(now);
    return delay == null ? "-" : "in " + delay;
  }

  private Column idColumn(String header, List<JsonValue> items) {
    return fittedColumn(header, "id", ID_WIDTH_MIN, items);
  }

  private Column fittedColumn(String header, String field, int minWidth, List<JsonValue> items) {
    int columnWidth = Math.max(minWidth, Math.min(longest(field, items), width / 3));
    return new Column(header, columnWidth, Align.LEFT, row -> row.text(field));
  }

  private static int longest(String field, List<JsonValue> items) {
    return items.stream().mapToInt(item -> item.text(field, "").length()).max().orElse(0);
  }

  /** Drops statistics from the right until the job names fit into the last column. */
  private List<Column> fitToWidth(List<Column> allColumns, List<JsonValue> items) {
    List<Column> columns = new ArrayList<>(allColumns);
    int nameWidth =
        Math.clamp(longest("name", items) + 1L, columns.getLast().header.length(), NAME_WIDTH_MAX);
    while (columns.size() > COLUMNS_MIN
        && 2 + columns.stream().mapToInt(column -> column.width + 1).sum() + nameWidth > width) {
      columns.remove(columns.size() - 2);
    }
    return columns;
  }

  private String formatCpuPercent(JsonValue task) {
    double percent = 100 * task.number(JobKey.CPU_SECONDS) / new JobText(task).runSeconds(now);
    return Double.isFinite(percent) && percent >= 0 ? Math.round(percent) + "%" : "-";
  }

  private String formatAge(String time) {
    return Units.formatDuration(Math.max(0, Units.secondsSince(time, now)));
  }

  private static String commandWithProgress(JsonValue json) {
    String migration = new JobText(json).migrationProgress();
    // The column is narrow, and the details name the target.
    String progress =
        migration == null
            ? new JobText(json).progress()
            : "(" + migration.substring(migration.indexOf(':') + 1).strip() + ")";
    String command = new JobText(json).nameAndCommand();
    if (progress != null && json.has(JobKey.NAME)) {
      return json.text(JobKey.NAME) + ": " + progress + " " + new JobText(json).command();
    }
    return progress == null ? command : progress + " " + command;
  }

  private static String commandWithReason(JsonValue json) {
    String reason = json.text(JobKey.REASON);
    String command = new JobText(json).nameAndCommand();
    return reason == null ? command : command + " (" + reason + ")";
  }

  private static String formatDowntime(JsonValue migration) {
    double pauseSeconds = migration.number("pause_seconds");
    return Double.isNaN(pauseSeconds) ? "-" : Math.round(pauseSeconds * 1000) + " ms";
  }

  private List<Screen.Line> draw(
      List<Column> allColumns, List<JsonValue> items, int selectedIndex, int height) {
    List<Column> columns = fitToWidth(allColumns, items);
    List<Screen.Line> lines = new ArrayList<>();
    if (height <= 0) {
      return lines;
    }
    Screen.LineBuilder header = new Screen.LineBuilder(width).put("  ");
    for (Column column : columns) {
      writeCell(header, column, column.header, Style.BOLD);
    }
    lines.add(header.build());
    int firstVisible = ScreenLayout.firstVisibleRow(items.size(), selectedIndex, height - 1);
    for (int i = firstVisible; i < items.size() && i - firstVisible < height - 1; i++) {
      boolean isSelected = i == selectedIndex;
      Screen.LineBuilder line =
          new Screen.LineBuilder(width).put(isSelected ? "> " : "  ", Style.BOLD);
      for (Column column : columns) {
        String value = column.value.apply(items.get(i));
        writeCell(line, column, value, isSelected ? Style.BOLD : style(column.header, value));
      }
      lines.add(line.build());
    }
    return lines;
  }

  private static void writeCell(Screen.LineBuilder line, Column column, String value, Style style) {
    int width = column.width == 0 ? Math.max(1, line.remainingColumns() - 1) : column.width;
    line.putCell(value, width, column.align, style);
  }

  private static Style style(String header, String value) {
    if (!header.equals("STATE") || value == null) {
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
