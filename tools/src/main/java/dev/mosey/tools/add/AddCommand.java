package dev.mosey.tools.add;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.service.JoinCommands;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.ReentrantLock;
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
  private static final Option DRY_RUN =
      Option.flag("-n, --dry-run", "Log in and check each machine, but change nothing.");
  private static final Option TIMEOUT =
      Option.value("--patience", "D", "Wait up to D for each machine to join (default: 60s).");

  private static final int PARALLELISM = 8;
  private static final int MACHINES_MAX = 1000;
  private static final double DEFAULT_TIMEOUT_SECONDS = 60;

  /** Added to the join timeout, to cover the remote script's other work. */
  private static final int TIMEOUT_MARGIN_SECONDS = 60;

  private final CommandContext context;
  private final Path ssh;
  private final byte[] script;
  private final LocalMachine localMachine;
  private final KeyMaterial key;
  private final double timeoutSeconds;

  /** Held while ssh may prompt for a password, so that only one machine prompts at a time. */
  private final ReentrantLock promptLock = new ReentrantLock();

  private String invitation;

  private AddCommand(CommandContext context, double timeoutSeconds) {
    this.context = context;
    this.timeoutSeconds = timeoutSeconds;
    this.ssh = JoinCommands.findProgram(context, "ssh");
    if (ssh == null) {
      throw Failure.refused("cannot find ssh on the PATH", "install openssh-client");
    }
    List<JsonValue> nodes =
        Pages.fetchAll(context.client(), "/nodes", Long.MAX_VALUE).get("items").items();
    Set<String> upNodes =
        nodes.stream()
            .filter(node -> "up".equals(node.text("state")))
            .map(node -> node.text("name", ""))
            .collect(Collectors.toSet());
    if (upNodes.isEmpty()) {
      throw JoinCommands.noNodeUpFailure();
    }
    this.key = context.keys().material();
    Installation installation = Installation.current();
    this.localMachine =
        new LocalMachine(
            installation,
            key.fingerprint(),
            upNodes,
            context.arguments().has(REPLACE),
            context.keys().isMultiUserKey(key));
    this.script = buildScript(localMachine);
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
                + " running tasks. Root access is not needed.",
            "For a cluster shared by several users, run the command with sudo on one of its nodes,"
                + " and log in as root or as an account with passwordless sudo. Mosey is then"
                + " installed in /opt and runs as the systemd service mosd, which also starts at"
                + " boot.",
            "One result line is printed per machine, and a failure does not affect the other"
                + " machines. Fix the problem and run the same command again; machines that have"
                + " already joined are left unchanged.",
            "Up to 8 machines are added in parallel. On a terminal, ssh may prompt for passwords,"
                + " one machine at a time. Port 17355 must be open between the machines.")
        .options(FILE, DRY_RUN, HOST, REPLACE, TIMEOUT)
        .exits(
            "0:all machines are in the cluster",
            "1:at least one machine could not be added",
            "2:usage error")
        .examples("moskey add ann@pc1 ann@pc2", "moskey add --file machines.txt")
        .does(AddCommand::run);
  }

  private static int run(CommandContext context) {
    List<SshDestination> machines = parseDestinations(context);
    String timeoutText = context.arguments().text(TIMEOUT);
    double timeoutSeconds =
        timeoutText == null
            ? DEFAULT_TIMEOUT_SECONDS
            : Units.parseSeconds("--patience", timeoutText);
    return new AddCommand(context, timeoutSeconds).addAll(machines);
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
    if (machines.isEmpty()) {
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

  /**
   * Builds the script for the remote machine. The script embeds this installation's launcher, which
   * locates a Java runtime.
   */
  private static byte[] buildScript(LocalMachine localMachine) {
    try {
      String launcher =
          localMachine.installation() == null ? "" : localMachine.installation().launcher();
      String script = shellAssignment("launcher", launcher) + readResource("there.sh");
      script =
          localMachine.isShared()
              ? shellAssignment("script", script + readResource("service.sh") + "main")
                  + readResource("as-root.sh")
              : script + "main";
      return script.getBytes(StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw Failure.refused(
          "the local Mosey installation is damaged: " + FileTrouble.why(e), /* hint= */ null);
    }
  }

  private static String shellAssignment(String name, String value) {
    return name + "='" + value.replace("'", "'\\''") + "'\n";
  }

  private static String readResource(String resource) throws IOException {
    try (InputStream in = AddCommand.class.getResourceAsStream(resource)) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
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
    if (context.format() == OutputFormat.JSON) {
      context.printJson(
          new JsonValue.Members().put("items", results.stream().map(AddResult::json).toList()));
    }
    return results.stream().allMatch(result -> result.failure() == null) ? 0 : Failure.REFUSED;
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
    try (SshLogin login = login(destination)) {
      remoteMachine = login.readFacts();
      if (remoteMachine.facts().isEmpty()) {
        throw connectionLost(login);
      }
      AddStep step = AddStep.of(remoteMachine, localMachine, destination);
      if (step.action() == AddStep.Action.STOP || context.arguments().has(DRY_RUN)) {
        login.send("stop\n".getBytes(StandardCharsets.UTF_8));
        return AddResult.unchanged(destination, remoteMachine, step);
      }
      return AddResult.joined(
          destination, remoteMachine, step, executeStep(login, remoteMachine, step));
    } catch (Failure e) {
      return AddResult.failed(destination, remoteMachine, e);
    }
  }

  private SshLogin login(SshDestination destination) {
    PrintStream terminal = context.caller().terminal().err() ? context.caller().err() : null;
    SshLogin batchLogin = startSsh(destination, /* terminal= */ null);
    if (batchLogin.awaitLogin()) {
      return batchLogin;
    }
    List<String> diagnostics = batchLogin.diagnostics();
    if (terminal == null || !SshErrors.needsInteractiveLogin(diagnostics)) {
      throw SshErrors.toFailure(destination, diagnostics, /* wasInteractive= */ false);
    }
    promptLock.lock();
    try {
      SshLogin interactiveLogin = startSsh(destination, terminal);
      if (interactiveLogin.awaitLogin()) {
        return interactiveLogin;
      }
      throw SshErrors.toFailure(
          destination, interactiveLogin.diagnostics(), /* wasInteractive= */ true);
    } finally {
      promptLock.unlock();
    }
  }

  private SshLogin startSsh(SshDestination destination, PrintStream terminal) {
    try {
      return new SshLogin(ssh, context.caller().environment(), destination, script, terminal);
    } catch (IOException e) {
      throw Failure.refused("cannot start ssh: " + e.getMessage(), /* hint= */ null);
    }
  }

  /** Runs the step on the remote machine and returns the name of its node. */
  private String executeStep(SshLogin login, RemoteMachine remoteMachine, AddStep step) {
    String directoryName =
        step.needsCopy() ? "mosey-" + localMachine.installation().version() : "-";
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
              String.join(",", InvitationLine.parse(line).seeds()));
    }
    String action = step.action().name().toLowerCase(Locale.ROOT);
    String instructions =
        String.join("\n", action, directoryName, String.join(" ", arguments), line, "");
    login.send(instructions.getBytes(StandardCharsets.UTF_8));
    if (step.needsCopy()) {
      login.sendInstallation(localMachine.installation());
    }
    RemoteMachine response =
        login.awaitResponse(
            Duration.ofMillis((long) (1000 * (timeoutSeconds + TIMEOUT_MARGIN_SECONDS))));
    if (!response.text("failed").isEmpty()) {
      throw Failure.refused(response.text("failed"), /* hint= */ null);
    }
    for (String part : response.text("answer").split("\t")) {
      if (part.startsWith("{")) {
        return parseNodeName(JsonText.parse(part));
      }
    }
    if (response.text("answer").isEmpty()) {
      throw connectionLost(login);
    }
    throw Failure.refused(
        "remote error: " + RemoteMachine.firstLine(response.text("answer")), /* hint= */ null);
  }

  private static String parseNodeName(JsonValue response) {
    if (response.has("error")) {
      JsonValue error = response.get("error");
      throw Failure.refused("remote error: " + error.text("message", ""), error.text("hint"));
    }
    return response.get("items").items().getFirst().text("name", "");
  }

  private static Failure connectionLost(SshLogin login) {
    login.close();
    List<String> diagnostics = login.diagnostics();
    return Failure.refused(
        "ssh connection lost" + (diagnostics.isEmpty() ? "" : ": " + diagnostics.getLast()),
        "run the command again; machines that have already joined are left unchanged");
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
