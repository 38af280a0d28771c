package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** {@code mosctl systems}: lists and deletes the copies of installed software. */
final class SystemsCommand {
  private static final Option CLEAR =
      Option.flag("--clear", "First delete unneeded copies, and private files in the others.");
  private static final Duration CLEAR_TIMEOUT = Duration.ofMinutes(5);

  private SystemsCommand() {}

  static Command<CommandContext> command() {
    return CommandContext.command("systems", "List or clear the copies of installed software")
        .details(
            "Jobs with --system home run in these copies. A node stores equal files once, so the"
                + " sizes do not add up.")
        .operands(Operand.any("NODE", Values.NODE, "Nodes that store the copies (default: all)."))
        .options(CLEAR)
        .examples("mosctl systems", "mosctl systems --clear beta")
        .does(SystemsCommand::run);
  }

  private static int run(CommandContext context) {
    List<String> named =
        context.arguments().operands().stream().map(JobIds::parseNodeName).toList();
    named.forEach(node -> context.client().execute(Request.get("/nodes/" + node)).json());
    if (context.arguments().has(CLEAR)) {
      List<String> nodes = named.isEmpty() ? answeringNodes(context) : named;
      nodes.forEach(node ->
          context
              .client()
              .execute(Request.post("/systems/" + node + "/clear").withExtraTimeout(CLEAR_TIMEOUT))
              .json());
    }
    JsonValue all = list(context);
    Predicate<String> isSelected = node -> named.isEmpty() || named.contains(node);
    List<String> unanswered = all.texts("incomplete").stream().filter(isSelected).toList();
    JsonValue.Members page =
        new JsonValue.Members()
            .put(
                "items",
                all.get("items").items().stream()
                    .filter(item -> isSelected.test(item.text("node")))
                    .toList())
            .put("incomplete", unanswered.isEmpty() ? null : unanswered);
    List<String> notes = new ArrayList<>();
    unanswered.forEach(node -> notes.add(node + " is unreachable or runs an older Mosey"));
    if (context.arguments().has(CLEAR) && !page.get("items").items().isEmpty()) {
      notes.add("kept the copies that are in use, or were within the last ten seconds");
    }
    page.put("notes", notes.isEmpty() ? null : notes);
    return context.printPage(page, "snapshot", items -> print(context, items));
  }

  private static List<String> answeringNodes(CommandContext context) {
    List<String> unanswered = list(context).texts("incomplete");
    return context.client().execute(Request.get("/status")).json().texts("cluster").stream()
        .filter(node -> !unanswered.contains(node))
        .toList();
  }

  private static JsonValue list(CommandContext context) {
    return context.client().execute(Request.get("/systems")).json();
  }

  private static void print(CommandContext context, List<JsonValue> items) {
    Table table =
        new Table()
            .column("NODE")
            .column("HOME")
            .column("SNAPSHOT")
            .numericColumn("FILES")
            .numericColumn("SIZE")
            .column("STATE")
            .wrapLastColumn();
    for (JsonValue item : items) {
      String state =
          switch (item.text("state")) {
            case "copying" -> "copying, " + item.text("percent") + "%";
            case "ready" -> item.isTrue("in_use") ? "ready, in use" : "ready";
            default -> item.text("state") + ": " + item.text("reason", "-");
          };
      table.row(
          List.of(
              item.text("node"),
              item.text("home"),
              item.text("snapshot"),
              item.text("files", "-"),
              item.has("bytes") ? Units.formatSize(item.number("bytes") / (1 << 20)) : "-",
              state));
    }
    context.printTable(table);
  }
}
