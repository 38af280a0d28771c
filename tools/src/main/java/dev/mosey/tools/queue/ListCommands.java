package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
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
  static final Option ELEMENTS = Option.flag("--elements", "Print one row per array task.");
  static final Option ALL = Option.flag("-a, --all", "Include finished jobs.");
  static final Option USER = Option.value("--user", "USER", "List only this user's jobs.");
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
  private static final int ROWS_USUAL = 10_000;

  private ListCommands() {}

  static int waiting(CommandContext run) {
    return list(run, "waiting,held,frozen", false);
  }

  static int all(CommandContext run) {
    return list(run, null, false);
  }

  static int waitingHere(CommandContext run) {
    return list(run, "waiting,held,frozen", true);
  }

  static int allHere(CommandContext run) {
    return list(run, null, true);
  }

  private static int list(CommandContext run, String states, boolean local) {
    if (!run.in().operands().isEmpty()) {
      return run.page(named(run), "id", items -> print(run, items));
    }
    String query = query(run, states, local);
    boolean narrowed = run.in().has(LIMIT) || run.in().has(JobGroup.JOB);
    if (run.mode() == OutputFormat.QUIET && !narrowed) {
      Pages.each(run.client(), query, Long.MAX_VALUE, page -> run.page(page, "id", items -> {}));
      return 0;
    }
    JsonValue page = queried(run, query);
    int status = run.page(page, "id", items -> print(run, items));
    if (!narrowed && page.has("next")) {
      run.note(
          "showing the first "
              + ROWS_USUAL
              + " rows; use --limit N for more, or -o quiet for all IDs");
    }
    return status;
  }

  private static String query(CommandContext run, String states, boolean local) {
    StringBuilder query = new StringBuilder("/jobs?");
    boolean ended = run.in().has(ALL);
    Pages.add(
        query, "state", run.in().has(STATE) ? states(run.in().text(STATE)) : ended ? null : states);
    Pages.add(query, "user", run.in().text(USER));
    Pages.add(query, "home", run.in().has(HOME) ? JobIds.node(run.in().text(HOME)) : null);
    Pages.add(query, "scope", local ? "local" : "cluster");
    Pages.add(query, "elements", run.in().has(ELEMENTS) ? "true" : null);
    Pages.add(query, "ended", ended || run.in().has(STATE) ? "true" : null);
    query.setLength(query.length() - 1);
    return query.toString();
  }

  private static JsonValue queried(CommandContext run, String query) {
    Long limit = run.in().number(LIMIT, 1, Long.MAX_VALUE);
    long most = limit == null ? ROWS_USUAL : limit;
    // The limit applies after the -j filter.
    long read = run.in().has(JobGroup.JOB) ? Long.MAX_VALUE : most;
    return JobGroup.only(run, Pages.all(run.client(), query, read), most);
  }

  private static JsonValue named(CommandContext run) {
    List<String> all = new ArrayList<>();
    List<List<String>> each = new ArrayList<>();
    for (String typed : run.in().operands()) {
      each.add(JobIds.resolve(run, List.of(typed), false, "scope=cluster"));
      all.addAll(each.getLast());
    }
    JsonValue.Members page = ArrayTasks.named(run, all);
    Set<String> found = new HashSet<>();
    page.get("items").items().forEach(item -> found.add(item.text("id")));
    for (int i = 0; i < each.size(); i++) {
      if (each.get(i).isEmpty()) {
        continue; // "all" matched no jobs
      }
      String home = each.get(i).getFirst();
      home = home.substring(0, home.indexOf('.'));
      // A range may have gaps, and an unreachable home returns no jobs at all.
      if (Collections.disjoint(each.get(i), found) && !page.texts("incomplete").contains(home)) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no such job: " + run.in().operands().get(i),
            "run 'mosq ls' for current jobs or 'mosq history' for finished ones");
      }
    }
    return run.in().has(ELEMENTS) ? ArrayTasks.opened(run, page) : page;
  }

  /** Converts the value of {@code --state} to the state names of the HTTP API. */
  static String states(String typed) {
    Set<String> states = new LinkedHashSet<>();
    for (String word : typed.split(",")) {
      String lowerCase = word.toLowerCase(Locale.ROOT);
      String state = STATE_ALIASES.getOrDefault(lowerCase, lowerCase);
      if (!STATES.contains(state)) {
        throw Failure.usage(
            "unknown state '" + word + "'", "use one of " + String.join(", ", STATES));
      }
      states.add(state);
    }
    return String.join(",", states);
  }

  private static void print(CommandContext run, List<JsonValue> items) {
    boolean wide = run.mode() == OutputFormat.WIDE;
    Table table = new Table().column("PID").column("USER").number("MEM").number("TASKS");
    table.number("PRI").column("FROM").column("STATE");
    if (wide) {
      table.column("HOST").column("NAME").number("TIME").column("REASON");
    }
    boolean named = !wide && items.stream().anyMatch(item -> item.has("name"));
    if (named) {
      table.column("NAME");
    }
    boolean measured = items.stream().anyMatch(item -> new JobText(item).progress() != null);
    if (measured) {
      table.column("PROGRESS");
    }
    table.column("COMMAND");
    Instant now = wide ? Instant.now() : Instant.EPOCH;
    for (JsonValue item : items) {
      JobText job = new JobText(item);
      List<String> cells = new ArrayList<>(List.of(job.id(), item.text("user", "-"), job.memory()));
      cells.add(job.tasksEnded());
      cells.add(job.onHost() ? "RUN" : item.text("priority", "-"));
      cells.add(item.text("home"));
      cells.add(job.states());
      if (wide) {
        double seconds =
            job.onHost() || job.ended() ? job.ran(now) : Units.since(item.text("submitted"), now);
        cells.add(item.text("host"));
        cells.add(item.text("name"));
        cells.add(Units.elapsed(seconds));
        cells.add(run.local(item.text("reason")));
      }
      if (named) {
        cells.add(item.text("name"));
      }
      if (measured) {
        cells.add(job.progress());
      }
      cells.add(job.command());
      table.row(cells);
    }
    run.table(table);
  }
}
