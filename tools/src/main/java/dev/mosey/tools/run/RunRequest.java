package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.job.Pipes;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.ShellSyntaxCheck;
import dev.mosey.tools.Tty;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.ExportedEnvironment;
import dev.mosey.tools.queue.JobIds;
import dev.mosey.tools.queue.SubmitOptions;
import dev.mosey.tools.queue.WorkingDirectory;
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
  static final String OUTER = "MOSEY_RUN_OPTIONS";

  private static final int PRIORITY_MOST = 1_000_000;

  /**
   * MOSIX node selectors such as {@code -3} and {@code -10.0.0.5}, which are parsed as operands.
   */
  private static final Pattern NODE_OF_MOSIX = Pattern.compile("-\\d+(\\.\\d+){0,3}");

  private final CommandContext run;
  private final Parsed<CommandContext> in;
  private final Parsed<CommandContext> outer;
  private final boolean queued;

  RunRequest(CommandContext run, boolean queued) {
    this.run = run;
    this.in = run.in();
    this.queued = queued || in.has(QUEUE) || in.has(QUEUE_TOO);
    String said = run.caller().variable(OUTER);
    List<String> words = new ArrayList<>(said == null ? List.of() : List.of(said.split("\n")));
    words.add("--");
    words.add("nothing");
    this.outer = Parser.parse(Mosrun.command(), words);
  }

  /** Builds the request body and checks the command for misplaced shell syntax. */
  JsonValue.Members checked(List<String> command) {
    JsonValue.Members body = body(command);
    if (!in.has(PURE_CPU)) {
      ShellSyntaxCheck.check(run, command, directory());
    }
    return body;
  }

  JsonValue.Members body(List<String> command) {
    JsonValue.Members body = new JsonValue.Members();
    body.put("command", words(command)).put("kind", "command");
    body.put("name", kept(JOB));
    body.put("priority", priority());
    body.put("resources", resources());
    String beside = in.has(BESIDE) ? JobIds.one(run, in.text(BESIDE)) : null;
    body.put("env", beside == null ? environment() : ofTerminal());
    if (beside == null) {
      WorkingDirectory.describe(
          body,
          run.caller(),
          directory(),
          namedDirectory() != null,
          in.all(WorkingDirectory.FILES));
    } else {
      body.put("cwd", "/");
    }
    JsonValue.Members terminal = terminal();
    boolean moves = terminal == null && moves();
    body.put("move", moves ? "live" : "never");
    body.put("node_loss", "fail");
    // srun sets this variable.
    body.put("slurm", run.caller().variable("MOSEY_SLURM") == null ? null : Map.of());
    body.put("lock", locked() ? true : null);
    List<String> on = beside == null ? on() : List.of(hostOf(beside));
    body.put("on", on.isEmpty() ? null : on);
    JsonValue.Members attached = new JsonValue.Members().put("now", !queued);
    attached.put("terminal", terminal).put("pipes", terminal == null && !moves ? pipes() : null);
    attached.put("kept", in.has(KEEP) ? true : null).put("beside", beside);
    body.put("attached", attached);
    return body;
  }

  private String hostOf(String id) {
    JsonValue process = run.client().ask(Request.get("/jobs/" + id)).json();
    if (process.has("array")) {
      throw Failure.usage(
          id + " is a job array", "give the ID of one array task, e.g. " + id + ".1");
    }
    String host = process.text("host");
    if (host == null || !process.text("state").equals("running")) {
      throw Failure.refused(id + " is not running: its state is " + process.text("state"), null);
    }
    return host;
  }

  /** Passes only TERM. With --beside, the rest of the environment comes from the target task. */
  private Map<String, String> ofTerminal() {
    String terminal = run.caller().variable("TERM");
    return terminal == null ? Map.of() : Map.of("TERM", terminal);
  }

  private boolean moves() {
    String how = in.has(MOVE) ? in.text(MOVE) : run.caller().variable(SubmitOptions.MOVE_DEFAULT);
    return "live".equals(how) && !locked();
  }

  /**
   * Describes the program's terminal, or returns null if it gets pipes. With -c it always gets
   * pipes, because make runs several shells at once.
   */
  private JsonValue.Members terminal() {
    boolean here = run.caller().terminal().in() && run.caller().terminal().out();
    boolean unwanted = in.has(NO_TERMINAL) || in.has(NO_INPUT) || in.has(PURE_CPU) || in.has(LINES);
    Tty tty = run.caller().signals().terminal();
    if (!here || unwanted || !tty.isInForeground()) {
      return null;
    }
    Tty.Size size = tty.size();
    return new JsonValue.Members()
        .put("rows", size.rows())
        .put("columns", size.columns())
        .put("stderr_apart", !run.caller().terminal().err());
  }

  /**
   * Describes the caller's pipes for direct use, or returns null if this process must relay the
   * streams.
   */
  private JsonValue.Members pipes() {
    Pipes mine = Pipes.of(run.caller().signals().pid());
    // A client that reattaches to a detached program could not use the first client's pipes.
    if (mine == null || in.has(DETACH) || in.has(LINES)) {
      return null;
    }
    return new JsonValue.Members()
        .put("machine", mine.machine())
        .put("pid", mine.pid())
        .put("in", in.has(NO_INPUT) ? null : mine.in())
        .put("out", mine.out())
        .put("err", mine.err());
  }

  private List<String> words(List<String> words) {
    if (words.getFirst().isEmpty()) {
      throw Failure.usage("the command name is empty", "give the name of a program to run");
    }
    if (NODE_OF_MOSIX.matcher(words.getFirst()).matches()) {
      throw Failure.usage(
          "cannot select a node by number or address: '" + words.getFirst() + "'",
          "use 'mosrun -r NAME'; run 'mosctl whois' to list node names");
    }
    if (in.has(PURE_CPU) && words.size() == 1) {
      String flags = (in.has(UNTIL_FAILURE) ? "e" : "") + (in.has(SET_ONLY) ? "u" : "");
      return List.of("/bin/sh", "-" + flags + "c", words.getFirst());
    }
    if (!in.has(ARGUMENT_0) || words.size() < 2) {
      return words;
    }
    List<String> without = new ArrayList<>(words);
    without.remove(1);
    return without;
  }

  private String kept(Option option) {
    return in.has(option) ? in.text(option) : outer.text(option);
  }

  private boolean locked() {
    return in.has(LOCK) || outer.has(LOCK) && !in.has(UNLOCK);
  }

  private Integer priority() {
    for (Option option : List.of(QUEUE, QUEUE_TOO)) {
      String text = in.text(option);
      if (text != null && !text.isEmpty()) {
        return Math.toIntExact(in.number(option, 0, PRIORITY_MOST));
      }
    }
    return null;
  }

  private JsonValue.Members resources() {
    JsonValue.Members resources = new JsonValue.Members();
    Long cores = in.number(PARALLEL, 1, 1_000_000);
    resources.put("cores", cores);
    String memory = kept(MEMORY);
    resources.put("memory_mb", memory == null ? null : megabytes(memory));
    run.noteIfAny(memory == null ? null : Units.doubt("-m", memory));
    return resources.all().isEmpty() ? null : resources;
  }

  /** A bare number means megabytes, as in MOSIX. */
  private static double megabytes(String text) {
    boolean plain = !text.isEmpty() && text.chars().allMatch(Character::isDigit);
    return Units.megabytes("-m", plain ? text + "M" : text);
  }

  private Map<String, String> environment() {
    Map<String, String> variables = ExportedEnvironment.all(run.caller().environment());
    List<String> keep = new ArrayList<>();
    for (Option option : List.of(JOB, MEMORY)) {
      if (kept(option) != null) {
        keep.add(option.name() + "=" + kept(option));
      }
    }
    if (locked()) {
      keep.add(LOCK.name());
    }
    variables.put(OUTER, String.join("\n", keep));
    if (keep.isEmpty()) {
      variables.remove(OUTER);
    }
    return variables;
  }

  private Path directory() {
    String named = namedDirectory();
    return named == null ? run.caller().workingDirectory() : run.caller().folder(named);
  }

  private String namedDirectory() {
    for (Option option : List.of(CWD, NATIVE, BATCH)) {
      String text = in.text(option);
      if (text != null && !text.isEmpty()) {
        return text;
      }
    }
    return null;
  }

  /** Returns the nodes that the program may run on, or an empty list for any node. */
  List<String> on() {
    List<String> named = new ArrayList<>();
    if (in.has(ON)) {
      named.add(in.text(ON));
    }
    if (in.has(AMONG)) {
      named.addAll(List.of(in.text(AMONG).split(",")));
    }
    if (in.has(HOME)) {
      named.add(run.client().ask(Request.at("/health")).json().text("node"));
    }
    if (named.isEmpty()) {
      return named;
    }
    List<String> up = new ArrayList<>();
    for (JsonValue node : run.client().ask(Request.get("/nodes")).json().get("items").items()) {
      if (node.text("state").equals("up")) {
        up.add(node.text("name"));
      }
    }
    if (named.stream().anyMatch(up::contains)) {
      return named;
    }
    if (in.has(ANYWHERE)) {
      return List.of();
    }
    throw Failure.refused(
        "no requested node is up: " + String.join(", ", named),
        "run 'mosctl status' to list nodes, or add -F to run on any node");
  }
}
