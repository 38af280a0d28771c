package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.queue.JobIds;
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
            "SUPERVISION is weak if no C compiler was available to build the process supervisor."
                + " Processes that detach themselves may then outlive the node's daemon.",
            "MEMORY is kernel if the kernel prevents a command from using more memory than it"
                + " requested. It is watched if the daemon polls instead, and kills such a command"
                + " within seconds.")
        .operands(NODE)
        .examples("features", "features beta", "features -o json")
        .does(Features::run);
  }

  private static int run(CommandContext run) {
    List<String> wanted = run.in().operands().stream().map(JobIds::node).toList();
    JsonValue all = run.client().ask(Request.get("/features")).json();
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : wanted) {
      nodes.add(find(all, name));
    }
    List<JsonValue> shown = wanted.isEmpty() ? all.get("items").items() : nodes;
    switch (run.mode()) {
      case JSON -> run.json(wanted.isEmpty() ? all : new JsonValue.Members().put("items", nodes));
      case QUIET -> shown.forEach(node -> run.out().println(node.text("node")));
      case TABLE, WIDE -> {
        if (wanted.isEmpty()) {
          table(run, all);
        } else {
          nodes.forEach(node -> whole(run, node));
        }
      }
    }
    return 0;
  }

  private static JsonValue find(JsonValue all, String name) {
    for (JsonValue node : all.get("items").items()) {
      if (name.equals(node.text("node"))) {
        return node;
      }
    }
    for (JsonValue away : all.get("incomplete").items()) {
      if (name.equals(away.asText())) {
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

  private static void table(CommandContext run, JsonValue all) {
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
    for (JsonValue node : all.get("items").items()) {
      table.row(
          List.of(
              node.text("node", "-"),
              words(node.get("roles")),
              words(node.get("kinds")),
              node.text("supervision", "-"),
              node.text("memory", "-"),
              node.text("cgroup", "-"),
              node.text("store", "-"),
              has(node),
              String.join(" ", node.get("engines").members().keySet())));
    }
    run.table(table);
    JsonValue common = all.get("cluster");
    run.out()
        .println(
            "available on all hosts: kinds "
                + words(common.get("kinds"))
                + "; engines "
                + words(common.get("engines")));
    run.notes(all);
  }

  /**
   * Formats the resources and labels that --need and --where can request, e.g. {@code gpu=2 ssd}.
   */
  static String has(JsonValue node) {
    List<String> words = new ArrayList<>();
    node.get("resources")
        .members()
        .forEach((name, amount) -> words.add(name + "=" + JsonValue.of(amount.asNumber())));
    words.addAll(node.texts("labels"));
    return words.isEmpty() ? "-" : String.join(" ", words);
  }

  private static void whole(CommandContext run, JsonValue node) {
    run.out().println(node.text("node", "-"));
    for (Map.Entry<String, JsonValue> each : node.members().entrySet()) {
      JsonValue value = each.getValue();
      if (each.getKey().equals("node")) {
        continue;
      }
      if (value.members().isEmpty()) {
        String text = value.items().isEmpty() ? value.asText() : words(value);
        run.out().println("  " + each.getKey() + ": " + text);
      } else {
        run.out().println("  " + each.getKey() + ":");
        value
            .members()
            .forEach((name, one) -> run.out().println("    " + name + ": " + one.asText()));
      }
    }
  }

  private static String words(JsonValue list) {
    String words = String.join(" ", list.items().stream().map(JsonValue::asText).toList());
    return words.isEmpty() ? "-" : words;
  }
}
