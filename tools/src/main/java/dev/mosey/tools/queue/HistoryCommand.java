package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.TimeArgument;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.ExitKey;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Implements {@code mosq history}, which lists finished jobs. */
final class HistoryCommand {
  static final Option SINCE =
      Option.value(
          "--since",
          "TIME",
          "List jobs that finished after TIME, which may be a duration (2d means two days ago).");
  static final Option UNTIL =
      Option.value("--until", "TIME", "List jobs that finished before TIME.");
  static final Option SUM =
      Option.value(
          "--sum",
          "KEY,..",
          "Print totals grouped by user, month, day, state, home, host or name.");
  static final Option NAME = Option.value("--name", "NAME", "List only jobs with this name.");
  static final Option EXPORT = Option.flag("--export", "Print all rows as CSV.");

  private static final List<String> GROUP_KEYS =
      List.of("user", "month", "day", "state", "home", "host", "name");
  private static final List<String> CSV_FIELDS =
      List.of(
          "id",
          "name",
          "user",
          "state",
          "home",
          "host",
          "submitted",
          "started",
          "ended",
          "cpu_seconds",
          "restarts",
          "priority");
  private static final long LIMIT_DEFAULT = 100;
  private static final List<String> COUNT_FIELDS = List.of("jobs", "tasks", "failed");

  private HistoryCommand() {}

  static int run(CommandContext context) {
    checkOptionConflicts(context);
    String states = context.arguments().text(ListCommands.STATE);
    if (states != null
        && !Stream.of(ListCommands.parseStates(states).split(","))
            .allMatch(JobText::isTerminalState)) {
      context.printNote("the history has only finished jobs; run 'mosq ls' for the other states");
    }
    if (context.arguments().has(SUM)) {
      printTotals(context, parseGroupKeys(context.arguments().text(SUM)));
      return 0;
    }
    boolean isExport = context.arguments().has(EXPORT);
    Long limit = context.arguments().number(ListCommands.LIMIT, 1, Long.MAX_VALUE);
    long rowLimit = limit != null ? limit : isExport ? Long.MAX_VALUE : LIMIT_DEFAULT;
    JsonValue page =
        Pages.fetchAll(context.client(), requestPath(context, /* keys= */ null), rowLimit);
    List<JsonValue> items = page.get("items").items();
    if (isExport) {
      printCsv(context, items);
    } else {
      switch (context.format()) {
        case JSON -> context.printJson(page);
        case QUIET -> items.forEach(item -> context.out().println(item.text(JobKey.ID)));
        case TABLE, WIDE -> print(context, items);
      }
    }
    if (context.format() != OutputFormat.JSON) {
      context.printNotes(page);
      if (page.has("next") && limit == null) {
        context.printNote("showing the newest " + LIMIT_DEFAULT + " jobs; use --limit N for more");
      }
    }
    return 0;
  }

  private static void checkOptionConflicts(CommandContext context) {
    boolean hasFormatOption =
        context.arguments().has(Common.JSON) || context.arguments().has(Common.OUTPUT);
    if (context.arguments().has(EXPORT) && (context.arguments().has(SUM) || hasFormatOption)) {
      throw Failure.usage(
          "--export cannot be combined with "
              + (context.arguments().has(SUM) ? "--sum" : "--output"),
          "--export always prints every row as CSV");
    }
    if (context.arguments().has(SUM) && context.arguments().has(ListCommands.ELEMENTS)) {
      throw Failure.usage(
          "--tasks cannot be combined with --sum", "the totals already count every task");
    }
    if (context.arguments().has(SUM) && context.arguments().has(ListCommands.LIMIT)) {
      throw Failure.usage(
          "--limit cannot be combined with --sum", "use --since to total fewer jobs");
    }
  }

  private static String requestPath(CommandContext context, String keys) {
    StringBuilder query = new StringBuilder("/history?");
    Pages.addParameter(query, "sum", keys);
    Pages.addParameter(
        query, "elements", context.arguments().has(ListCommands.ELEMENTS) ? "true" : null);
    Pages.addParameter(query, "name", keys == null ? context.arguments().text(NAME) : null);
    Pages.addParameter(query, "since", parseTime(context, SINCE));
    Pages.addParameter(query, "until", parseTime(context, UNTIL));
    Pages.addParameter(query, "user", context.arguments().text(ListCommands.USER));
    if (context.arguments().has(ListCommands.STATE)) {
      Pages.addParameter(
          query, "state", ListCommands.parseStates(context.arguments().text(ListCommands.STATE)));
    }
    query.setLength(query.length() - 1);
    return query.toString();
  }

  private static String parseTime(CommandContext context, Option option) {
    String text = context.arguments().text(option);
    if (text == null) {
      return null;
    }
    return TimeArgument.parsePast(option.name(), text, Instant.now(), context.caller().zone())
        .toString();
  }

  private static List<String> parseGroupKeys(String argument) {
    List<String> keys = List.of(argument.split(","));
    for (String key : keys) {
      if (!GROUP_KEYS.contains(key)) {
        throw Failure.usage(
            "invalid value '" + key + "' for --sum", "use one of " + String.join(", ", GROUP_KEYS));
      }
    }
    return keys;
  }

  private static void print(CommandContext context, List<JsonValue> items) {
    boolean wide = context.format() == OutputFormat.WIDE;
    Table table = new Table().column("PID").column("USER").column("STATE").column("EXIT");
    table.numericColumn("TIME").numericColumn("CPU").column("HOST");
    if (wide) {
      table.column("SUBMITTED").column("ENDED").column("NAME");
    }
    boolean showNames = !wide && items.stream().anyMatch(item -> item.has(JobKey.NAME));
    if (showNames) {
      table.column("NAME");
    }
    table.column("COMMAND");
    for (JsonValue item : items) {
      JobText job = new JobText(item);
      List<String> cells =
          new ArrayList<>(List.of(job.id(), item.text(JobKey.USER, "-"), job.state()));
      cells.add(formatExit(item.get(JobKey.EXIT)));
      cells.add(Units.formatDuration(job.runSeconds(Instant.EPOCH)));
      cells.add(Units.formatDuration(item.number(JobKey.CPU_SECONDS)));
      cells.add(JobText.hosts(item, /* defaultValue= */ null));
      if (wide) {
        cells.addAll(
            List.of(
                context.localizeTimes(item.text(JobKey.SUBMITTED, "-")),
                context.localizeTimes(item.text(JobKey.ENDED, "-")),
                item.text(JobKey.NAME, "-")));
      }
      if (showNames) {
        cells.add(item.text(JobKey.NAME));
      }
      cells.add(job.command());
      table.row(cells);
    }
    context.printTable(table);
  }

  private static String formatExit(JsonValue exit) {
    return exit.has(ExitKey.CODE)
        ? exit.text(ExitKey.CODE)
        : exit.has(ExitKey.SIGNAL) ? "SIG" + exit.text(ExitKey.SIGNAL) : "-";
  }

  private static void printTotals(CommandContext context, List<String> keys) {
    // Nodes cannot filter totals by name, but can group them by it.
    String name = context.arguments().text(NAME);
    String nodeKeys = String.join(",", keys) + (name == null ? "" : ",name");
    JsonValue totals = context.client().execute(Request.get(requestPath(context, nodeKeys))).json();
    Map<List<String>, JsonValue> totalsByGroup = new TreeMap<>(HistoryCommand::compare);
    for (JsonValue total : totals.get("items").items()) {
      JsonValue groupValues = total.get("keys");
      if (name == null || name.equals(groupValues.text("name"))) {
        totalsByGroup.put(keys.stream().map(key -> groupValues.text(key, "-")).toList(), total);
      }
    }
    switch (context.format()) {
      case JSON -> {
        List<JsonValue> rows = new ArrayList<>();
        totalsByGroup.forEach((values, total) -> rows.add(totalToJson(keys, values, total)));
        context.printJson(
            new JsonValue.Members()
                .put("items", rows)
                .put("incomplete", totals.has("incomplete") ? totals.get("incomplete") : null)
                .put("notes", totals.has("notes") ? totals.get("notes") : null));
      }
      case QUIET ->
          totalsByGroup.keySet().forEach(key -> context.out().println(String.join(" ", key)));
      case TABLE, WIDE -> context.printTable(totalsTable(keys, totalsByGroup));
    }
    if (context.format() != OutputFormat.JSON) {
      context.printNotes(totals);
    }
  }

  private static JsonValue totalToJson(List<String> keys, List<String> values, JsonValue total) {
    JsonValue.Members row = new JsonValue.Members();
    for (int i = 0; i < keys.size(); i++) {
      row.put(keys.get(i), values.get(i));
    }
    for (String field : COUNT_FIELDS) {
      row.put(field, (long) total.number(field));
    }
    return row.put("cpu_seconds", total.number("cpu_seconds"));
  }

  private static Table totalsTable(List<String> keys, Map<List<String>, JsonValue> totalsByGroup) {
    Table table = new Table();
    keys.forEach(key -> table.column(key.toUpperCase(Locale.ROOT)));
    table.numericColumn("JOBS").numericColumn("TASKS").numericColumn("FAILED").numericColumn("CPU");
    totalsByGroup.forEach((values, total) -> {
      List<String> cells = new ArrayList<>(values);
      COUNT_FIELDS.forEach(field -> cells.add(Long.toString((long) total.number(field))));
      cells.add(Units.formatDuration(total.number("cpu_seconds")));
      table.row(cells);
    });
    return table;
  }

  private static int compare(List<String> a, List<String> b) {
    return String.join("\0", a).compareTo(String.join("\0", b));
  }

  private static void printCsv(CommandContext context, List<JsonValue> items) {
    context.out().println(String.join(",", CSV_FIELDS) + ",exit_code,exit_signal,command");
    for (JsonValue item : items) {
      StringBuilder line = new StringBuilder();
      for (String field : CSV_FIELDS) {
        line.append(csvQuote(item.text(field, ""))).append(',');
      }
      line.append(item.get(JobKey.EXIT).text(ExitKey.CODE, "")).append(',');
      line.append(item.get(JobKey.EXIT).text(ExitKey.SIGNAL, "")).append(',');
      context.out().println(line.append(csvQuote(new JobText(item).command())));
    }
  }

  private static String csvQuote(String text) {
    boolean needsNoQuotes = text.chars().noneMatch(c -> ",\"\n\r".indexOf(c) >= 0);
    return needsNoQuotes ? text : '"' + text.replace("\"", "\"\"") + '"';
  }
}
