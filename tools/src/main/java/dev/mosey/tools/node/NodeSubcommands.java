package dev.mosey.tools.node;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;

/** Implements the {@code mosctl} subcommands that query and control nodes. */
final class NodeSubcommands {
  private static final double DEFAULT_DEADLINE_SECONDS = 60;
  private static final double BACKUP_TIMEOUT_SECONDS = 3_600;
  private static final Duration ADOPTION_TIMEOUT = Duration.ofSeconds(60);

  private NodeSubcommands() {}

  static int localStatus(CommandContext context) {
    return context.printPage(
        fetchNodes(context, targetNodeNames(context)), "name", nodes -> print(context, nodes));
  }

  static int status(CommandContext context) {
    List<String> names = context.arguments().operands();
    JsonValue page = names.isEmpty() ? fetchAllNodes(context) : fetchNodes(context, names);
    return context.printPage(
        page,
        "name",
        nodes -> {
          print(context, nodes);
          if (context.format() == OutputFormat.WIDE) {
            printLiveMigrationHint(context, nodes);
          }
        });
  }

  private static JsonValue fetchAllNodes(CommandContext context) {
    return Pages.fetchAll(context.client(), "/nodes", Long.MAX_VALUE);
  }

  private static JsonValue fetchNodes(CommandContext context, List<String> names) {
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : names) {
      nodes.add(context.client().execute(Request.get("/nodes/" + parseNodeName(name))).json());
    }
    return new JsonValue.Members().put("items", nodes);
  }

  private static void printLiveMigrationHint(CommandContext context, List<JsonValue> nodes) {
    List<JsonValue> hosts =
        nodes.stream()
            .filter(node -> node.text(NodeKey.STATE, "").equals("up") && node.has(NodeKey.SLOTS))
            .toList();
    if (hosts.isEmpty()) {
      return;
    }
    List<String> unsupportedHosts =
        hosts.stream()
            .filter(node -> !node.texts(NodeKey.LABELS).contains(Resources.MOVES_ANY))
            .map(node -> node.text(NodeKey.NAME))
            .toList();
    if (unsupportedHosts.isEmpty()) {
      context.printNote(
          "live migration is available; submit jobs with 'mosq submit --move transparent' to use"
              + " it");
    } else {
      context.printNote(
          "live migration is not available on "
              + String.join(", ", unsupportedHosts)
              + "; run 'features "
              + unsupportedHosts.getFirst()
              + "' to see why");
    }
  }

  private static void print(CommandContext context, List<JsonValue> nodes) {
    boolean isWide = context.format() == OutputFormat.WIDE;
    Table table = new Table().column("NODE").column("STATE").column("MODE").numericColumn("LOAD");
    table
        .numericColumn("SPEED")
        .numericColumn("CORES")
        .numericColumn("RUN")
        .numericColumn("WAIT")
        .numericColumn("FREE");
    table.numericColumn("MEM").numericColumn("AGE");
    if (isWide) {
      table
          .numericColumn("SWAP")
          .numericColumn("CPU%")
          .numericColumn("MEM%")
          .numericColumn("IO%")
          .column("STAY")
          .column("ADDRESS");
      table.column("HTTP").column("VERSION").column("HAS");
    }
    table.column("NOTE");
    for (JsonValue node : nodes) {
      List<String> cells = new ArrayList<>();
      cells.add(node.text(NodeKey.NAME));
      cells.add(node.text(NodeKey.STATE));
      cells.add(NodeText.mode(node));
      cells.add(Units.formatHundredths(node.number(NodeKey.LOAD)));
      cells.add(Units.formatHundredths(node.number(NodeKey.SPEED)));
      cells.add(node.text(NodeKey.CORES));
      cells.add(NodeText.slots(node));
      cells.add(node.text(NodeKey.WAITING));
      cells.add(Units.formatSize(node.number(NodeKey.MEMORY_FREE_MB)));
      cells.add(Units.formatSize(node.number(NodeKey.MEMORY_TOTAL_MB)));
      cells.add(Units.formatDuration(node.number(NodeKey.AGE_SECONDS)));
      if (isWide) {
        cells.add(
            node.number(NodeKey.SWAP_TOTAL_MB) > 0
                ? Units.formatSize(node.number(NodeKey.SWAP_FREE_MB))
                : node.has(NodeKey.SWAP_TOTAL_MB) ? "none" : null);
        for (String resource : List.of("cpu", "memory", "io")) {
          cells.add(Units.formatHundredths(node.get(NodeKey.PRESSURE).number(resource)));
        }
        cells.add(!node.has(NodeKey.STAY) ? null : node.isTrue(NodeKey.STAY) ? "yes" : "no");
        cells.add(node.text(NodeKey.ADDRESS));
        cells.add(node.text(NodeKey.HTTP));
        cells.add(node.text(NodeKey.VERSION));
        cells.add(Features.formatResourcesAndLabels(node));
      }
      cells.add(formatNotes(context, node));
      table.row(cells);
    }
    if (context.printTable(table)) {
      // Notes go to standard error, so that standard output keeps one line per node.
      nodes.stream()
          .filter(node -> !formatNotes(context, node).isEmpty())
          .forEach(node ->
              context.printNote(node.text(NodeKey.NAME) + ": " + formatNotes(context, node)));
    }
    if (isWide) {
      nodes.forEach(node -> printLoadReportAges(context, node));
      for (JsonValue node : nodes) {
        node.get(NodeKey.GPUS)
            .items()
            .forEach(gpu ->
                context.out().println(node.text(NodeKey.NAME) + ": GPU " + NodeText.gpu(gpu)));
      }
    }
  }

  /**
   * Prints the age of the load reports that a node has received. Only the connected node provides
   * this.
   */
  private static void printLoadReportAges(CommandContext context, JsonValue node) {
    JsonValue ages = node.get(NodeKey.AGES);
    if (Double.isNaN(ages.number("average"))) {
      return;
    }
    String summary =
        String.format(
            Locale.ROOT,
            "%s: load reports from other nodes are %.2f s old on average, %.2f s at most",
            node.text(NodeKey.NAME),
            ages.number("average"),
            ages.number("maximal"));
    // The expected age is undefined for a cluster of two nodes.
    double expectedAge = ages.number("expected");
    String expectedText =
        Double.isNaN(expectedAge)
            ? ""
            : String.format(Locale.ROOT, " (expected average: %.2f s)", expectedAge);
    context.out().println();
    context
        .out()
        .println(summary + expectedText + "; " + node.text(NodeKey.MOVES_PAY, "no migrations yet"));
  }

  private static String formatNotes(CommandContext context, JsonValue node) {
    List<String> notes = new ArrayList<>();
    if (node.has(NodeKey.AWAY)) {
      notes.add(
          NodeText.absence(node) + " since " + context.localizeTimes(node.text(NodeKey.AWAY)));
    }
    notes.addAll(NodeText.problems(node));
    if (node.has(NodeKey.CLOSED)) {
      notes.add("not accepting guests: " + node.text(NodeKey.CLOSED));
    }
    NodeText.copies(node).forEach(copy -> notes.add("copying the " + copy));
    if (node.has(NodeKey.LEFT_OUT)) {
      notes.add("temporarily excluded: " + node.text(NodeKey.LEFT_OUT));
    }
    String supervision = node.text(NodeKey.SUPERVISION, "native");
    if (!supervision.equals("native")) {
      notes.add("supervision " + supervision);
    }
    List<String> unreadableSources = node.texts(NodeKey.UNREAD);
    if (!unreadableSources.isEmpty()) {
      notes.add("cannot read " + String.join(", ", unreadableSources));
    }
    if (node.number(NodeKey.CAUTION) > 1) {
      notes.add(node.text(NodeKey.MOVES_PAY, ""));
    }
    if (node.isTrue(NodeKey.STAY)) {
      notes.add("stay (no automatic migration)");
    }
    return String.join("; ", notes);
  }

  /**
   * Runs a subcommand that maps to the node action of the same name, such as block, drain or
   * shutdown.
   */
  static int runNodeAction(CommandContext context) {
    String deadlineText = context.arguments().text(Mosctl.DEADLINE);
    double deadlineSeconds =
        deadlineText == null ? DEFAULT_DEADLINE_SECONDS : context.seconds(Mosctl.DEADLINE);
    JsonValue.Members body =
        new JsonValue.Members().put("reason", context.arguments().text(Mosctl.REASON));
    if (deadlineText != null) {
      body.put("deadline_seconds", deadlineSeconds);
    }
    Duration timeout = Duration.ofMillis((long) (deadlineSeconds * 1000));
    return sendToEachNode(
        context,
        context.arguments().operands(),
        context.arguments().command().name(),
        body,
        timeout);
  }

  static int setSpeed(CommandContext context) {
    double speed = Double.NaN;
    try {
      speed = Double.parseDouble(context.arguments().operand());
    } catch (NumberFormatException notANumber) {
      // NaN fails the range check below.
    }
    if (!(speed >= 0.01 && speed <= 100)) {
      throw Failure.usage(
          "invalid speed '"
              + context.arguments().operand()
              + "': expected a number from 0.01 to 100",
          "give the speed before the node, e.g. 'mosctl setspeed 1.5 beta'");
    }
    List<String> operands = context.arguments().operands();
    JsonValue.Members body = new JsonValue.Members().put("speed", speed);
    return sendToEachNode(
        context, operands.subList(1, operands.size()), "setspeed", body, Duration.ZERO);
  }

  static int backup(CommandContext context) {
    List<String> operands = context.arguments().operands();
    String target = directoryOperand(context, "DIRECTORY");
    // The node responds only after it has copied and synced all data.
    JsonValue.Members body =
        new JsonValue.Members()
            .put("directory", target)
            .put("deadline_seconds", BACKUP_TIMEOUT_SECONDS);
    Duration timeout = Duration.ofSeconds((long) BACKUP_TIMEOUT_SECONDS);
    return sendToEachNode(context, operands.subList(1, operands.size()), "backup", body, timeout);
  }

  static int adopt(CommandContext context) {
    List<String> operands = context.arguments().operands();
    if (operands.size() > 2) {
      throw Failure.usage(
          "adopt accepts only one node",
          "name the node whose machine has the disk: 'mosctl adopt DIR NODE'");
    }
    String directory = directoryOperand(context, "DIR");
    JsonValue.Members body = new JsonValue.Members().put("directory", directory);
    return sendToEachNode(
        context, operands.subList(1, operands.size()), "adopt", body, ADOPTION_TIMEOUT);
  }

  private static String directoryOperand(CommandContext context, String label) {
    String operand = context.arguments().operand();
    if (operand.isEmpty()) {
      throw Failure.usage(label + " must not be empty", /* hint= */ null);
    }
    return context.caller().resolveFile(operand).toString();
  }

  static int wake(CommandContext context) {
    return sendToEachNode(
        context, context.arguments().operands(), "wake", new JsonValue.Members(), Duration.ZERO);
  }

  static int forget(CommandContext context) {
    List<String> names = context.arguments().operands();
    names.forEach(NodeSubcommands::parseNodeName);
    if (!context.arguments().has(Mosctl.YES) && context.caller().terminal().in()) {
      confirm(context, names);
    }
    return sendToEachNode(context, names, "forget", new JsonValue.Members(), Duration.ZERO);
  }

  private static void confirm(CommandContext context, List<String> names) {
    context
        .caller()
        .err()
        .print(
            "mosctl: declare "
                + String.join(", ", names)
                + " permanently dead? If a node is still running, its tasks may run twice. [y/N] ");
    context.caller().err().flush();
    int answer;
    try {
      answer = context.caller().in().read();
    } catch (IOException closed) {
      answer = -1;
    }
    if (answer != 'y' && answer != 'Y') {
      throw Failure.refused("nothing was done", /* hint= */ null);
    }
  }

  private static int sendToEachNode(
      CommandContext context,
      List<String> operands,
      String action,
      JsonValue body,
      Duration timeout) {
    boolean targetsConnectedNode = operands.isEmpty();
    List<JsonValue> results = new ArrayList<>();
    for (String name : targetNodeNames(context, operands)) {
      String path = "/nodes/" + name + "/" + action;
      Function<Request, Response> client =
          targetsConnectedNode ? context.client()::executeOnCurrent : context.client()::execute;
      JsonValue response =
          (action.equals("drain") || action.equals("expel")) && body.has("deadline_seconds")
              ? EvacuationRequests.send(context, client, path, body.number("deadline_seconds"))
              : client.apply(Request.json("POST", path, body).withExtraTimeout(timeout)).json();
      results.add(toResult(name, action, response));
    }
    return printResults(context, results);
  }

  /** Adds the node's name and a default message to a response. */
  private static JsonValue toResult(String name, String action, JsonValue response) {
    JsonValue.Members result = new JsonValue.Members();
    response.members().forEach(result::put);
    return result.put("node", name).put("message", response.text("message", action));
  }

  /**
   * Prints each node's result. Returns exit code 1 if any tasks remain or were not brought home.
   */
  static int printResults(CommandContext context, List<JsonValue> results) {
    boolean isIncomplete = false;
    for (JsonValue result : results) {
      String name = result.text("node");
      List<String> remainingIds = result.texts("left");
      List<String> remoteIds = result.texts("away");
      isIncomplete |= !(remainingIds.isEmpty() && remoteIds.isEmpty());
      String message = result.text("message");
      if (context.format().isHumanReadable()) {
        context.out().println(message.startsWith(name) ? message : name + ": " + message);
        if (!remainingIds.isEmpty()) {
          context.printNote("still on " + name + ": " + String.join(", ", remainingIds));
        }
        if (!remoteIds.isEmpty()) {
          context.printNote("not brought back to " + name + ": " + String.join(", ", remoteIds));
        }
      }
    }
    switch (context.format()) {
      case JSON ->
          context.printJson(
              results.size() == 1
                  ? results.getFirst()
                  : new JsonValue.Members().put("items", results));
      case QUIET -> results.forEach(result -> context.out().println(result.text("node")));
      case TABLE, WIDE -> {}
    }
    return isIncomplete ? Failure.REFUSED : 0;
  }

  /** Returns the nodes named on the command line, or else the connected node. */
  static List<String> targetNodeNames(CommandContext context) {
    return targetNodeNames(context, context.arguments().operands());
  }

  private static List<String> targetNodeNames(CommandContext context, List<String> operands) {
    return operands.isEmpty()
        ? List.of(connectedNodeName(context))
        : operands.stream().map(NodeSubcommands::parseNodeName).toList();
  }

  /**
   * Returns the name of the connected node. Fails as ambiguous if the user runs several local nodes
   * and has selected none.
   */
  private static String connectedNodeName(CommandContext context) {
    boolean isNodeSelected =
        context.arguments().has(Common.NODE) || context.caller().variable("MOSEY_NODE") != null;
    if (!isNodeSelected && context.client().endpoints().size() > 1) {
      List<String> localNodes =
          context.client().endpoints().stream().map(endpoint -> endpoint.node()).toList();
      List<String> exampleCommand =
          new ArrayList<>(List.of("mosctl", context.arguments().command().name()));
      exampleCommand.addAll(
          context.arguments().operands()); // A directory or speed operand precedes the node.
      exampleCommand.add(localNodes.getFirst());
      throw Failure.usage(
          "no node given, and several of your nodes run on this machine: "
              + String.join(", ", localNodes),
          "name the node, e.g. '" + String.join(" ", exampleCommand) + "'");
    }
    String name = context.client().executeOnCurrent(Request.get("/status")).json().text("node");
    if (name == null) {
      throw Failure.refused(
          context.client().current() + " did not report its node name",
          "give the node name as an argument");
    }
    return name;
  }

  private static String parseNodeName(String operand) {
    return JobIds.parseNodeName(operand);
  }

  static int printField(CommandContext context, String field) {
    List<String> names = targetNodeNames(context);
    List<JsonValue> results = new ArrayList<>();
    for (String name : names) {
      JsonValue node = context.client().execute(Request.get("/nodes/" + name)).json();
      results.add(new JsonValue.Members().put("node", name).put(field, node.get(field)));
      if (context.format() != OutputFormat.JSON) {
        String prefix =
            names.size() == 1 || context.format() == OutputFormat.QUIET ? "" : name + " ";
        context.out().println(prefix + Units.formatHundredths(node.number(field)));
      }
    }
    if (context.format() == OutputFormat.JSON) {
      context.printJson(
          results.size() == 1 ? results.getFirst() : new JsonValue.Members().put("items", results));
    }
    return 0;
  }

  static int whoIs(CommandContext context) {
    List<String> queries = context.arguments().operands();
    List<JsonValue> matches = new ArrayList<>();
    List<JsonValue> nodes = fetchAllNodes(context).get("items").items();
    for (JsonValue node : nodes) {
      if (queries.isEmpty()
          || queries.stream().anyMatch(query -> matchesNameOrAddress(node, query))) {
        matches.add(node);
      }
    }
    for (String query : queries) {
      if (nodes.stream().noneMatch(node -> matchesNameOrAddress(node, query))) {
        throw new Failure(
            Failure.REFUSED,
            "not_found",
            "no node has the name or address '" + query + "'",
            "run 'mosctl whois' to list names and addresses");
      }
    }
    Table table = new Table().column("NODE").column("ADDRESS").column("HTTP");
    List<JsonValue> items = new ArrayList<>();
    for (JsonValue node : matches) {
      table.row(
          List.of(
              node.text(NodeKey.NAME, "-"),
              node.text(NodeKey.ADDRESS, "-"),
              node.text(NodeKey.HTTP, "-")));
      items.add(
          new JsonValue.Members()
              .put("name", node.text(NodeKey.NAME))
              .put("address", node.text(NodeKey.ADDRESS))
              .put("http", node.text(NodeKey.HTTP)));
    }
    switch (context.format()) {
      case JSON -> context.printJson(new JsonValue.Members().put("items", items));
      case QUIET -> matches.forEach(node -> context.out().println(node.text(NodeKey.NAME)));
      case TABLE, WIDE -> context.printTable(table);
    }
    return 0;
  }

  private static boolean matchesNameOrAddress(JsonValue node, String query) {
    String address = node.text(NodeKey.ADDRESS, "");
    String host = address.substring(0, Math.max(0, address.lastIndexOf(':')));
    return query.equals(node.text(NodeKey.NAME))
        || query.equals(address)
        || query.equals(host)
        || query.equals(node.text(NodeKey.HTTP));
  }
}
