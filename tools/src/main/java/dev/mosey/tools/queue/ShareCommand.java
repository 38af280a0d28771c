package dev.mosey.tools.queue;

import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Implements {@code mosq share}, which shows each user's fair-share usage and limits. */
final class ShareCommand {
  private static final double MB_OF_GB = 1024;

  private ShareCommand() {}

  static int run(CommandContext run) {
    JsonValue page = run.client().ask(Request.get("/shares")).json();
    List<JsonValue> items = page.get("items").items();
    switch (run.mode()) {
      case JSON -> run.json(page);
      case QUIET -> items.forEach(item -> run.out().println(item.text("user")));
      case TABLE, WIDE -> run.table(table(items, run.mode() == OutputFormat.WIDE));
    }
    if (run.mode() != OutputFormat.JSON) {
      run.notes(page);
    }
    return 0;
  }

  private static Table table(List<JsonValue> items, boolean wide) {
    Table table = new Table().column("USER").number("SHARE").number("USED");
    table.number("RUNNING").number("WAITING");
    if (wide) {
      table.number("CORE-SECONDS");
    }
    boolean limited = items.stream().anyMatch(item -> item.has("limits"));
    if (limited) {
      table.column("LIMITS");
    }
    for (JsonValue item : items) {
      double used = item.number("used_seconds");
      List<String> cells = new ArrayList<>();
      cells.add(item.text("user"));
      cells.add(String.format(Locale.ROOT, "%.0f%%", 100 * item.number("share")));
      cells.add(Units.elapsed(used));
      cells.add(cores(item.number("running")));
      cells.add(item.text("waiting"));
      if (wide) {
        cells.add(String.format(Locale.ROOT, "%.1f", used));
      }
      if (limited) {
        cells.add(limits(item));
      }
      table.row(cells);
    }
    return table;
  }

  private static String limits(JsonValue item) {
    if (!item.has("limits")) {
      return "-";
    }
    JsonValue limits = item.get("limits");
    List<String> words = new ArrayList<>();
    if (limits.has("cores")) {
      words.add(cores(limits.number("cores")) + " cores");
    }
    if (limits.has("memory_mb")) {
      words.add(cores(limits.number("memory_mb") / MB_OF_GB) + " GB");
    }
    for (String tasks : List.of("running", "waiting")) {
      if (limits.has(tasks)) {
        words.add(limits.text(tasks) + " " + tasks);
      }
    }
    return String.join(", ", words);
  }

  private static String cores(double number) {
    return number == Math.rint(number)
        ? Long.toString((long) number)
        : String.format(Locale.ROOT, "%.1f", number);
  }
}
