package dev.mosey.tools.node;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.JobIds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Implements the {@code mosctl} subcommands that query and control nodes. */
final class NodeSubcommands {
  private static final double DEADLINE_SECONDS = 60;
  private static final double BACKUP_SECONDS = 3_600;
  private static final Duration ADOPTION = Duration.ofSeconds(60);

  private NodeSubcommands() {}

  static int localStatus(CommandContext run) {
    return run.page(some(run, names(run)), "name", nodes -> print(run, nodes));
  }

  static int status(CommandContext run) {
    List<String> names = run.in().operands();
    JsonValue page = names.isEmpty() ? all(run) : some(run, names);
    return run.page(
        page,
        "name",
        nodes -> {
          print(run, nodes);
          tellOfMoves(run, nodes);
        });
  }

  private static JsonValue all(CommandContext run) {
    return Pages.all(run.client(), "/nodes", Long.MAX_VALUE);
  }

  private static JsonValue some(CommandContext run, List<String> names) {
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : names) {
      nodes.add(run.client().ask(Request.get("/nodes/" + name(name))).json());
    }
    return new JsonValue.Members().put("items", nodes);
  }

  /**
   * Reports whether live migration is available, because new users tend to try migrating an
   * unmodified program first.
   */
  private static void tellOfMoves(CommandContext run, List<JsonValue> nodes) {
    List<JsonValue> hosts =
        nodes.stream()
            .filter(node -> node.text("state", "").equals("up") && node.has("slots"))
            .toList();
    if (hosts.isEmpty()) {
      return;
    }
    List<String> without =
        hosts.stream()
            .filter(node -> !node.texts("labels").contains(Resources.MOVES_ANY))
            .map(node -> node.text("name"))
            .toList();
    if (without.isEmpty()) {
      run.note("live migration is available; submit jobs with 'mosq submit --move live' to use it");
    } else {
      run.note(
          "live migration is not available on "
              + String.join(", ", without)
              + "; run 'features "
              + without.getFirst()
              + "' to see why");
    }
  }

  private static void print(CommandContext run, List<JsonValue> nodes) {
    boolean wide = run.mode() == OutputFormat.WIDE;
    Table table = new Table().column("NODE").column("STATE").column("MODE").number("LOAD");
    table.number("SPEED").number("CORES").number("RUN").number("WAIT").number("FREE");
    table.number("MEM").number("AGE");
    if (wide) {
      table
          .number("SWAP")
          .number("CPU%")
          .number("MEM%")
          .number("IO%")
          .column("STAY")
          .column("ADDRESS");
      table.column("HTTP").column("VERSION").column("HAS");
    }
    table.column("NOTE");
    for (JsonValue node : nodes) {
      List<String> cells = new ArrayList<>();
      cells.add(node.text("name"));
      cells.add(node.text("state"));
      cells.add(node.text("mode"));
      cells.add(Units.hundredths(node.number("load")));
      cells.add(Units.hundredths(node.number("speed")));
      cells.add(node.text("cores"));
      cells.add(node.has("running") ? node.text("running") + "/" + node.text("slots", "-") : null);
      cells.add(node.text("waiting"));
      cells.add(Units.size(node.number("memory_free_mb")));
      cells.add(Units.size(node.number("memory_total_mb")));
      cells.add(Units.elapsed(node.number("age_seconds")));
      if (wide) {
        cells.add(
            node.number("swap_total_mb") > 0
                ? Units.size(node.number("swap_free_mb"))
                : node.has("swap_total_mb") ? "none" : null);
        for (String resource : List.of("cpu", "memory", "io")) {
          cells.add(Units.hundredths(node.get("pressure").number(resource)));
        }
        cells.add(!node.has("stay") ? null : node.isTrue("stay") ? "yes" : "no");
        cells.add(node.text("address"));
        cells.add(node.text("http"));
        cells.add(node.text("version"));
        cells.add(Features.has(node));
      }
      cells.add(note(run, node));
      table.row(cells);
    }
    if (run.table(table)) {
      // Notes go to standard error, so that standard output keeps one line per node.
      nodes.stream()
          .filter(node -> !note(run, node).isEmpty())
          .forEach(node -> run.note(node.text("name") + ": " + note(run, node)));
    }
    if (wide) {
      nodes.forEach(node -> ages(run, node));
    }
  }

  /**
   * Prints the age of the load reports that a node has received. Only the connected node provides
   * this.
   */
  private static void ages(CommandContext run, JsonValue node) {
    JsonValue ages = node.get("ages");
    if (Double.isNaN(ages.number("average"))) {
      return;
    }
    String known =
        String.format(
            Locale.ROOT,
            "%s: load reports from other nodes are %.2f s old on average, %.2f s at most",
            node.text("name"),
            ages.number("average"),
            ages.number("maximal"));
    // The expected age is undefined for a cluster of two nodes.
    double expected = ages.number("expected");
    String formula =
        Double.isNaN(expected)
            ? ""
            : String.format(Locale.ROOT, " (expected average: %.2f s)", expected);
    run.out().println();
    run.out().println(known + formula + "; " + node.text("moves_pay", "no migrations yet"));
  }

  private static String note(CommandContext run, JsonValue node) {
    List<String> notes = new ArrayList<>();
    if (node.has("away")) {
      notes.add("unreachable since " + run.local(node.text("away")));
    }
    if (node.has("closed")) {
      notes.add("not accepting guests: " + node.text("closed"));
    }
    if (node.has("left_out")) {
      notes.add("temporarily excluded: " + node.text("left_out"));
    }
    String supervision = node.text("supervision", "native");
    if (!supervision.equals("native")) {
      notes.add("supervision " + supervision);
    }
    List<String> unread = node.texts("unread");
    if (!unread.isEmpty()) {
      notes.add("cannot read " + String.join(", ", unread));
    }
    if (node.number("caution") > 1) {
      notes.add(node.text("moves_pay", ""));
    }
    if (node.isTrue("stay")) {
      notes.add("stay (no automatic migration)");
    }
    return String.join("; ", notes);
  }

  /**
   * Runs a subcommand that maps to the node action of the same name, such as block, drain or
   * shutdown.
   */
  static int switched(CommandContext run) {
    String typed = run.in().text(Mosctl.DEADLINE);
    double deadline = typed == null ? DEADLINE_SECONDS : Units.seconds("--deadline", typed);
    JsonValue.Members body = new JsonValue.Members();
    if (typed != null) {
      body.put("deadline_seconds", deadline);
    }
    Duration patience = Duration.ofMillis((long) (deadline * 1000));
    return each(run, run.in().operands(), run.in().command().name(), body, patience);
  }

  static int setSpeed(CommandContext run) {
    double speed = Double.NaN;
    try {
      speed = Double.parseDouble(run.in().operand());
    } catch (NumberFormatException notANumber) {
      // NaN fails the range check below.
    }
    if (!(speed >= 0.01 && speed <= 100)) {
      throw Failure.usage(
          "invalid speed '" + run.in().operand() + "': expected a number from 0.01 to 100",
          "give the speed before the node, e.g. 'mosctl setspeed 1.5 beta'");
    }
    List<String> operands = run.in().operands();
    JsonValue.Members body = new JsonValue.Members().put("speed", speed);
    return each(run, operands.subList(1, operands.size()), "setspeed", body, Duration.ZERO);
  }

  static int backup(CommandContext run) {
    List<String> operands = run.in().operands();
    String target = directory(run, "DIRECTORY");
    // The node responds only after it has copied and synced all data.
    JsonValue.Members body =
        new JsonValue.Members().put("directory", target).put("deadline_seconds", BACKUP_SECONDS);
    Duration patience = Duration.ofSeconds((long) BACKUP_SECONDS);
    return each(run, operands.subList(1, operands.size()), "backup", body, patience);
  }

  static int adopt(CommandContext run) {
    List<String> operands = run.in().operands();
    if (operands.size() > 2) {
      throw Failure.usage(
          "adopt accepts only one node",
          "name the node whose machine has the disk: 'mosctl adopt DIR NODE'");
    }
    String directory = directory(run, "DIR");
    JsonValue.Members body = new JsonValue.Members().put("directory", directory);
    return each(run, operands.subList(1, operands.size()), "adopt", body, ADOPTION);
  }

  private static String directory(CommandContext run, String label) {
    String typed = run.in().operand();
    if (typed.isEmpty()) {
      throw Failure.usage(label + " must not be empty", null);
    }
    return run.caller().file(typed).toString();
  }

  static int forget(CommandContext run) {
    List<String> names = run.in().operands();
    names.forEach(NodeSubcommands::name);
    if (!run.in().has(Mosctl.YES) && run.caller().terminal().in()) {
      confirm(run, names);
    }
    return each(run, names, "forget", new JsonValue.Members(), Duration.ZERO);
  }

  private static void confirm(CommandContext run, List<String> names) {
    run.caller()
        .err()
        .print(
            "mosctl: declare "
                + String.join(", ", names)
                + " permanently dead? If a node is still running, its tasks may run twice. [y/N] ");
    run.caller().err().flush();
    int answer;
    try {
      answer = run.caller().in().read();
    } catch (IOException closed) {
      answer = -1;
    }
    if (answer != 'y' && answer != 'Y') {
      throw Failure.refused("nothing was done", null);
    }
  }

  private static int each(
      CommandContext run, List<String> named, String verb, JsonValue body, Duration patience) {
    boolean here = named.isEmpty();
    List<JsonValue> results = new ArrayList<>();
    for (String name : names(run, named)) {
      Request request = Request.send("POST", "/nodes/" + name + "/" + verb, body).patient(patience);
      Response answer = here ? run.client().askHere(request) : run.client().ask(request);
      results.add(result(name, verb, answer.json()));
    }
    return said(run, results);
  }

  /** Adds the node's name and a default message to a response. */
  private static JsonValue result(String name, String verb, JsonValue answer) {
    JsonValue.Members result = new JsonValue.Members();
    answer.members().forEach(result::put);
    return result.put("node", name).put("message", answer.text("message", verb));
  }

  /**
   * Prints each node's result. Returns exit code 1 if any tasks remain or were not brought home.
   */
  static int said(CommandContext run, List<JsonValue> results) {
    boolean anyLeft = false;
    for (JsonValue result : results) {
      String name = result.text("node");
      List<String> left = result.texts("left");
      List<String> away = result.texts("away");
      anyLeft |= !(left.isEmpty() && away.isEmpty());
      String message = result.text("message");
      if (run.mode().forPeople()) {
        run.out().println(message.startsWith(name) ? message : name + ": " + message);
        if (!left.isEmpty()) {
          run.note("still on " + name + ": " + String.join(", ", left));
        }
        if (!away.isEmpty()) {
          run.note("not brought back to " + name + ": " + String.join(", ", away));
        }
      }
    }
    switch (run.mode()) {
      case JSON ->
          run.json(
              results.size() == 1
                  ? results.getFirst()
                  : new JsonValue.Members().put("items", results));
      case QUIET -> results.forEach(result -> run.out().println(result.text("node")));
      case TABLE, WIDE -> {}
    }
    return anyLeft ? Failure.REFUSED : 0;
  }

  /** Returns the nodes named on the command line, or else the connected node. */
  static List<String> names(CommandContext run) {
    return names(run, run.in().operands());
  }

  private static List<String> names(CommandContext run, List<String> typed) {
    return typed.isEmpty()
        ? List.of(asked(run))
        : typed.stream().map(NodeSubcommands::name).toList();
  }

  /**
   * Returns the name of the connected node. Fails as ambiguous if the user runs several local nodes
   * and has selected none.
   */
  private static String asked(CommandContext run) {
    boolean chosen = run.in().has(Common.NODE) || run.caller().variable("MOSEY_NODE") != null;
    if (!chosen && run.client().endpoints().size() > 1) {
      List<String> own = run.client().endpoints().stream().map(e -> e.node()).toList();
      List<String> words = new ArrayList<>(List.of("mosctl", run.in().command().name()));
      words.addAll(run.in().operands()); // A directory or speed operand precedes the node.
      words.add(own.getFirst());
      throw Failure.usage(
          "no node given, and several of your nodes run on this machine: " + String.join(", ", own),
          "name the node, e.g. '" + String.join(" ", words) + "'");
    }
    String name = run.client().askHere(Request.get("/status")).json().text("node");
    if (name == null) {
      throw Failure.refused(
          run.client().current() + " did not report its node name",
          "give the node name as an argument");
    }
    return name;
  }

  private static String name(String typed) {
    return JobIds.node(typed);
  }

  static int figure(CommandContext run, String field) {
    List<String> names = names(run);
    List<JsonValue> results = new ArrayList<>();
    for (String name : names) {
      JsonValue node = run.client().ask(Request.get("/nodes/" + name)).json();
      results.add(new JsonValue.Members().put("node", name).put(field, node.get(field)));
      if (run.mode() != OutputFormat.JSON) {
        String prefix = names.size() == 1 || run.mode() == OutputFormat.QUIET ? "" : name + " ";
        run.out().println(prefix + Units.hundredths(node.number(field)));
      }
    }
    if (run.mode() == OutputFormat.JSON) {
      run.json(
          results.size() == 1 ? results.getFirst() : new JsonValue.Members().put("items", results));
    }
    return 0;
  }

  static int whoIs(CommandContext run) {
    List<String> asked = run.in().operands();
    List<JsonValue> found = new ArrayList<>();
    List<JsonValue> nodes = all(run).get("items").items();
    for (JsonValue node : nodes) {
      if (asked.isEmpty() || asked.stream().anyMatch(who -> isCalled(node, who))) {
        found.add(node);
      }
    }
    for (String who : asked) {
      if (nodes.stream().noneMatch(node -> isCalled(node, who))) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no node has the name or address '" + who + "'",
            "run 'mosctl whois' to list names and addresses");
      }
    }
    Table table = new Table().column("NODE").column("ADDRESS").column("HTTP");
    List<JsonValue> items = new ArrayList<>();
    for (JsonValue node : found) {
      table.row(List.of(node.text("name", "-"), node.text("address", "-"), node.text("http", "-")));
      items.add(
          new JsonValue.Members()
              .put("name", node.text("name"))
              .put("address", node.text("address"))
              .put("http", node.text("http")));
    }
    switch (run.mode()) {
      case JSON -> run.json(new JsonValue.Members().put("items", items));
      case QUIET -> found.forEach(node -> run.out().println(node.text("name")));
      case TABLE, WIDE -> run.table(table);
    }
    return 0;
  }

  private static boolean isCalled(JsonValue node, String who) {
    String address = node.text("address", "");
    String host = address.substring(0, Math.max(0, address.lastIndexOf(':')));
    return who.equals(node.text("name"))
        || who.equals(address)
        || who.equals(host)
        || who.equals(node.text("http"));
  }
}
