package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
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
  private static final Operand TARGETS =
      Operand.any("NODE", Values.NODE, "Target nodes (default: all).");

  /** Long enough to measure one link on a slow network. */
  private static final Duration TIMEOUT_PER_LINK = Duration.ofSeconds(60);

  private static final double BYTES_PER_MB = 1e6;
  private static final double MILLIS_PER_SECOND = 1_000;

  private MeasureSubcommands() {}

  /** Returns the {@code measure} and {@code costs} subcommands of {@code tune}. */
  static List<Command<CommandContext>> subcommands() {
    return List.of(
        CommandContext.command("measure", "Measure the cost of migrating to other nodes")
            .details(
                "Writes, transfers, verifies and reads a test image of 8 MiB, and starts a program."
                    + " Nodes also do this automatically once a day. The load balancer uses the"
                    + " results until real migrations provide better figures.")
            .operands(TARGETS)
            .options(FROM)
            .examples("tune measure", "tune measure beta", "tune measure --from beta gamma")
            .does(context ->
                printCosts(
                    context,
                    measure(
                        context, context.arguments().text(FROM), context.arguments().operands()))),
        CommandContext.command("costs", "Show the known migration costs between nodes")
            .examples("tune costs", "tune costs --json")
            .does(context -> {
              JsonValue page = context.client().execute(Request.get("/links")).json();
              return printCosts(context, page);
            }));
  }

  static Command<CommandContext> prepTuneCommand() {
    return CommandContext.command("prep_tune", "Check that nodes are ready for 'tune measure'")
        .details(
            "MOSIX required one node of each pair to be prepared for a measurement. Mosey needs no"
                + " preparation, so this command only reports whether each node is up, and its"
                + " load. A busy node gives slower results than an idle one.")
        .operands(TARGETS)
        .examples("prep_tune", "prep_tune beta")
        .does(MeasureSubcommands::checkReadiness);
  }

  static Command<CommandContext> tuneMosixCommand() {
    return CommandContext.command("tune_mosix", "Measure migration costs between all nodes")
        .details("Runs 'tune measure' from each node in turn.")
        .examples("tune_mosix")
        .does(MeasureSubcommands::measureAll);
  }

  private static JsonValue measure(CommandContext context, String source, List<String> targets) {
    JsonValue.Members body = new JsonValue.Members();
    if (source != null) {
      body.put("from", JobIds.parseNodeName(source));
    }
    if (!targets.isEmpty()) {
      body.put("to", targets.stream().map(JobIds::parseNodeName).toList());
    }
    int linkCount = targets.isEmpty() ? upNodeNames(context).size() : targets.size();
    Request request = Request.json("POST", "/links", body);
    return context
        .client()
        .execute(request.withExtraTimeout(TIMEOUT_PER_LINK.multipliedBy(Math.max(1, linkCount))))
        .json();
  }

  private static int measureAll(CommandContext context) {
    List<Object> rows = new ArrayList<>();
    for (String source : upNodeNames(context)) {
      rows.addAll(measure(context, source, List.of()).get("items").items());
    }
    return printCosts(context, new JsonValue.Members().put("items", rows));
  }

  private static List<String> upNodeNames(CommandContext context) {
    List<String> names = new ArrayList<>();
    for (JsonValue node : fetchNodes(context)) {
      if (node.text("state", "").equals("up")) {
        names.add(node.text("name"));
      }
    }
    return names;
  }

  private static List<JsonValue> fetchNodes(CommandContext context) {
    return context.client().execute(Request.get("/nodes")).json().get("items").items();
  }

  private static int checkReadiness(CommandContext context) {
    List<String> requestedNames =
        context.arguments().operands().stream().map(JobIds::parseNodeName).toList();
    List<JsonValue> nodes = new ArrayList<>(fetchNodes(context));
    for (String name : requestedNames) {
      if (nodes.stream().noneMatch(node -> name.equals(node.text("name")))) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no such node: " + name,
            "run 'mosctl status' to list nodes");
      }
    }
    nodes.removeIf(
        node -> !requestedNames.isEmpty() && !requestedNames.contains(node.text("name")));
    List<JsonValue> items = new ArrayList<>();
    boolean areAllReady = true;
    for (JsonValue node : nodes) {
      boolean isUp = node.text("state", "").equals("up");
      areAllReady &= isUp;
      items.add(
          new JsonValue.Members()
              .put("name", node.text("name"))
              .put("ready", isUp)
              .put("state", node.text("state", "away"))
              .put("load", node.has("load") ? node.get("load") : null));
    }
    switch (context.format()) {
      case JSON -> context.printJson(new JsonValue.Members().put("items", items));
      case QUIET ->
          items.stream()
              .filter(node -> node.isTrue("ready"))
              .forEach(node -> context.out().println(node.text("name")));
      case TABLE, WIDE -> items.forEach(node -> context.out().println(describeReadiness(node)));
    }
    return areAllReady ? 0 : Failure.REFUSED;
  }

  private static String describeReadiness(JsonValue node) {
    return node.text("name")
        + (node.isTrue("ready")
            ? " is ready to be measured; its load is " + Units.formatHundredths(node.number("load"))
            : " cannot be measured: its state is " + node.text("state"));
  }

  private static int printCosts(CommandContext context, JsonValue page) {
    if (context.format() == OutputFormat.JSON) {
      context.printJson(page);
      return 0;
    }
    if (context.format() == OutputFormat.QUIET) {
      context.reportIgnored("costs have no quiet format", Common.OUTPUT);
    }
    Table table =
        new Table().column("FROM").column("TO").numericColumn("RTT").numericColumn("START");
    table
        .numericColumn("WRITE")
        .numericColumn("CARRY")
        .numericColumn("READ")
        .numericColumn("MEASURED");
    table.numericColumn("SETUP").numericColumn("MOVES");
    Instant now = Instant.now();
    for (JsonValue link : page.get("items").items()) {
      List<String> cells = new ArrayList<>();
      cells.add(link.text("from"));
      cells.add(link.text("to"));
      cells.add(formatMillis(link.number("round_trip_ms")));
      cells.add(formatMillis(link.number("start_ms")));
      cells.add(formatRate(link.number("write_bytes_per_second")));
      cells.add(formatRate(link.number("carry_bytes_per_second")));
      cells.add(formatRate(link.number("read_bytes_per_second")));
      cells.add(
          link.has("measured_at")
              ? Units.formatDuration(Units.secondsSince(link.text("measured_at"), now)) + " ago"
              : null);
      cells.add(formatMillis(link.number("setup_ms")));
      cells.add(link.number("moves") > 0 ? link.text("moves") : null);
      table.row(cells);
    }
    context.printTable(table);
    return 0;
  }

  private static String formatMillis(double value) {
    if (Double.isNaN(value)) {
      return null;
    }
    return value < MILLIS_PER_SECOND
        ? String.format(Locale.ROOT, "%.2f ms", value)
        : String.format(Locale.ROOT, "%.2f s", value / MILLIS_PER_SECOND);
  }

  private static String formatRate(double bytesPerSecond) {
    return Double.isNaN(bytesPerSecond)
        ? null
        : String.format(Locale.ROOT, "%.0f MB/s", bytesPerSecond / BYTES_PER_MB);
  }
}
