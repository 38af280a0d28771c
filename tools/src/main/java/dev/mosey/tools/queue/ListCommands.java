package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.ArrayTasks;
import dev.mosey.tools.job.JobFilter;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobNames;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Implements {@code mosq list}, {@code listall}, {@code locallist} and {@code locallistall}. */
final class ListCommands {
  static final Option ELEMENTS =
      Option.flag("--elements, --tasks", "Print one row per array task.");
  static final Option ALL = Option.flag("-a, --all", "Include finished jobs.");
  static final Option USER = Option.value("-u, --user", "USER", "List only this user's jobs.");
  static final Option STATE =
      Option.value(
          "--state",
          "STATE,..",
          "List only jobs in these states: waiting (or pending), held, starting, running, moving"
              + " (or migrating), frozen, done (or succeeded, completed), failed, cancelled, lost,"
              + " unknown.");
  static final Option LIMIT = Option.value("--limit", "N", "Print at most N rows.");
  static final Option HOME =
      Option.value("--home", "NODE", "List only jobs submitted on this node.").of(Values.NODE);

  private static final List<String> STATES =
      List.of(
          "waiting",
          "held",
          "starting",
          "running",
          "moving",
          "frozen",
          "done",
          "failed",
          "cancelled",
          "lost",
          "unknown");

  private static final Map<String, String> STATE_ALIASES =
      Map.of("pending", "waiting", "migrating", "moving", "succeeded", "done", "completed", "done");

  /** Bounds the tool's memory use. A longer table would not be readable anyway. */
  private static final int ROW_LIMIT_DEFAULT = 10_000;

  private ListCommands() {}

  static int listPending(CommandContext context) {
    return list(context, "waiting,held,frozen", /* localOnly= */ false);
  }

  static int listAll(CommandContext context) {
    return list(context, /* states= */ null, /* localOnly= */ false);
  }

  static int listLocalPending(CommandContext context) {
    return list(context, "waiting,held,frozen", /* localOnly= */ true);
  }

  static int listLocalAll(CommandContext context) {
    return list(context, /* states= */ null, /* localOnly= */ true);
  }

  private static int list(CommandContext context, String states, boolean localOnly) {
    if (!context.arguments().operands().isEmpty()) {
      return context.printPage(fetchByOperands(context), "id", items -> print(context, items));
    }
    String home = context.arguments().text(HOME);
    if (localOnly) {
      context.reportIgnored("this subcommand lists only the connected node's jobs", HOME);
    }
    String query = buildQuery(context, states, localOnly);
    boolean hasLimitOrFilter =
        context.arguments().has(LIMIT) || context.arguments().has(JobFilter.JOB);
    if (context.format() == OutputFormat.QUIET && !hasLimitOrFilter) {
      Pages.forEachPage(
          context.client(),
          query,
          Long.MAX_VALUE,
          page -> context.printPage(page, "id", items -> {}));
      return 0;
    }
    JsonValue page = fetchByQuery(context, query);
    if (home != null && page.get("items").items().isEmpty()) {
      Response node = context.client().execute(Request.get("/nodes/" + home));
      context.printNoteIfAny(node.isOk() ? null : node.failure().getMessage());
    }
    int status = context.printPage(page, "id", items -> print(context, items));
    if (!hasLimitOrFilter && page.has("next")) {
      context.printNote(
          "showing the first "
              + ROW_LIMIT_DEFAULT
              + " rows; use --limit N for more, or -o quiet for all IDs");
    }
    return status;
  }

  private static String buildQuery(CommandContext context, String states, boolean localOnly) {
    StringBuilder query = new StringBuilder("/jobs?");
    boolean includeFinished = context.arguments().has(ALL);
    Pages.addParameter(
        query,
        "state",
        context.arguments().has(STATE)
            ? parseStates(context.arguments().text(STATE))
            : includeFinished ? null : states);
    Pages.addParameter(query, "user", context.arguments().text(USER));
    Pages.addParameter(
        query,
        "home",
        context.arguments().has(HOME)
            ? JobIds.parseNodeName(context.arguments().text(HOME))
            : null);
    Pages.addParameter(query, "scope", localOnly ? "local" : "cluster");
    Pages.addParameter(query, "elements", context.arguments().has(ELEMENTS) ? "true" : null);
    Pages.addParameter(
        query, "ended", includeFinished || context.arguments().has(STATE) ? "true" : null);
    query.setLength(query.length() - 1);
    return query.toString();
  }

  private static JsonValue fetchByQuery(CommandContext context, String query) {
    Long limit = context.arguments().number(LIMIT, 1, Long.MAX_VALUE);
    long rowLimit = limit == null ? ROW_LIMIT_DEFAULT : limit;
    return context.arguments().has(JobFilter.JOB)
        ? JobFilter.fetch(context, query, rowLimit)
        : Pages.fetchAll(context.client(), query, rowLimit);
  }

  private static JsonValue fetchByOperands(CommandContext context) {
    List<String> allIds = new ArrayList<>();
    List<List<String>> idsPerOperand = new ArrayList<>();
    for (String argument : context.arguments().operands()) {
      idsPerOperand.add(
          JobIds.resolve(
              context,
              List.of(argument),
              /* keepTaskRanges= */ false,
              (names, name) ->
                  name == null ? names.list(name, JobNames.UNFINISHED_QUERY) : names.series(name)));
      allIds.addAll(idsPerOperand.getLast());
    }
    JsonValue.Members page = ArrayTasks.fetchByIds(context, allIds);
    Set<String> foundIds = new HashSet<>();
    page.get("items").items().forEach(item -> foundIds.add(item.text(JobKey.ID)));
    for (int i = 0; i < idsPerOperand.size(); i++) {
      if (idsPerOperand.get(i).isEmpty()) {
        continue; // "all" matched no jobs
      }
      String home = idsPerOperand.get(i).getFirst();
      home = home.substring(0, home.indexOf('.'));
      // A range may have gaps, and an unreachable home returns no jobs at all.
      if (Collections.disjoint(idsPerOperand.get(i), foundIds)
          && !page.texts("incomplete").contains(home)) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no such job: " + context.arguments().operands().get(i),
            "run 'mosq ls' for current jobs or 'mosq history' for finished ones");
      }
    }
    return applyFilters(context, page);
  }

  /** Applies the options to jobs that were fetched by id, which the node does not filter. */
  private static JsonValue applyFilters(CommandContext context, JsonValue.Members jobs) {
    Parsed<CommandContext> arguments = context.arguments();
    long limit = arguments.number(LIMIT, Long.MAX_VALUE, 1, Long.MAX_VALUE);
    List<String> states =
        arguments.has(STATE) ? List.of(parseStates(arguments.text(STATE)).split(",")) : List.of();
    JsonValue.Members page =
        arguments.has(ELEMENTS) ? ArrayTasks.expandArrays(context, jobs, states, limit) : jobs;
    return page.put(
        "items",
        JobFilter.apply(context, page, Long.MAX_VALUE).get("items").items().stream()
            .filter(
                item -> !arguments.has(USER) || arguments.text(USER).equals(item.text(JobKey.USER)))
            .filter(
                item -> !arguments.has(HOME) || arguments.text(HOME).equals(item.text(JobKey.HOME)))
            .filter(item ->
                states.isEmpty()
                    || states.stream()
                        .anyMatch(state ->
                            state.equals(item.text(JobKey.STATE))
                                || new JobText(item).count(state) > 0))
            .limit(limit)
            .toList());
  }

  /** Converts the value of {@code --state} to the state names of the HTTP API. */
  static String parseStates(String argument) {
    Set<String> states = new LinkedHashSet<>();
    for (String stateName : argument.split(",")) {
      String lowerCase = stateName.toLowerCase(Locale.ROOT);
      String state = STATE_ALIASES.getOrDefault(lowerCase, lowerCase);
      if (!STATES.contains(state)) {
        throw Failure.usage(
            "unknown state '" + stateName + "'", "use one of " + String.join(", ", STATES));
      }
      states.add(state);
    }
    return String.join(",", states);
  }

  private static void print(CommandContext context, List<JsonValue> items) {
    boolean wide = context.format() == OutputFormat.WIDE;
    Table table =
        new Table().column("PID").column("USER").numericColumn("MEM").numericColumn("TASKS");
    table.numericColumn("PRI").column("FROM").column("STATE");
    if (wide) {
      table.column("HOST").column("NAME").numericColumn("TIME").column("REASON");
    }
    boolean showNames = !wide && items.stream().anyMatch(item -> item.has(JobKey.NAME));
    if (showNames) {
      table.column("NAME");
    }
    boolean showProgress = items.stream().anyMatch(item -> new JobText(item).progress() != null);
    if (showProgress) {
      table.column("PROGRESS");
    }
    table.column("COMMAND");
    Instant now = wide ? Instant.now() : Instant.EPOCH;
    for (JsonValue item : items) {
      JobText job = new JobText(item);
      List<String> cells =
          new ArrayList<>(List.of(job.id(), item.text(JobKey.USER, "-"), job.memory()));
      cells.add(job.taskProgress());
      cells.add(job.isOnHost() ? "RUN" : item.text(JobKey.PRIORITY, "-"));
      cells.add(item.text(JobKey.HOME));
      cells.add(job.stateSummary());
      if (wide) {
        double seconds =
            job.isOnHost() || job.isFinished()
                ? job.runSeconds(now)
                : Units.secondsSince(item.text(JobKey.SUBMITTED), now);
        cells.add(JobText.hosts(item, /* defaultValue= */ null));
        cells.add(item.text(JobKey.NAME));
        cells.add(Units.formatDuration(seconds));
        cells.add(context.localizeTimes(item.text(JobKey.REASON)));
      }
      if (showNames) {
        cells.add(item.text(JobKey.NAME));
      }
      if (showProgress) {
        cells.add(job.progress());
      }
      cells.add(job.command());
      table.row(cells);
    }
    context.printTable(table);
  }
}
