package dev.mosey.tools.add;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.client.Pages;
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
  private static final Option PATIENCE =
      Option.value("--patience", "D", "Wait up to D for each machine to join (default: 60s).");

  private static final int AT_ONCE = 8;
  private static final int MACHINES_MOST = 1000;
  private static final double PATIENCE_SECONDS = 60;

  /** Added to the join timeout, to cover the remote script's other work. */
  private static final int MORE_SECONDS = 60;

  private final CommandContext run;
  private final Path ssh;
  private final byte[] script;
  private final LocalMachine here;
  private final KeyMaterial key;
  private final double patience;

  /** Held while ssh may prompt for a password, so that only one machine prompts at a time. */
  private final ReentrantLock keyboard = new ReentrantLock();

  private String invitation;

  private AddCommand(CommandContext run, double patience) {
    this.run = run;
    this.patience = patience;
    this.ssh = JoinCommands.program(run, "ssh");
    if (ssh == null) {
      throw Failure.refused("cannot find ssh on the PATH", "install openssh-client");
    }
    List<JsonValue> nodes = Pages.all(run.client(), "/nodes", Long.MAX_VALUE).get("items").items();
    Set<String> up =
        nodes.stream()
            .filter(node -> "up".equals(node.text("state")))
            .map(node -> node.text("name", ""))
            .collect(Collectors.toSet());
    if (up.isEmpty()) {
      throw JoinCommands.noneIsUp();
    }
    this.key = run.keys().material();
    Installation installation = Installation.running();
    this.here =
        new LocalMachine(
            installation, key.fingerprint(), up, run.in().has(REPLACE), run.keys().isShared(key));
    this.script = script(here);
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
        .options(FILE, DRY_RUN, HOST, REPLACE, PATIENCE)
        .exits(
            "0:all machines are in the cluster",
            "1:at least one machine could not be added",
            "2:usage error")
        .examples("moskey add ann@pc1 ann@pc2", "moskey add --file machines.txt")
        .does(AddCommand::run);
  }

  private static int run(CommandContext run) {
    List<SshDestination> machines = machines(run);
    String typed = run.in().text(PATIENCE);
    double patience = typed == null ? PATIENCE_SECONDS : Units.seconds("--patience", typed);
    return new AddCommand(run, patience).addAll(machines);
  }

  private static List<SshDestination> machines(CommandContext run) {
    Set<SshDestination> machines = new LinkedHashSet<>();
    run.in().operands().forEach(word -> machines.add(SshDestination.parse(word)));
    String file = run.in().text(FILE);
    if (file != null) {
      FileArgument given = new FileArgument(run.caller(), file);
      int number = 0;
      for (String line : given.lines()) {
        number++;
        for (String word : line.replaceFirst("#.*", "").split("[\\s,;]+")) {
          if (!word.isEmpty()) {
            machines.add(ofFile(given.called() + ":" + number, word));
          }
        }
      }
    }
    if (machines.isEmpty()) {
      throw Failure.usage(
          "no machines given", "name the machines to add, e.g. 'moskey add ann@pc1 ann@pc2'");
    }
    if (machines.size() > MACHINES_MOST) {
      throw Failure.usage("cannot add more than " + MACHINES_MOST + " machines at once", null);
    }
    return List.copyOf(machines);
  }

  private static SshDestination ofFile(String where, String word) {
    try {
      return SshDestination.parse(word);
    } catch (Failure malformed) {
      throw Failure.usage(where + ": " + malformed.getMessage(), malformed.hint());
    }
  }

  /**
   * Builds the script for the remote machine. The script embeds this installation's launcher, which
   * locates a Java runtime.
   */
  private static byte[] script(LocalMachine here) {
    try {
      String launcher = here.installation() == null ? "" : here.installation().launcher();
      String script = variable("launcher", launcher) + text("there.sh");
      script =
          here.shared()
              ? variable("script", script + text("service.sh") + "main") + text("as-root.sh")
              : script + "main";
      return script.getBytes(StandardCharsets.UTF_8);
    } catch (IOException damaged) {
      throw Failure.refused(
          "the local Mosey installation is damaged: " + FileTrouble.why(damaged), null);
    }
  }

  private static String variable(String name, String value) {
    return name + "='" + value.replace("'", "'\\''") + "'\n";
  }

  private static String text(String resource) throws IOException {
    try (InputStream text = AddCommand.class.getResourceAsStream(resource)) {
      return new String(text.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private int addAll(List<SshDestination> machines) {
    int width = machines.stream().mapToInt(to -> to.host().length()).max().orElse(0);
    List<AddResult> all = new ArrayList<>();
    try (ExecutorService workers =
        Executors.newFixedThreadPool(AT_ONCE, Thread.ofVirtual().factory())) {
      ExecutorCompletionService<AddResult> done = new ExecutorCompletionService<>(workers);
      machines.forEach(to -> done.submit(() -> add(to)));
      for (int i = 0; i < machines.size(); i++) {
        AddResult added = done.take().get();
        all.add(added);
        print(added, width);
      }
    } catch (InterruptedException stopped) {
      throw Failure.refused(
          "interrupted",
          "run the command again; machines that have already joined are left unchanged");
    } catch (ExecutionException fault) {
      throw new IllegalStateException(fault.getCause());
    }
    if (run.mode() == OutputFormat.JSON) {
      run.json(new JsonValue.Members().put("items", all.stream().map(AddResult::json).toList()));
    }
    return all.stream().allMatch(added -> added.failure() == null) ? 0 : Failure.REFUSED;
  }

  private void print(AddResult added, int width) {
    switch (run.mode()) {
      case JSON -> {}
      case QUIET -> {
        if (added.node() != null) {
          run.out().println(added.node());
        }
      }
      case TABLE, WIDE ->
          run.out()
              .println(
                  Table.printable(("%-" + width + "s  ").formatted(added.to().host()) + added));
    }
    run.out().flush();
  }

  private AddResult add(SshDestination to) {
    RemoteMachine there = new RemoteMachine(Map.of());
    try (SshLogin login = login(to)) {
      there = login.there();
      if (there.said().isEmpty()) {
        throw lost(login);
      }
      AddStep step = AddStep.of(there, here, to);
      if (step.action() == AddStep.Action.STOP || run.in().has(DRY_RUN)) {
        login.tell("stop\n".getBytes(StandardCharsets.UTF_8));
        return new AddResult(to, there, step, step.node(), run.in().has(DRY_RUN), null);
      }
      return new AddResult(to, there, step, take(login, there, step), false, null);
    } catch (Failure failed) {
      return new AddResult(to, there, null, null, run.in().has(DRY_RUN), failed);
    }
  }

  private SshLogin login(SshDestination to) {
    PrintStream terminal = run.caller().terminal().err() ? run.caller().err() : null;
    SshLogin silent = start(to, null);
    if (silent.isIn()) {
      return silent;
    }
    List<String> said = silent.said();
    if (terminal == null || !SshErrors.wantsPerson(said)) {
      throw SshErrors.of(to, said, false);
    }
    keyboard.lock();
    try {
      SshLogin asking = start(to, terminal);
      if (asking.isIn()) {
        return asking;
      }
      throw SshErrors.of(to, asking.said(), true);
    } finally {
      keyboard.unlock();
    }
  }

  private SshLogin start(SshDestination to, PrintStream terminal) {
    try {
      return new SshLogin(ssh, run.caller().environment(), to, script, terminal);
    } catch (IOException failed) {
      throw Failure.refused("cannot start ssh: " + failed.getMessage(), null);
    }
  }

  /** Runs the step on the remote machine and returns the name of its node. */
  private String take(SshLogin login, RemoteMachine there, AddStep step) {
    String folder = step.copies() ? "mosey-" + here.installation().version() : "-";
    List<String> words = new ArrayList<>(List.of("--patience", patience + "s"));
    if (step.action() == AddStep.Action.JOIN) {
      if (step.node() != null) {
        words.addAll(List.of("--name", step.node()));
      }
      if (here.replaces()) {
        words.add("--replace");
      }
    }
    String line = invitation(there);
    if (step.action() == AddStep.Action.SERVE) {
      words =
          List.of(
              Long.toString((long) Math.ceil(patience)),
              String.join(",", InvitationLine.parse(line).seeds()));
    }
    String action = step.action().name().toLowerCase(Locale.ROOT);
    String told = String.join("\n", action, folder, String.join(" ", words), line, "");
    login.tell(told.getBytes(StandardCharsets.UTF_8));
    if (step.copies()) {
      login.copy(here.installation());
    }
    RemoteMachine answer =
        login.answer(Duration.ofMillis((long) (1000 * (patience + MORE_SECONDS))));
    if (!answer.text("failed").isEmpty()) {
      throw Failure.refused(answer.text("failed"), null);
    }
    for (String part : answer.text("answer").split("\t")) {
      if (part.startsWith("{")) {
        return node(JsonText.parse(part));
      }
    }
    if (answer.text("answer").isEmpty()) {
      throw lost(login);
    }
    throw Failure.refused("remote error: " + RemoteMachine.firstLine(answer.text("answer")), null);
  }

  private static String node(JsonValue answer) {
    if (answer.has("error")) {
      JsonValue error = answer.get("error");
      throw Failure.refused("remote error: " + error.text("message", ""), error.text("hint"));
    }
    return answer.get("items").items().getFirst().text("name", "");
  }

  private static Failure lost(SshLogin login) {
    login.close();
    List<String> said = login.said();
    return Failure.refused(
        "ssh connection lost" + (said.isEmpty() ? "" : ": " + said.getLast()),
        "run the command again; machines that have already joined are left unchanged");
  }

  /**
   * Returns the invitation, which all machines share. Without {@code --host}, the route to the
   * first machine determines this machine's address.
   */
  private synchronized String invitation(RemoteMachine there) {
    if (invitation == null) {
      String host = run.in().has(HOST) ? run.in().text(HOST) : towards(there.text("reached"));
      invitation = new InvitationLine(key, JoinCommands.seeds(run, host)).line();
    }
    return invitation;
  }

  /**
   * Returns the local address on the route to a remote address, or null if there is no route or the
   * address is loopback.
   */
  private static String towards(String other) {
    try {
      InetAddress own =
          JoinCommands.towards(new InetSocketAddress(InetAddress.ofLiteral(other), 1));
      return own.isLoopbackAddress() ? null : JoinCommands.text(own);
    } catch (IOException | UncheckedIOException | IllegalArgumentException noWay) {
      return null;
    }
  }
}
