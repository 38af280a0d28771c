package dev.mosey.tools.add;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.service.JoinCommands;
import dev.mosey.tools.service.SystemdService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;

/** {@code moskey add}: adds other machines to the cluster over ssh, several in parallel. */
public final class AddCommand {
  private static final Option FILE =
      Option.value("-f, --file", "FILE", "Read more machines from FILE (- for stdin).")
          .of(Values.FILE);
  private static final Option HOST =
      Option.value(
          "--host",
          "ADDR",
          "Set the address at which the other machines reach this one (default: detected).");
  private static final Option REPLACE =
      Option.flag("--replace", "Overwrite another cluster's key on the remote machine.");
  private static final Option SHARED =
      Option.flag(
          "--shared", "First switch this machine's service to multi-user mode (needs sudo).");
  private static final Option DATA =
      Option.value(
          "--data",
          "DIR",
          "Keep each new node's data in this local directory, e.g. if home directories are on"
              + " NFS.");
  private static final Option INSTALL_DIR =
      Option.value(
          "--install-dir",
          "DIR",
          "Install Mosey in DIR/mosey, e.g. if home directories are mounted noexec.");
  private static final Option NO_AUTOSTART =
      Option.flag("--no-autostart", "Do not start personal nodes when their machines boot.");
  private static final Option DRY_RUN =
      Option.flag("-n, --dry-run", "Log in and check each machine, but change nothing.");
  private static final Option TIMEOUT =
      Option.value(
          "--patience, --timeout",
          "D",
          "Wait up to D for each machine to join (default: 60s, or 150s for a service).");

  private static final int PARALLELISM = 8;
  private static final int MACHINES_MAX = 1000;
  private static final double DEFAULT_TIMEOUT_SECONDS = 60;

  private final CommandContext context;
  private final Connector connector;
  private final Installations installations;
  private final LocalMachine localMachine;
  private final KeyMaterial key;
  private final double timeoutSeconds;

  private final Set<String> earlierNodes;
  private volatile String invitation;

  private AddCommand(CommandContext context, Installations installations, double timeoutSeconds) {
    this.installations = installations;
    this.context = context;
    this.timeoutSeconds = timeoutSeconds;
    Connector.findSsh(context);
    List<JsonValue> nodes =
        Pages.fetchAll(context.client(), "/nodes", Long.MAX_VALUE).get("items").items();
    Set<String> upNodes =
        nodes.stream()
            .filter(node -> "up".equals(node.text(NodeKey.STATE)))
            .map(node -> node.text(NodeKey.NAME, ""))
            .collect(Collectors.toSet());
    if (upNodes.isEmpty()) {
      throw JoinCommands.noNodeUpFailure();
    }
    this.earlierNodes =
        nodes.stream().map(node -> node.text(NodeKey.NAME)).collect(Collectors.toSet());
    this.key = context.keys().material();
    Installation installation = installations.local();
    this.localMachine =
        new LocalMachine(
            installation,
            key.fingerprint(),
            upNodes,
            context.arguments().has(REPLACE),
            context.keys().isService() && SystemService.isRoot()
                || context.keys().isMultiUserKey(key));
    this.connector =
        new Connector(
            context, installation, localMachine.isShared(), context.arguments().text(INSTALL_DIR));
    if (localMachine.isShared()) {
      context.reportIgnored("run 'systemctl disable mosd' on the machine instead", NO_AUTOSTART);
      context.reportIgnored("a service is installed in /opt", INSTALL_DIR);
    }
  }

  public static Command<CommandContext> command() {
    return CommandContext.command("add", "Add other machines to the cluster over ssh")
        .operands(
            Operand.any(
                "HOST", Values.ANY, "An ssh destination, [USER@]HOST[:PORT], e.g. ann@pc1."))
        .details(
            "This command logs in with your own ssh settings, keys and known hosts. If Mosey is"
                + " missing or older on a machine, this installation is copied to"
                + " ~/.local/share/mosey there. The machine then joins the cluster and starts"
                + " running tasks, also after a reboot. Root access is not needed.",
            "For a multi-user cluster, run the command with sudo on one of its nodes, with --shared"
                + " the first time. The remote account must be root or have sudo. Mosey is then"
                + " installed in /opt, with the same commands, manual pages and systemd service as"
                + " the Debian package.",
            "One result line is printed per machine, and a failure does not affect the other"
                + " machines. Fix the problem and run the same command again; machines that have"
                + " already joined keep running.",
            "Up to 8 machines are added in parallel. On a terminal, ssh may prompt for passwords,"
                + " one machine at a time. Port 17355 must be open between the machines.")
        .options(
            FILE,
            DRY_RUN,
            SHARED,
            DATA,
            INSTALL_DIR,
            Installations.ARCHIVE,
            HOST,
            REPLACE,
            NO_AUTOSTART,
            TIMEOUT)
        .exits(
            "0:all machines are in the cluster",
            "1:at least one machine could not be added",
            "2:usage error")
        .examples("moskey add ann@pc1 ann@pc2", "moskey add --file machines.txt")
        .does(AddCommand::run);
  }

  private static int run(CommandContext context) {
    List<SshDestination> machines = parseDestinations(context);
    double defaultSeconds =
        context.keys().selectService()
            ? SystemdService.SETUP_TIMEOUT_SECONDS
            : DEFAULT_TIMEOUT_SECONDS;
    String timeoutText = context.arguments().text(TIMEOUT);
    double timeoutSeconds =
        timeoutText == null ? defaultSeconds : Units.parseSeconds("--timeout", timeoutText);
    for (Option option : List.of(DATA, INSTALL_DIR)) {
      String path = context.arguments().text(option);
      if (path != null && !path.matches("/[^\\p{Cntrl}\\\\]+")) {
        throw Failure.usage(
            "invalid value '" + path + "' for " + option.name() + ": expected an absolute path",
            /* hint= */ null);
      }
    }
    try (Installations installations = new Installations(context)) {
      prepareService(context);
      return machines.isEmpty() && context.format() != OutputFormat.JSON
          ? 0
          : new AddCommand(context, installations, timeoutSeconds).addAll(machines);
    }
  }

  private static void prepareService(CommandContext context) {
    boolean isService = context.keys().selectService() && SystemService.isRoot();
    if (!isService && context.arguments().has(SHARED)) {
      throw Failure.refused(
          "--shared needs the mosd service and root",
          SystemService.isInstalled() && SystemService.isRoot()
              ? "add --key-dir " + SystemService.KEY_DIRECTORY + " to select the service"
              : "install the service (see docs/administrators/install.md), and run the command with"
                  + " sudo");
    }
    if (isService && !context.arguments().has(DRY_RUN)) {
      // A separate context, because its client still has the address from before the restart.
      try (CommandContext serviceContext =
          new CommandContext(context.arguments(), context.caller())) {
        serviceContext.keys().selectService();
        new SystemdService(serviceContext)
            .prepareToAddMachines(context.arguments().text(HOST), context.arguments().has(SHARED));
      }
    }
  }

  private static List<SshDestination> parseDestinations(CommandContext context) {
    Set<SshDestination> machines = new LinkedHashSet<>();
    context.arguments().operands().forEach(entry -> machines.add(SshDestination.parse(entry)));
    String file = context.arguments().text(FILE);
    if (file != null) {
      FileArgument fileArgument = new FileArgument(context.caller(), file);
      int lineNumber = 0;
      for (String line : fileArgument.readLines()) {
        lineNumber++;
        for (String entry : line.replaceFirst("#.*", "").split("[\\s,;]+")) {
          if (!entry.isEmpty()) {
            machines.add(parseFileEntry(fileArgument.displayName() + ":" + lineNumber, entry));
          }
        }
      }
    }
    if (machines.isEmpty() && !context.arguments().has(SHARED)) {
      throw Failure.usage(
          "no machines given", "name the machines to add, e.g. 'moskey add ann@pc1 ann@pc2'");
    }
    if (machines.size() > MACHINES_MAX) {
      throw Failure.usage(
          "cannot add more than " + MACHINES_MAX + " machines at once", /* hint= */ null);
    }
    return List.copyOf(machines);
  }

  private static SshDestination parseFileEntry(String location, String entry) {
    try {
      return SshDestination.parse(entry);
    } catch (Failure e) {
      throw Failure.usage(location + ": " + e.getMessage(), e.hint());
    }
  }

  private int addAll(List<SshDestination> machines) {
    int width =
        machines.stream().mapToInt(destination -> destination.host().length()).max().orElse(0);
    List<AddResult> results = new ArrayList<>();
    try (ExecutorService workers =
        Executors.newFixedThreadPool(PARALLELISM, Thread.ofVirtual().factory())) {
      ExecutorCompletionService<AddResult> completionService =
          new ExecutorCompletionService<>(workers);
      machines.forEach(destination -> completionService.submit(() -> add(destination)));
      for (int i = 0; i < machines.size(); i++) {
        AddResult result = completionService.take().get();
        results.add(result);
        print(result, width);
      }
    } catch (InterruptedException e) {
      throw Failure.refused(
          "interrupted",
          "run the command again; machines that have already joined are left unchanged");
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
    if (invitation != null) {
      AbandonedNodes.forget(context, earlierNodes, results);
    }
    if (context.format() == OutputFormat.JSON) {
      context.printJson(
          new JsonValue.Members().put("items", results.stream().map(AddResult::json).toList()));
    }
    NewNodeProblems.print(
        context,
        results.stream()
            .filter(result -> result.state() == AddResult.State.JOINED)
            .map(AddResult::node)
            .toList());
    if (context.format() == OutputFormat.TABLE
        && results.stream().anyMatch(result -> result.state() == AddResult.State.JOINED)
        && !isMigrationOn()) {
      context.printNote("unless you already have, run 'tune --set move=live' to let jobs migrate");
    }
    return results.stream().allMatch(result -> result.failure() == null) ? 0 : Failure.REFUSED;
  }

  private boolean isMigrationOn() {
    try {
      return context.client().execute(Request.get("/tunes")).json().get("items").items().stream()
          .anyMatch(tune -> "move".equals(tune.text("name")) && "live".equals(tune.text("value")));
    } catch (Failure e) {
      return false; // The machines have joined, so this must not fail the command.
    }
  }

  private void print(AddResult result, int width) {
    switch (context.format()) {
      case JSON -> {}
      case QUIET -> {
        if (result.node() != null) {
          context.out().println(result.node());
        }
      }
      case TABLE, WIDE ->
          context
              .out()
              .println(
                  Table.printable(
                      ("%-" + width + "s  ").formatted(result.destination().host()) + result));
    }
    context.out().flush();
  }

  private AddResult add(SshDestination destination) {
    RemoteMachine remoteMachine = new RemoteMachine(Map.of());
    try (SshLogin login = connector.login(destination)) {
      remoteMachine = login.readFacts();
      AddStep step =
          AddStep.of(
              remoteMachine,
              localMachine.withInstallation(installations.forMachine(remoteMachine)),
              destination);
      if (context.arguments().has(DATA)
          && step.action() != AddStep.Action.STOP
          && remoteMachine.hasRunningNode()
          && remoteMachine.text("key").equals(key.fingerprint())) {
        throw Failure.refused("cannot change the data directory of a running node", "omit --data");
      }
      if (step.action() == AddStep.Action.STOP || context.arguments().has(DRY_RUN)) {
        if (!context.arguments().has(DRY_RUN) && wantsAutostart()) {
          execute(
              login,
              destination,
              SshLogin.Instructions.of("keep autostart", /* installation= */ null));
        } else {
          login.stop();
        }
        return AddResult.unchanged(destination, remoteMachine, step);
      }
      return AddResult.joined(
          destination, remoteMachine, step, executeStep(login, destination, remoteMachine, step));
    } catch (Failure e) {
      return AddResult.failed(destination, remoteMachine, e);
    }
  }

  /** Runs the step on the remote machine and returns the name of its node. */
  private String executeStep(
      SshLogin login, SshDestination destination, RemoteMachine remoteMachine, AddStep step) {
    // The remote installation may be too old to know --timeout.
    List<String> arguments = new ArrayList<>(List.of("--patience", timeoutSeconds + "s"));
    if (step.action() == AddStep.Action.JOIN) {
      if (step.node() != null) {
        arguments.addAll(List.of("--name", step.node()));
      }
      if (localMachine.canReplaceKey()) {
        arguments.add("--replace");
      }
    }
    String line = invitation(remoteMachine);
    if (step.action() == AddStep.Action.SERVE) {
      arguments =
          List.of(
              Long.toString((long) Math.ceil(timeoutSeconds)),
              String.join(",", InvitationLine.parse(line).seeds()),
              key.fingerprint());
    }
    String action =
        step.action().name().toLowerCase(Locale.ROOT) + (wantsAutostart() ? " autostart" : "");
    String answer =
        execute(
            login,
            destination,
            new SshLogin.Instructions(
                action,
                step.needsCopy() ? installations.forMachine(remoteMachine) : null,
                arguments,
                line,
                Objects.requireNonNullElse(context.arguments().text(DATA), "")));
    for (String part : answer.split("\t")) {
      if (part.startsWith("{")) {
        return parseNodeName(JsonText.parse(part), RemoteMachine.firstLine(answer));
      }
    }
    throw Failure.refused("remote error: " + RemoteMachine.firstLine(answer), /* hint= */ null);
  }

  private boolean wantsAutostart() {
    return !localMachine.isShared() && !context.arguments().has(NO_AUTOSTART);
  }

  private String execute(
      SshLogin login, SshDestination destination, SshLogin.Instructions instructions) {
    RemoteMachine response =
        login.execute(instructions, timeoutSeconds, new CopyProgress(context, destination.host()));
    if (!response.text("boot_problem").isEmpty()) {
      context.printNote(
          Table.printable(
              destination.host()
                  + " will not rejoin after a reboot: "
                  + response.text("boot_problem")));
    }
    return response.text("answer");
  }

  private static String parseNodeName(JsonValue response, String firstLine) {
    if (response.has("error")) {
      JsonValue error = response.get("error");
      throw Failure.refused("remote error: " + error.text("message", ""), error.text("hint"));
    }
    JsonValue node = response.get("items").items().getFirst();
    // For an offline node, 'mosixd start' succeeds after printing the reason.
    if ("starting".equals(node.text(NodeKey.STATE))) {
      throw Failure.refused("remote error: " + firstLine, /* hint= */ null);
    }
    return node.text(NodeKey.NAME, "");
  }

  /**
   * Returns the invitation, which all machines share. Without {@code --host}, the route to the
   * first machine determines this machine's address.
   */
  private synchronized String invitation(RemoteMachine remoteMachine) {
    if (invitation == null) {
      String host =
          context.arguments().has(HOST)
              ? context.arguments().text(HOST)
              : localAddressFor(remoteMachine.text("reached"));
      invitation = new InvitationLine(key, JoinCommands.prepareSeeds(context, host)).line();
    }
    return invitation;
  }

  /**
   * Returns the local address on the route to a remote address, or null if there is no route or the
   * address is loopback.
   */
  private static String localAddressFor(String remoteAddress) {
    try {
      InetAddress localAddress =
          JoinCommands.sourceAddressFor(
              new InetSocketAddress(InetAddress.ofLiteral(remoteAddress), 1));
      return localAddress.isLoopbackAddress() ? null : JoinCommands.formatAddress(localAddress);
    } catch (IOException | UncheckedIOException | IllegalArgumentException e) {
      return null;
    }
  }
}
