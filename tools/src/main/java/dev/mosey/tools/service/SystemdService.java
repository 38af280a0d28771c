package dev.mosey.tools.service;

import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Starts, stops and reloads the system service {@code mosd} for {@code mosixd} and {@code moskey}.
 */
public final class SystemdService {
  /** Allows for a first start on a busy machine. */
  public static final double SETUP_TIMEOUT_SECONDS = 150;

  private static final String UNIT = "mosd.service";
  private static final String LOG_HINT = "run 'journalctl -u mosd' for details";
  private static final Pattern SHARED =
      Pattern.compile(SystemService.SHARED_VARIABLE + "=(on|true|yes)\\b");

  private final CommandContext context;
  private final Daemons daemons;

  private record ProgramResult(int status, String output) {}

  public SystemdService(CommandContext context) {
    this.context = context;
    this.daemons = new Daemons(context, LocalNodeSettings.load(context.caller()));
  }

  /** True if the command acts on the service. Warns root if personal nodes take precedence. */
  static boolean isSelected(CommandContext context) {
    if (context.keys().selectService()) {
      return true;
    }
    if (context
            .keys()
            .directory()
            .path()
            .equals(Path.of(System.getProperty("user.home"), ".config/mosey"))
        && SystemService.isRoot()
        && SystemService.isInstalled()) {
      context.printNoteIfAny(
          "acting on root's personal nodes; for the mosd service, add --key-dir "
              + SystemService.KEY_DIRECTORY);
    }
    return false;
  }

  /** Returns the service's node, whose URL is empty until it has joined its cluster. */
  Optional<RunNote> node() {
    long pid = pid();
    return context.keys().runningNodes().stream().filter(note -> note.pid() == pid).findFirst();
  }

  /** Returns the daemon's PID, or 0 if the service is not running. */
  long pid() {
    String pid = isExecReload() ? context.caller().variable("MAINPID") : property("MainPID");
    return pid.matches("\\d+") ? Long.parseLong(pid) : 0;
  }

  /** True if systemd runs this command, with the unit's current environment. */
  private boolean isExecReload() {
    return context.caller().variable("MAINPID") != null
        && context.caller().variable("MOSEY_KEY_DIR") != null;
  }

  /** Starts the service unless it is running, and waits until the node has joined its cluster. */
  RunNote start(double timeoutSeconds) {
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds * 1e9);
    if (isStopping()) {
      stop(timeoutSeconds);
    }
    if (pid() == 0) {
      checkSettings();
      systemctl("daemon-reload");
      ProgramResult result = run("systemctl", "start", UNIT);
      if (result.status() != 0) {
        throw failure("did not start");
      }
    }
    return awaitNode(/* previousVersion= */ "", /* mustJoin= */ true, deadlineNanos);
  }

  boolean isStopping() {
    return property("ActiveState").equals("deactivating");
  }

  void stop(double timeoutSeconds) {
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds * 1e9);
    systemctl("stop", "--no-block", UNIT);
    while (!Set.of("inactive", "failed").contains(property("ActiveState"))) {
      if (System.nanoTime() > deadlineNanos) {
        throw Failure.refused(
            "timed out waiting for the mosd service to drain and stop",
            "check again with 'mosixd status'");
      }
      Daemons.pause();
    }
    // Commands would take a stale socket for a restart, and wait.
    Path.of(Pass.SOCKET).toFile().delete();
  }

  /** Applies the installed version and the current settings, without killing tasks. */
  RunNote reload(double timeoutSeconds) {
    long pid = pid();
    if (pid == 0) {
      return start(timeoutSeconds);
    }
    checkSettings();
    if (isRunningShared(pid) != isConfiguredShared()) {
      return changeAccount(timeoutSeconds);
    }
    long deadlineNanos = System.nanoTime() + (long) (timeoutSeconds * 1e9);
    if (node().isEmpty() && !isExecReload() && !mayHaveTasks(pid)) {
      // The daemon is still starting, perhaps with settings that will never let it serve requests.
      stop(ServiceCommands.STOP_TIMEOUT_SECONDS);
      return start(timeoutSeconds);
    }
    RunNote node = awaitNode(/* previousVersion= */ "", /* mustJoin= */ false, deadlineNanos);
    String previousVersion = daemons.runFileVersion(node.name());
    boolean mustJoin = hasJoined(node) && !isCutOff(node);
    daemons.restart(node, /* host= */ null);
    return awaitNode(previousVersion, mustJoin, deadlineNanos);
  }

  /** True if all peers are unreachable, so that the next daemon has no cluster to rejoin yet. */
  private boolean isCutOff(RunNote node) {
    try (Client client = Client.of(context.caller(), node.nearest(), context.keys())) {
      List<JsonValue> nodes = Pages.fetchAll(client, "/nodes", Long.MAX_VALUE).get("items").items();
      return nodes.size() > 1
          && nodes.stream().filter(peer -> "up".equals(peer.text(NodeKey.STATE))).count() == 1;
    } catch (Failure alreadyRestarting) {
      return false;
    }
  }

  /** Tasks descend from the keeper, which is the daemon's child. */
  private static boolean mayHaveTasks(long pid) {
    return ProcessHandle.of(pid).stream()
        .flatMap(ProcessHandle::children)
        .anyMatch(child -> child.children().findAny().isPresent());
  }

  static boolean hasJoined(RunNote node) {
    return !node.url().isEmpty();
  }

  private String nodeName() {
    return context.client().execute(Request.get("/status")).json().text("node");
  }

  /** Restarts the whole unit, because a running process cannot become root. */
  private RunNote changeAccount(double timeoutSeconds) {
    if (isExecReload()) {
      throw Failure.refused(
          "a reload cannot change mosd.users.shared", "run 'sudo mosixd restart'");
    }
    checkIdle();
    stop(ServiceCommands.STOP_TIMEOUT_SECONDS);
    return start(timeoutSeconds);
  }

  /** Refuses a change of multi-user mode while tasks run on this node. */
  private void checkIdle() {
    if (node().isPresent()
        && context.client().execute(Request.get("/nodes/" + nodeName())).json().number("running")
            > 0) {
      throw Failure.refused(
          "changing mosd.users.shared would kill the tasks that run on this node",
          "wait for them to finish, or run 'sudo mosixd stop' and 'sudo mosixd start'");
    }
  }

  /**
   * Makes the service a running multi-user node that other machines can reach.
   *
   * @param host the address to set, or null to replace only a loopback address
   * @param mayConvert whether a single-user service may become multi-user
   */
  public void prepareToAddMachines(String host, boolean mayConvert) {
    Map<String, Object> values = new LinkedHashMap<>();
    long pid = pid();
    if (!isConfiguredShared() || (pid != 0 && !isRunningShared(pid))) {
      if (!mayConvert) {
        throw Failure.refused(
            "the mosd service is not in multi-user mode",
            "add --shared to run each job as its submitter");
      }
      start(SETUP_TIMEOUT_SECONDS);
      if (context.client().execute(Request.get("/status")).json().texts("cluster").size() > 1) {
        throw Failure.refused(
            "this node belongs to a single-user cluster of several nodes",
            "see 'Convert a cluster' in docs/administrators/sharing.md");
      }
      checkIdle();
      values.put("mosd.users.shared", "on");
    }
    Configuration configuration =
        Configuration.read(context, /* file= */ null, List.of("mosd.host"));
    String currentHost = configuration.effectiveText("mosd.host");
    if (host == null ? currentHost.matches("127\\..*|localhost|::1") : !host.equals(currentHost)) {
      values.put("mosd.host", Objects.requireNonNullElse(host, "auto"));
    }
    if (!values.isEmpty()) {
      Configuration.update(context, /* file= */ null, values);
      values.forEach(
          (key, value) -> context.printNote("set " + key + " = " + value + " for this node"));
      reload(SETUP_TIMEOUT_SECONDS);
    }
    start(SETUP_TIMEOUT_SECONDS);
  }

  private static boolean isRunningShared(long pid) {
    try {
      return SHARED
          .matcher(
              Files.readString(Path.of("/proc/" + pid + "/environ"), StandardCharsets.ISO_8859_1))
          .find();
    } catch (IOException e) {
      throw Failure.refused(
          "cannot inspect the mosd service: " + FileTrouble.why(e), "run the command with sudo");
    }
  }

  private boolean isConfiguredShared() {
    String value = environment().get(SystemService.SHARED_VARIABLE);
    return SHARED
        .matcher(
            value == null ? property("Environment") : SystemService.SHARED_VARIABLE + "=" + value)
        .find();
  }

  private Map<String, String> environment() {
    return isExecReload() ? context.caller().environment() : ServiceVariables.environment(context);
  }

  /** Checks with the installed version, whose rules a running older daemon does not know. */
  private void checkSettings() {
    ProgramResult result =
        run(
            environment(),
            Path.of(System.getProperty("mosey.home", ""), "bin", "mos_checkconf").toString(),
            "--json");
    if (!result.output().startsWith("{")) {
      throw Failure.refused(
          "cannot check the service's settings: " + result.output(), /* hint= */ null);
    }
    Configuration.throwAll(
        context,
        JsonText.parse(result.output()).get("items").items().stream()
            .filter(problem -> !"warning".equals(problem.text("code")))
            .map(problem -> Failure.refused(problem.text("message"), problem.text("hint")))
            .toList());
  }

  private RunNote awaitNode(String previousVersion, boolean mustJoin, long deadlineNanos) {
    long pid = pid();
    while (pid != 0 && ProcessHandle.of(pid).isPresent()) {
      for (RunNote note : context.keys().runningNodes()) {
        if (note.pid() == pid && !daemons.runFileVersion(note.name()).equals(previousVersion)) {
          // Reread the file, which the successor may have replaced after it was listed.
          RunNote current = hasJoined(note) ? node().orElse(note) : note;
          if (hasJoined(current) || !mustJoin || daemons.acceptOffline(lastError())) {
            return current;
          }
        }
      }
      if (System.nanoTime() > deadlineNanos) {
        throw failure("is still trying to join its cluster");
      }
      Daemons.pause();
    }
    throw failure("exited");
  }

  private DaemonError lastError() {
    return DaemonError.last(
        run(
                "journalctl",
                "-q",
                "-o",
                "cat",
                "-n",
                "200",
                "_SYSTEMD_INVOCATION_ID=" + property("InvocationID"))
            .output());
  }

  private Failure failure(String event) {
    DaemonError error = lastError();
    // Unlike an error, the ready line of an earlier session has neither a hint nor a cause.
    return error == null || (error.hint() == null && error.cause() == null)
        ? Failure.refused("the mosd service " + event, LOG_HINT)
        : Failure.refused("the mosd service " + event + ": " + error.message(), error.hint());
  }

  private String property(String name) {
    return run("systemctl", "show", "--value", "-p", name, UNIT).output();
  }

  void systemctl(String... arguments) {
    ProgramResult result =
        run(Stream.concat(Stream.of("systemctl"), Stream.of(arguments)).toArray(String[]::new));
    if (result.status() != 0) {
      throw Failure.refused(
          "systemctl "
              + arguments[0]
              + " failed: "
              + result.output().lines().findFirst().orElse(""),
          LOG_HINT);
    }
  }

  private ProgramResult run(String... command) {
    return run(context.caller().environment(), command);
  }

  private static ProgramResult run(Map<String, String> environment, String... command) {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().clear();
    builder.environment().putAll(environment);
    try {
      Process process = builder.start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new ProgramResult(process.onExit().join().exitValue(), output.strip());
    } catch (IOException e) {
      throw Failure.refused(
          "cannot run " + command[0] + ": " + FileTrouble.why(e), /* hint= */ null);
    }
  }
}
