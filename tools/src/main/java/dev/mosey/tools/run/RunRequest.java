package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.job.Pipes;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.tools.caller.Tty;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.submit.ExportedEnvironment;
import dev.mosey.tools.submit.ShellSyntaxCheck;
import dev.mosey.tools.submit.StableOption;
import dev.mosey.tools.submit.SubmitCommand;
import dev.mosey.tools.submit.SubmitOptions;
import dev.mosey.tools.submit.SystemOption;
import dev.mosey.tools.submit.WorkingDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Builds a submit request from the arguments of {@code mosrun} and the options inherited from an
 * enclosing {@code mosrun}.
 */
final class RunRequest {
  /** The variable that passes options, one per line, to a nested mosrun. */
  static final String INHERITED_OPTIONS_VARIABLE = "MOSEY_RUN_OPTIONS";

  private static final int PRIORITY_MAX = 1_000_000;

  /**
   * MOSIX node selectors such as {@code -3} and {@code -10.0.0.5}, which are parsed as operands.
   */
  private static final Pattern MOSIX_NODE_SELECTOR = Pattern.compile("-\\d+(\\.\\d+){0,3}");

  private final CommandContext context;
  private final Parsed<CommandContext> arguments;
  private final Parsed<CommandContext> inheritedOptions;
  private final boolean queued;

  RunRequest(CommandContext context, boolean queued) {
    this.context = context;
    this.arguments = context.arguments();
    this.queued = queued || arguments.has(QUEUE) || arguments.has(QUEUE_ALIAS);
    String inheritedText = context.caller().variable(INHERITED_OPTIONS_VARIABLE);
    List<String> inheritedArguments =
        new ArrayList<>(inheritedText == null ? List.of() : List.of(inheritedText.split("\n")));
    inheritedArguments.add("--");
    inheritedArguments.add("nothing");
    this.inheritedOptions = Parser.parse(Mosrun.command(), inheritedArguments);
  }

  /** Builds the request body and checks the command for misplaced shell syntax. */
  JsonValue.Members buildCheckedBody(List<String> command) {
    rejectSlurmValues(command);
    JsonValue.Members body = buildBody(command);
    if (!arguments.has(SHELL_COMMAND)) {
      ShellSyntaxCheck.check(context, command, directory());
    }
    return body;
  }

  /** These letters take a value in srun, but are flags in MOSIX. */
  private void rejectSlurmValues(List<String> command) {
    String word = command.getFirst();
    if (command.size() == 1 || !ShellSyntaxCheck.isUnknownProgram(context, word, directory())) {
      return;
    }
    boolean isNumber = word.matches("\\d[\\d:-]*[smhd]?");
    String hint = null;
    if (isNumber && arguments.has(SHELL_COMMAND)) {
      hint = "use -P " + word + " to request cores";
    } else if (isNumber && arguments.has(RunOptions.NOT_COMPUTING)) {
      hint = "use 'srun -n " + word + "' to start several tasks";
    } else if (isNumber && arguments.has(RunOptions.HOME_CLOCK)) {
      hint = "use 'srun -t' or 'mosq submit -t' to set a time limit";
    } else if (arguments.has(RunOptions.WARN_CALLS)
        && context
            .client()
            .execute(Request.get("/status"))
            .json()
            .texts("cluster")
            .contains(word)) {
      hint = "use -r " + word + " to choose the node";
    }
    if (hint != null) {
      throw Failure.usage(
          "'" + word + "' is not a command, and the option before it takes no value", hint);
    }
  }

  JsonValue.Members buildBody(List<String> command) {
    JsonValue.Members body = new JsonValue.Members();
    body.put("command", effectiveCommand(command)).put("kind", "command");
    body.put("name", valueOrInherited(JOB));
    body.put("priority", priority());
    body.put("resources", resources());
    body.put("gpu_type", arguments.text(SubmitOptions.GPU_TYPE));
    String targetTaskId =
        arguments.has(BESIDE) ? JobIds.resolveOne(context, arguments.text(BESIDE)) : null;
    body.put("env", targetTaskId == null ? environment() : terminalEnvironment());
    StableOption.describe(body, context);
    SystemOption.describe(body, context, targetTaskId == null);
    if (targetTaskId == null) {
      WorkingDirectory.describe(
          body,
          context.caller(),
          directory(),
          explicitDirectory() != null,
          arguments.all(WorkingDirectory.FILES));
    } else {
      body.put("cwd", "/");
    }
    JsonValue.Members terminal = terminal();
    String moveMode = moveMode(terminal != null);
    boolean isMigratable = isLive(moveMode);
    body.put("move", moveMode);
    body.put("node_loss", "fail");
    body.put("lock", isLocked() ? true : null);
    List<String> allowedNodes =
        targetTaskId == null ? allowedNodes() : List.of(hostOf(targetTaskId));
    body.put("on", allowedNodes.isEmpty() ? null : allowedNodes);
    // Unlike cores, a device cannot be overbooked.
    boolean needsDevice =
        arguments.has(SubmitOptions.NEED) || arguments.has(SubmitOptions.GPU_TYPE);
    JsonValue.Members attached = new JsonValue.Members().put("now", !queued && !needsDevice);
    attached.put("terminal", terminal).put("pipes", terminal == null ? pipes(isMigratable) : null);
    attached.put("kept", arguments.has(KEEP) ? true : null).put("beside", targetTaskId);
    body.put("attached", attached);
    return body;
  }

  private String hostOf(String id) {
    JsonValue task = context.client().execute(Request.get("/jobs/" + id)).json();
    if (task.has(JobKey.ARRAY)) {
      throw Failure.usage(
          id + " is a job array", "give the ID of one array task, e.g. " + id + ".1");
    }
    String host = task.text(JobKey.HOST);
    if (host == null || !task.text(JobKey.STATE).equals("running")) {
      throw Failure.refused(
          id + " is not running: its state is " + task.text(JobKey.STATE), /* hint= */ null);
    }
    return host;
  }

  /** Passes only TERM. With --beside, the rest of the environment comes from the target task. */
  private Map<String, String> terminalEnvironment() {
    String terminal = context.caller().variable("TERM");
    return terminal == null ? Map.of() : Map.of("TERM", terminal);
  }

  static boolean isLive(String mode) {
    return "transparent".equals(mode) || "live".equals(mode);
  }

  /** Returns the mode that the user has chosen, or null. */
  String chosenMoveMode() {
    return arguments.has(MOVE)
        ? arguments.text(MOVE)
        : context.caller().variable(SubmitOptions.MOVE_VARIABLE);
  }

  private String moveMode(boolean hasTerminal) {
    String mode = chosenMoveMode();
    if (isLocked() || arguments.has(RunOptions.FORWARD)) {
      return "never";
    }
    if (mode == null || mode.isEmpty() || mode.equals("auto")) {
      return "auto";
    }
    if (isLive(mode) && hasTerminal && !arguments.has(BESIDE)) {
      context.printNote(
          "the program has a terminal, so it cannot migrate; use --no-terminal or redirect its"
              + " input");
    }
    return isLive(mode) && !hasTerminal ? mode : "never";
  }

  /**
   * Describes the program's terminal, or returns null if it gets pipes. With -c it always gets
   * pipes, because make runs several shells at once.
   */
  private JsonValue.Members terminal() {
    boolean isInteractive = context.caller().terminal().in() && context.caller().terminal().out();
    boolean forcesPipes =
        arguments.has(NO_TERMINAL)
            || arguments.has(NO_STDIN)
            || arguments.has(SHELL_COMMAND)
            || arguments.has(COMMAND_FILE);
    Tty tty = context.caller().signals().terminal();
    if (!isInteractive || forcesPipes || !tty.isInForeground()) {
      return null;
    }
    Tty.Size size = tty.size();
    return new JsonValue.Members()
        .put("rows", size.rows())
        .put("columns", size.columns())
        .put("stderr_apart", !context.caller().terminal().err());
  }

  /**
   * Describes the caller's pipes for direct use, and whether its stdout and stderr are one file.
   * Returns null if there is neither.
   */
  private JsonValue.Members pipes(boolean isMigratable) {
    // A client that reattaches to a detached program has other streams than the first client.
    if (arguments.has(DETACH)) {
      return null;
    }
    long pid = context.caller().signals().pid();
    Pipes pipes = isMigratable || arguments.has(COMMAND_FILE) ? null : Pipes.of(pid);
    JsonValue.Members description = new JsonValue.Members().put("pid", pid);
    if (pipes != null) {
      description
          .put("machine", pipes.machine())
          .put("in", arguments.has(NO_STDIN) ? null : pipes.in())
          .put("out", pipes.out())
          .put("err", pipes.err());
    }
    if ((pipes == null || !pipes.sharesOutput()) && sharesOutput(pid)) {
      return description.put("out", "stdout").put("err", "stdout");
    }
    return pipes == null ? null : description;
  }

  /** Ignores /dev/null, because a read-only copy of it stands in for a closed stdout. */
  private static boolean sharesOutput(long pid) {
    Path stdout = Path.of("/proc/" + pid + "/fd/1");
    try {
      return Files.isSameFile(stdout, stdout.resolveSibling("2"))
          && !Files.isSameFile(stdout, Path.of("/dev/null"));
    } catch (IOException e) {
      return false;
    }
  }

  private List<String> effectiveCommand(List<String> command) {
    if (command.getFirst().isEmpty()) {
      throw Failure.usage("the command name is empty", "give the name of a program to run");
    }
    if (MOSIX_NODE_SELECTOR.matcher(command.getFirst()).matches()) {
      throw Failure.usage(
          "cannot select a node by number or address: '" + command.getFirst() + "'",
          "use 'mosrun -r NAME'; run 'mosctl whois' to list node names");
    }
    if (arguments.has(SHELL_COMMAND) && command.size() == 1) {
      String flags =
          (arguments.has(SHELL_ERREXIT) ? "e" : "") + (arguments.has(SHELL_NOUNSET) ? "u" : "");
      return List.of("/bin/sh", "-" + flags + "c", command.getFirst());
    }
    if (!arguments.has(ARGUMENT_0) || command.size() < 2) {
      return command;
    }
    List<String> withoutArgv0 = new ArrayList<>(command);
    withoutArgv0.remove(1);
    return withoutArgv0;
  }

  private String valueOrInherited(Option option) {
    return arguments.has(option) ? arguments.text(option) : inheritedOptions.text(option);
  }

  private boolean isLocked() {
    return arguments.has(LOCK) || inheritedOptions.has(LOCK) && !arguments.has(UNLOCK);
  }

  private Integer priority() {
    for (Option option : List.of(QUEUE, QUEUE_ALIAS)) {
      String text = arguments.text(option);
      if (text != null && !text.isEmpty()) {
        return Math.toIntExact(arguments.number(option, 0, PRIORITY_MAX));
      }
    }
    return null;
  }

  private JsonValue.Members resources() {
    JsonValue.Members resources = SubmitCommand.needs(context);
    Long cores = arguments.number(PARALLEL, 1, 1_000_000);
    resources.put("cores", cores);
    String memory = valueOrInherited(MEMORY);
    resources.put("memory_mb", memory == null ? null : parseMegabytes(memory));
    context.printNoteIfAny(memory == null ? null : Units.smallSizeWarning("-m", memory));
    return resources.entries().isEmpty() ? null : resources;
  }

  /** A bare number means megabytes, as in MOSIX. */
  private static double parseMegabytes(String text) {
    boolean hasNoUnit = !text.isEmpty() && text.chars().allMatch(Character::isDigit);
    return Units.parseMegabytes("-m", hasNoUnit ? text + "M" : text);
  }

  private Map<String, String> environment() {
    Map<String, String> variables = ExportedEnvironment.exportable(context.caller().environment());
    List<String> optionsToPass = new ArrayList<>();
    for (Option option : List.of(JOB, MEMORY)) {
      if (valueOrInherited(option) != null) {
        optionsToPass.add(option.name() + "=" + valueOrInherited(option));
      }
    }
    if (isLocked()) {
      optionsToPass.add(LOCK.name());
    }
    variables.put(INHERITED_OPTIONS_VARIABLE, String.join("\n", optionsToPass));
    if (optionsToPass.isEmpty()) {
      variables.remove(INHERITED_OPTIONS_VARIABLE);
    }
    return variables;
  }

  private Path directory() {
    String path = explicitDirectory();
    return path == null
        ? context.caller().workingDirectory()
        : context.caller().resolveDirectory(path);
  }

  private String explicitDirectory() {
    for (Option option : List.of(CWD, NATIVE, BATCH)) {
      String text = arguments.text(option);
      if (text != null && !text.isEmpty()) {
        return text;
      }
    }
    return null;
  }

  /** Returns the nodes that the program may run on, or an empty list for any node. */
  List<String> allowedNodes() {
    List<String> requestedNodes = new ArrayList<>();
    if (arguments.has(ON)) {
      requestedNodes.add(arguments.text(ON));
    }
    if (arguments.has(AMONG)) {
      requestedNodes.addAll(List.of(arguments.text(AMONG).split(",")));
    }
    if (arguments.has(HOME)) {
      requestedNodes.add(
          context.client().execute(Request.getAbsolute("/health")).json().text("node"));
    }
    if (requestedNodes.isEmpty()) {
      return requestedNodes;
    }
    List<String> upNodes = new ArrayList<>();
    for (JsonValue node :
        context.client().execute(Request.get("/nodes")).json().get("items").items()) {
      if (node.text(NodeKey.STATE).equals("up")) {
        upNodes.add(node.text(NodeKey.NAME));
      }
    }
    if (requestedNodes.stream().anyMatch(upNodes::contains)) {
      return requestedNodes;
    }
    if (arguments.has(ANYWHERE)) {
      return List.of();
    }
    throw Failure.refused(
        "no requested node is up: " + String.join(", ", requestedNodes),
        "run 'mosctl status' to list nodes, or add -F to run on any node");
  }
}
