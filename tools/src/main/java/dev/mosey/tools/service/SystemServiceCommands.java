package dev.mosey.tools.service;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Directs each {@code mosixd} subcommand to the system service or to the caller's own nodes. */
final class SystemServiceCommands {
  private final CommandContext context;
  private final ServiceCommands commands;
  private final SystemdService service;

  private SystemServiceCommands(CommandContext context) {
    this.context = context;
    this.commands = new ServiceCommands(context);
    this.service = new SystemdService(context);
  }

  private static boolean targetsService(CommandContext context) {
    return Files.isDirectory(Path.of("/run/systemd/system")) && SystemdService.isSelected(context);
  }

  static int start(CommandContext context) {
    boolean describesNode =
        context.arguments().operands().stream().anyMatch(operand -> operand.startsWith("-"))
            || Stream.of(
                    Mosixd.LOCAL,
                    Mosixd.FRESH,
                    Mosixd.NAME,
                    Mosixd.HOST,
                    Mosixd.SEED,
                    Mosixd.SLOTS,
                    Mosixd.DATA)
                .anyMatch(context.arguments()::has);
    if (describesNode
        && !context.arguments().has(Common.KEY_DIR)
        && SystemService.isDefaultFor(context.caller().environment())) {
      context.printNote(
          "starting a personal node of root; to configure the mosd service, use mosconf");
    }
    return !describesNode && targetsService(context)
        ? new SystemServiceCommands(context).start()
        : ServiceCommands.start(context);
  }

  private int start() {
    context.reportIgnored("this command starts the service on this machine", Common.NODE);
    context.reportIgnored("for the service, run 'systemctl enable mosd'", Mosixd.AUTOSTART);
    Set<String> alreadyRunning =
        service
            .node()
            .filter(node -> SystemdService.hasJoined(node) && !service.isStopping())
            .map(node -> Set.of(node.name()))
            .orElse(Set.of());
    RunNote node = service.start(commands.timeoutSeconds(ServiceCommands.START_TIMEOUT_SECONDS));
    commands.print(List.of(node), alreadyRunning, " is up: ");
    if (!context.arguments().operands().isEmpty()) {
      checkSelection();
    }
    return 0;
  }

  static int status(CommandContext context) {
    if (targetsService(context) && context.format().isHumanReadable()) {
      SystemdService service = new SystemdService(context);
      if (service.node().isEmpty()) {
        throw service.pid() == 0
            ? Failure.refused("the mosd service is not running", "run 'sudo mosixd start'")
            : Failure.refused(
                "the mosd service has not joined its cluster",
                "run 'systemctl status mosd' for the reason");
      }
    }
    return ServiceCommands.status(context);
  }

  static int stop(CommandContext context) {
    return targetsService(context)
        ? new SystemServiceCommands(context).stop()
        : ServiceCommands.stop(context);
  }

  private int stop() {
    context.reportIgnored("for the service, run 'systemctl disable mosd'", Mosixd.NO_AUTOSTART);
    checkSelection();
    List<String> names = service.node().map(RunNote::name).stream().toList();
    service.stop(commands.timeoutSeconds(ServiceCommands.STOP_TIMEOUT_SECONDS));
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
      case TABLE, WIDE -> context.out().println("the mosd service has stopped");
    }
    return 0;
  }

  static int restart(CommandContext context) {
    return targetsService(context)
        ? new SystemServiceCommands(context).restart()
        : RestartCommand.run(context);
  }

  private int restart() {
    checkSelection();
    RunNote node =
        service.reload(
            commands.timeoutSeconds(
                ServiceCommands.START_TIMEOUT_SECONDS + ServiceCommands.STOP_TIMEOUT_SECONDS));
    commands.print(List.of(node), Set.of(), " was restarted: ");
    return 0;
  }

  /** Fails if the operands or {@code --node} name a node that does not run here. */
  private void checkSelection() {
    commands.selectRunningNodes();
  }
}
