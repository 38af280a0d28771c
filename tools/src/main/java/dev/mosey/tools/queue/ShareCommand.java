package dev.mosey.tools.queue;

import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Implements {@code mosq share}, which shows each user's fair-share usage and limits. */
final class ShareCommand {
  private static final double MB_PER_GB = 1024;

  private ShareCommand() {}

  static int run(CommandContext context) {
    JsonValue page = context.client().execute(Request.get("/shares")).json();
    List<JsonValue> items = page.get("items").items();
    switch (context.format()) {
      case JSON -> context.printJson(page);
      case QUIET -> items.forEach(item -> context.out().println(item.text("user")));
      case TABLE, WIDE -> context.printTable(table(items, context.format() == OutputFormat.WIDE));
    }
    if (context.format() != OutputFormat.JSON) {
      context.printNotes(page);
    }
    return 0;
  }

  private static Table table(List<JsonValue> items, boolean wide) {
    Table table = new Table().column("USER").numericColumn("SHARE").numericColumn("USED");
    table.numericColumn("RUNNING").numericColumn("WAITING");
    if (wide) {
      table.numericColumn("CORE-SECONDS");
    }
    boolean showLimits = items.stream().anyMatch(item -> item.has("limits"));
    if (showLimits) {
      table.column("LIMITS");
    }
    for (JsonValue item : items) {
      double usedSeconds = item.number("used_seconds");
      List<String> cells = new ArrayList<>();
      cells.add(item.text("user"));
      cells.add(String.format(Locale.ROOT, "%.0f%%", 100 * item.number("share")));
      cells.add(Units.formatDuration(usedSeconds));
      cells.add(formatAmount(item.number("running")));
      cells.add(item.text("waiting"));
      if (wide) {
        cells.add(String.format(Locale.ROOT, "%.1f", usedSeconds));
      }
      if (showLimits) {
        cells.add(formatLimits(item));
      }
      table.row(cells);
    }
    return table;
  }

  private static String formatLimits(JsonValue item) {
    if (!item.has("limits")) {
      return "-";
    }
    JsonValue limits = item.get("limits");
    List<String> parts = new ArrayList<>();
    if (limits.has("cores")) {
      parts.add(formatAmount(limits.number("cores")) + " cores");
    }
    if (limits.has("gpus")) {
      parts.add(formatAmount(limits.number("gpus")) + " GPUs");
    }
    if (limits.has("memory_mb")) {
      parts.add(formatAmount(limits.number("memory_mb") / MB_PER_GB) + " GB");
    }
    for (String state : List.of("running", "waiting")) {
      if (limits.has(state)) {
        parts.add(limits.text(state) + " " + state);
      }
    }
    if (limits.has("time_seconds")) {
      parts.add(Units.formatDuration(limits.number("time_seconds")) + " per task");
    }
    return String.join(", ", parts);
  }

  private static String formatAmount(double number) {
    return number == Math.rint(number)
        ? Long.toString((long) number)
        : String.format(Locale.ROOT, "%.1f", number);
  }
}
