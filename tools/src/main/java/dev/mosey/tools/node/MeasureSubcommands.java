package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.JobIds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The commands that measure and show migration costs between nodes: {@code tune measure}, {@code
 * tune costs}, and MOSIX's {@code prep_tune} and {@code tune_mosix}.
 */
final class MeasureSubcommands {
  private static final Option FROM =
      Option.value(
              "--from", "NODE", "Measure from this node (default: the node you are connected to).")
          .of(Values.NODE);
  private static final Operand TO =
      Operand.any("NODE", Values.NODE, "Target nodes (default: all).");

  /** Long enough to measure one link on a slow network. */
  private static final Duration ONE_WAY = Duration.ofSeconds(60);

  private static final double MILLION = 1e6;
  private static final double KILO = 1_000;

  private MeasureSubcommands() {}

  /** Returns the {@code measure} and {@code costs} subcommands of {@code tune}. */
  static List<Command<CommandContext>> verbs() {
    return List.of(
        CommandContext.command("measure", "Measure the cost of migrating to other nodes")
            .details(
                "Writes, transfers, verifies and reads a test image of 8 MiB, and starts a program."
                    + " Nodes also do this automatically once a day. The load balancer uses the"
                    + " results until real migrations provide better figures.")
            .operands(TO)
            .options(FROM)
            .examples("tune measure", "tune measure beta", "tune measure --from beta gamma")
            .does(run -> show(run, measure(run, run.in().text(FROM), run.in().operands()))),
        CommandContext.command("costs", "Show the known migration costs between nodes")
            .examples("tune costs", "tune costs --json")
            .does(
                run -> {
                  JsonValue page = run.client().ask(Request.get("/links")).json();
                  return show(run, page);
                }));
  }

  static Command<CommandContext> prepare() {
    return CommandContext.command("prep_tune", "Check that nodes are ready for 'tune measure'")
        .details(
            "MOSIX required one node of each pair to be prepared for a measurement. Mosey needs no"
                + " preparation, so this command only reports whether each node is up, and its"
                + " load. A busy node gives slower results than an idle one.")
        .operands(TO)
        .examples("prep_tune", "prep_tune beta")
        .does(MeasureSubcommands::ready);
  }

  static Command<CommandContext> all() {
    return CommandContext.command("tune_mosix", "Measure migration costs between all nodes")
        .details("Runs 'tune measure' from each node in turn.")
        .examples("tune_mosix")
        .does(MeasureSubcommands::measureAll);
  }

  private static JsonValue measure(CommandContext run, String from, List<String> to) {
    JsonValue.Members wish = new JsonValue.Members();
    if (from != null) {
      wish.put("from", JobIds.node(from));
    }
    if (!to.isEmpty()) {
      wish.put("to", to.stream().map(JobIds::node).toList());
    }
    int ways = to.isEmpty() ? names(run).size() : to.size();
    Request request = Request.send("POST", "/links", wish);
    return run.client().ask(request.patient(ONE_WAY.multipliedBy(Math.max(1, ways)))).json();
  }

  private static int measureAll(CommandContext run) {
    List<Object> rows = new ArrayList<>();
    for (String from : names(run)) {
      rows.addAll(measure(run, from, List.of()).get("items").items());
    }
    return show(run, new JsonValue.Members().put("items", rows));
  }

  private static List<String> names(CommandContext run) {
    List<String> names = new ArrayList<>();
    for (JsonValue node : nodes(run)) {
      if (node.text("state", "").equals("up")) {
        names.add(node.text("name"));
      }
    }
    return names;
  }

  private static List<JsonValue> nodes(CommandContext run) {
    return run.client().ask(Request.get("/nodes?limit=500")).json().get("items").items();
  }

  private static int ready(CommandContext run) {
    List<String> wanted = run.in().operands().stream().map(JobIds::node).toList();
    List<JsonValue> nodes = new ArrayList<>(nodes(run));
    for (String name : wanted) {
      if (nodes.stream().noneMatch(node -> name.equals(node.text("name")))) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no such node: " + name,
            "run 'mosctl status' to list nodes");
      }
    }
    nodes.removeIf(node -> !wanted.isEmpty() && !wanted.contains(node.text("name")));
    List<JsonValue> items = new ArrayList<>();
    boolean all = true;
    for (JsonValue node : nodes) {
      boolean up = node.text("state", "").equals("up");
      all &= up;
      items.add(
          new JsonValue.Members()
              .put("name", node.text("name"))
              .put("ready", up)
              .put("state", node.text("state", "away"))
              .put("load", node.has("load") ? node.get("load") : null));
    }
    switch (run.mode()) {
      case JSON -> run.json(new JsonValue.Members().put("items", items));
      case QUIET ->
          items.stream()
              .filter(node -> node.isTrue("ready"))
              .forEach(node -> run.out().println(node.text("name")));
      case TABLE, WIDE -> items.forEach(node -> run.out().println(readiness(node)));
    }
    return all ? 0 : Failure.REFUSED;
  }

  private static String readiness(JsonValue node) {
    return node.text("name")
        + (node.isTrue("ready")
            ? " is ready to be measured; its load is " + Units.hundredths(node.number("load"))
            : " cannot be measured: its state is " + node.text("state"));
  }

  private static int show(CommandContext run, JsonValue page) {
    if (run.mode() == OutputFormat.JSON) {
      run.json(page);
      return 0;
    }
    Table table = new Table().column("FROM").column("TO").number("RTT").number("START");
    table.number("WRITE").number("CARRY").number("READ").number("MEASURED");
    table.number("SETUP").number("MOVES");
    Instant now = Instant.now();
    for (JsonValue link : page.get("items").items()) {
      List<String> cells = new ArrayList<>();
      cells.add(link.text("from"));
      cells.add(link.text("to"));
      cells.add(millis(link.number("round_trip_ms")));
      cells.add(millis(link.number("start_ms")));
      cells.add(rate(link.number("write_bytes_per_second")));
      cells.add(rate(link.number("carry_bytes_per_second")));
      cells.add(rate(link.number("read_bytes_per_second")));
      cells.add(
          link.has("measured_at")
              ? Units.elapsed(Units.since(link.text("measured_at"), now)) + " ago"
              : null);
      cells.add(millis(link.number("setup_ms")));
      cells.add(link.number("moves") > 0 ? link.text("moves") : null);
      table.row(cells);
    }
    run.table(table);
    return 0;
  }

  private static String millis(double value) {
    if (Double.isNaN(value)) {
      return null;
    }
    return value < KILO
        ? String.format(Locale.ROOT, "%.2f ms", value)
        : String.format(Locale.ROOT, "%.2f s", value / KILO);
  }

  private static String rate(double bytesPerSecond) {
    return Double.isNaN(bytesPerSecond)
        ? null
        : String.format(Locale.ROOT, "%.0f MB/s", bytesPerSecond / MILLION);
  }
}
