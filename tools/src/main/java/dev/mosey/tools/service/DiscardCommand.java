package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Objects;

/** Implements {@code mosixd discard}, which deletes the nodes of {@code mosixd start --local}. */
final class DiscardCommand {
  private static final Option FORCE =
      Option.flag("--force", "Discard the nodes even if other nodes may belong to their cluster.");

  private DiscardCommand() {}

  static Command<CommandContext> command() {
    return CommandContext.command("discard", "Stop and delete the trial cluster of 'start --local'")
        .details(
            "This deletes the nodes with their jobs, stored output and saved options. Files that"
                + " the jobs wrote, the logs and the cluster key stay. The next 'mosixd start'"
                + " creates one new node for the whole machine.")
        .options(FORCE)
        .examples("mosixd discard")
        .does(DiscardCommand::run);
  }

  private static int run(CommandContext context) {
    if (context.arguments().has(Common.NODE)) {
      throw Failure.usage(
          "discard does not take --node",
          "omit it to discard the whole trial cluster on this machine");
    }
    ServiceCommands service = new ServiceCommands(context);
    LocalNodeSettings nodes = service.nodes();
    List<String> names = nodes.trialNodes();
    if (names.isEmpty()) {
      throw Failure.refused(
          "you have no trial cluster on this machine",
          "if an earlier release created it, repeat 'mosixd start --local N' first");
    }
    if (!context.arguments().has(FORCE)) {
      checkIsolated(nodes);
    }
    List<RunNote> running =
        names.stream().map(service::findDaemon).filter(Objects::nonNull).toList();
    running.forEach(service.daemons()::stop);
    running.forEach(service.daemons()::terminate);
    long deadlineNanos = System.nanoTime() + (long) (ServiceCommands.STOP_TIMEOUT_SECONDS * 1e9);
    for (String name : names) {
      service.daemons().awaitPredecessor(name, deadlineNanos);
      if (!nodes.hasData(name)) {
        context.printNote(
            "the data directory of "
                + name
                + " is not in the default location; delete it manually");
      }
      nodes.deleteNode(name);
      nodes.write();
    }
    switch (context.format()) {
      case JSON ->
          context.printJson(
              new JsonValue.Members()
                  .put(
                      "items",
                      names.stream()
                          .map(name ->
                              new JsonValue.Members().put("name", name).put("state", "down"))
                          .toList()));
      case QUIET -> names.forEach(context.out()::println);
      case TABLE, WIDE -> context.out().println("discarded " + String.join(", ", names));
    }
    return 0;
  }

  /** Other members would keep listing the deleted nodes as away. */
  private static void checkIsolated(LocalNodeSettings nodes) {
    for (LocalNodeSettings.StartOptions node : nodes.all()) {
      boolean isTrialNode = nodes.trialNodes().contains(node.name());
      if (!isTrialNode || !NodeAddress.isLoopback(node.host())) {
        throw Failure.refused(
            "the trial cluster may have other members: "
                + node.name()
                + (isTrialNode ? " listens on the network" : " was not started with --local"),
            "finish or cancel the jobs of its nodes, add --force, then run 'mosctl forget NODE' for"
                + " each discarded node on a remaining member");
      }
    }
  }
}
