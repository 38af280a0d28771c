package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** {@code features}: shows the capabilities of each node, and those common to all hosts. */
public final class Features {
  private static final Operand NODE =
      Operand.any(
          "NODE", Values.NODE, "Nodes to show in full detail (default: a summary of all nodes).");

  private Features() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("features", "Show the capabilities of each node")
        .details(
            "For each node, shows its roles, the kinds of programs it can run (KINDS), how it"
                + " supervises them and enforces memory limits, its cgroup version, its job store,"
                + " the resources and labels that jobs can request with 'mosq submit --need' and"
                + " '--where' (HAS), and which of the programs listed in mosd.gateway.engines are"
                + " installed (ENGINES). Name a node to see its limits as well.",
            "The last line lists the capabilities common to all nodes that run jobs. A job that"
                + " needs nothing else can run on any of them.",
            "SUPERVISION is weak on a node of an older version that was built without a C compiler."
                + " Processes that detach themselves may then outlive the node's daemon.",
            "MEMORY is kernel if the kernel prevents a command from using more memory than it"
                + " requested. It is watched if the daemon polls instead, and kills such a command"
                + " within seconds.")
        .operands(NODE)
        .examples("features", "features beta", "features -o json")
        .does(Features::run);
  }

  private static int run(CommandContext context) {
    List<String> requestedNames =
        context.arguments().operands().stream().map(JobIds::parseNodeName).toList();
    JsonValue response = context.client().execute(Request.get("/features")).json();
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : requestedNames) {
      nodes.add(findNode(response, name));
    }
    List<JsonValue> selectedNodes =
        requestedNames.isEmpty() ? response.get("items").items() : nodes;
    switch (context.format()) {
      case JSON ->
          context.printJson(
              requestedNames.isEmpty() ? response : new JsonValue.Members().put("items", nodes));
      case QUIET -> selectedNodes.forEach(node -> context.out().println(node.text("node")));
      case TABLE, WIDE -> {
        if (requestedNames.isEmpty()) {
          printTable(context, response);
        } else {
          nodes.forEach(node -> printDetails(context, node));
        }
      }
    }
    return 0;
  }

  private static JsonValue findNode(JsonValue response, String name) {
    for (JsonValue node : response.get("items").items()) {
      if (name.equals(node.text("node"))) {
        return node;
      }
    }
    for (JsonValue unreachableNode : response.get("incomplete").items()) {
      if (name.equals(unreachableNode.asText())) {
        throw new Failure(
            Failure.REFUSED,
            "away",
            "node " + name + " is unreachable",
            "run 'mosctl status' to see which nodes are up");
      }
    }
    throw new Failure(
        Failure.REFUSED, "not_found", "no such node: " + name, "run 'mosctl status' to list nodes");
  }

  private static void printTable(CommandContext context, JsonValue response) {
    Table table =
        new Table()
            .column("NODE")
            .column("ROLES")
            .column("KINDS")
            .column("SUPERVISION")
            .column("MEMORY")
            .column("CGROUP")
            .column("STORE")
            .column("HAS")
            .column("ENGINES");
    for (JsonValue node : response.get("items").items()) {
      table.row(
          List.of(
              node.text("node", "-"),
              joinItems(node.get("roles")),
              joinItems(node.get("kinds")),
              node.text("supervision", "-"),
              node.text("memory", "-"),
              node.text("cgroup", "-"),
              node.text("store", "-"),
              formatResourcesAndLabels(node),
              String.join(" ", node.get("engines").members().keySet())));
    }
    context.printTable(table);
    JsonValue commonFeatures = response.get("cluster");
    context
        .out()
        .println(
            "available on all hosts: kinds "
                + joinItems(commonFeatures.get("kinds"))
                + "; engines "
                + joinItems(commonFeatures.get("engines")));
    context.printNotes(response);
  }

  /**
   * Formats the resources and labels that --need and --where can request, e.g. {@code gpu=2 ssd}.
   */
  static String formatResourcesAndLabels(JsonValue node) {
    List<String> parts = new ArrayList<>();
    node.get("resources")
        .members()
        .forEach((name, amount) -> parts.add(name + "=" + JsonValue.of(amount.asNumber())));
    parts.addAll(node.texts("labels"));
    return parts.isEmpty() ? "-" : String.join(" ", parts);
  }

  private static void printDetails(CommandContext context, JsonValue node) {
    context.out().println(node.text("node", "-"));
    for (Map.Entry<String, JsonValue> entry : node.members().entrySet()) {
      JsonValue value = entry.getValue();
      if (entry.getKey().equals("node")) {
        continue;
      }
      if (value.members().isEmpty()) {
        String text = value.items().isEmpty() ? value.asText() : joinItems(value);
        context.out().println("  " + entry.getKey() + ": " + text);
      } else {
        context.out().println("  " + entry.getKey() + ":");
        value
            .members()
            .forEach(
                (name, member) -> context.out().println("    " + name + ": " + member.asText()));
      }
    }
  }

  private static String joinItems(JsonValue list) {
    String text = String.join(" ", list.items().stream().map(JsonValue::asText).toList());
    return text.isEmpty() ? "-" : text;
  }
}
