package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** {@code mosctl doctor}: prints a node's diagnosis of the cluster. */
final class DoctorCommand {
  private static final Duration TIMEOUT = TimeFactor.scale(Duration.ofSeconds(45));

  private DoctorCommand() {}

  static Command<CommandContext> command() {
    return CommandContext.command("doctor", "Check the cluster and suggest fixes")
        .details(
            "Checks the ports between all pairs of nodes, clocks, versions, user accounts, network"
                + " mounts, work directories, FUSE, CRIU, CPU compatibility, cgroups, GPUs, system"
                + " settings, and whether tasks are saved before a machine sleeps. Apply each fix"
                + " on the nodes that the problem names. If no node is reachable, checks this"
                + " machine's configuration and service instead.",
            "In a multi-user cluster, up to 200 accounts are compared: yours, those of recent"
                + " users, and those in /etc/passwd on the node you are connected to.",
            "Errors, including unreachable nodes, give exit status 1; warnings do not. With -o"
                + " quiet, prints the nodes that have errors.")
        .operands(
            Operand.maybe(
                "DIRECTORY", Values.DIRECTORY, "Also verify that all hosts share this directory."))
        .examples("mosctl doctor", "mosctl doctor /data")
        .does(DoctorCommand::run);
  }

  private static int run(CommandContext context) {
    List<String> operands = context.arguments().operands();
    String query =
        operands.isEmpty()
            ? ""
            : "?directory="
                + Pages.encode(
                    context
                        .caller()
                        .directory()
                        .resolve(operands.getFirst())
                        .normalize()
                        .toString());
    Response response;
    try {
      response = context.client().execute(Request.get("/doctor" + query).withExtraTimeout(TIMEOUT));
    } catch (Failure failure) {
      if (failure.exit() != Failure.UNREACHED) {
        throw failure;
      }
      print(context, OfflineDiagnosis.of(context, failure));
      return Failure.UNREACHED;
    }
    if (response.status() == 404) {
      throw Failure.refused(
          "the node at " + response.endpoint() + " is too old to check the cluster",
          "upgrade it, or choose another node with --node URL");
    }
    JsonValue diagnosis = response.json();
    print(context, diagnosis);
    return errors(diagnosis).findAny().isPresent() ? Failure.REFUSED : 0;
  }

  private static Stream<JsonValue> errors(JsonValue diagnosis) {
    return diagnosis.get("items").items().stream()
        .filter(finding -> "error".equals(finding.text("severity")));
  }

  private static void print(CommandContext context, JsonValue diagnosis) {
    switch (context.format()) {
      case JSON -> context.printJson(diagnosis);
      case QUIET ->
          errors(diagnosis)
              .flatMap(finding -> finding.texts("nodes").stream())
              .distinct()
              .forEach(context.out()::println);
      case TABLE, WIDE -> printReport(context, diagnosis);
    }
  }

  private static void printReport(CommandContext context, JsonValue diagnosis) {
    boolean isWide = context.format() == OutputFormat.WIDE;
    Table table =
        new Table().column("CHECK").column("RESULT").column("CHECKED").column("UNCHECKED");
    for (JsonValue check : diagnosis.get("checks").items()) {
      List<String> unchecked = check.texts("unchecked");
      List<String> checked =
          diagnosis.texts("nodes").stream().filter(node -> !unchecked.contains(node)).toList();
      table.row(
          List.of(
              check.text("check"),
              check.text("status"),
              isWide ? join(checked) : Integer.toString(checked.size()),
              join(unchecked)));
    }
    context.printTable(table);
    for (JsonValue finding : diagnosis.get("items").items()) {
      context.out().println();
      context
          .out()
          .println(
              Table.printable(
                  "%s: %s on %s: %s"
                      .formatted(
                          finding.text("severity"),
                          finding.text("check"),
                          join(finding.texts("nodes")),
                          finding.text("message"))));
      context.out().println("  fix: " + Table.printable(finding.text("fix")));
    }
  }

  private static String join(List<String> nodes) {
    return nodes.isEmpty() ? "-" : String.join(",", nodes);
  }
}
