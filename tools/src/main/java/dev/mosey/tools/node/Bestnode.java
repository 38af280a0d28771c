package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.util.List;

/** {@code bestnode}: prints the node on which a new task would be placed. */
public final class Bestnode {
  private static final Option MEMORY =
      Option.value("-m", "MB", "Require this much memory per process, e.g. 500 or 2G.");
  private static final Option CORES =
      Option.value("-c, --cores", "N", "Require N cores per process (default: 1).");
  private static final Option WAIT = Option.flag("-w", "Wait until a suitable node is available.");
  private static final Option VERBOSE =
      Option.flag("-v", "Show why each node was chosen, and its load after the placement.");
  private static final Option COUNT =
      Option.value(
          "-p",
          "N",
          "Choose a node for each of N processes, allowing for the load of the earlier ones.");
  private static final Option GRID =
      Option.flag("-G", "Ignored: use setcl to choose the clusters where jobs may run.");
  private static final Option AS_NUMBER =
      Option.flag("-n, -u", "Ignored: nodes are always shown by name.");
  private static final long POLL_INTERVAL_MILLIS = 1_000;

  private Bestnode() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("bestnode", "Print the best node for a new process")
        .alias("mosbestnode")
        .options(MEMORY, CORES, WAIT, VERBOSE, COUNT, GRID, AS_NUMBER)
        .exits(
            "0:success",
            "1:no node can accept the process",
            "2:usage error",
            "3:no node is reachable")
        .examples("bestnode", "bestnode -v -m 2G", "bestnode -p 4", "ssh $(bestnode) uptime")
        .does(Bestnode::run);
  }

  private static int run(CommandContext context) {
    context.reportIgnored("use setcl to choose the clusters where jobs may run", GRID);
    if (context.arguments().has(AS_NUMBER)) {
      context.printNote("ignoring -n and -u: nodes are always shown by name");
    }
    StringBuilder query = new StringBuilder("/nodes/best?");
    if (context.arguments().has(MEMORY)) {
      double megabytes = Units.parseMegabytes("-m", context.arguments().text(MEMORY));
      context.printNoteIfAny(Units.smallSizeWarning("-m", context.arguments().text(MEMORY)));
      query.append("memory_mb=").append(Math.round(Math.ceil(megabytes))).append('&');
    }
    Long cores = context.arguments().number(CORES, 0, 1_000_000);
    if (cores != null) {
      query.append("cores=").append(cores).append('&');
    }
    Long count = context.arguments().number(COUNT, 1, 10_000);
    query.append("count=").append(count == null ? 1 : count);
    JsonValue response = fetchBestNodes(context, query.toString());
    List<JsonValue> nodes = response.get("nodes").items();
    if (nodes.isEmpty()) {
      throw new Failure(
          Failure.REFUSED,
          "none",
          "no node can accept the process right now",
          "add -w to wait until a node is available");
    }
    switch (context.format()) {
      case JSON -> context.printJson(response);
      case QUIET -> nodes.forEach(node -> context.out().println(node.text("node")));
      case TABLE, WIDE -> print(context, nodes);
    }
    return 0;
  }

  private static JsonValue fetchBestNodes(CommandContext context, String path) {
    while (true) {
      JsonValue response = context.client().execute(Request.get(path)).json();
      if (!context.arguments().has(WAIT) || !response.get("nodes").items().isEmpty()) {
        return response;
      }
      try {
        // sleeps because there is no notification when a node becomes available
        Thread.sleep(POLL_INTERVAL_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return response;
      }
    }
  }

  private static void print(CommandContext context, List<JsonValue> nodes) {
    if (!context.arguments().has(VERBOSE)) {
      nodes.forEach(node -> context.out().println(node.text("node")));
      return;
    }
    Table table = new Table().column("NODE").numericColumn("LOAD").column("WHY").wrapLastColumn();
    for (JsonValue node : nodes) {
      table.row(
          List.of(
              node.text("node", "-"),
              Units.formatHundredths(node.number("load_after")),
              node.text("why", "-")));
    }
    context.printTable(table);
  }
}
