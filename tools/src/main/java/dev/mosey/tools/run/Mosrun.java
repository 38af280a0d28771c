package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.FatalSignal;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.caller.Tty;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.node.Migrate;
import dev.mosey.tools.queue.Mosq;
import dev.mosey.tools.slurm.option.SlurmFallback;
import dev.mosey.tools.submit.WorkingDirectory;
import java.io.InputStream;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/**
 * Implements {@code mosrun}, {@code mosenv} and {@code mosqueue}, which run a program on the best
 * node as if it were local.
 */
public final class Mosrun {
  /** The tools whose exit status is the program's. */
  public static final Set<String> NAMES =
      Set.of("mosrun", "mosenv", "mosqueue", "native", "mosnative");

  private static final int KEY_BYTES = 16;
  private static final int PARALLELISM_MAX = 1000;

  private Mosrun() {}

  public static Command<CommandContext> command() {
    return baseCommand("mosrun", "Run a program on the best node as if it were local")
        .details(
            "The program inherits your stdin, environment, umask, soft limits and working"
                + " directory. Its stdout and stderr are streamed to yours. mosrun exits with its"
                + " exit status, or dies by a forwarded signal that killed it. The signals HUP,"
                + " INT, QUIT, ABRT, USR1, USR2, ALRM, TERM, TSTP, CONT and WINCH and the real-time"
                + " signals are forwarded. The program starts immediately regardless of load,"
                + " unless -q queues it. If no node can accept it, mosrun waits and prints the"
                + " reason.",
            "If mosrun is killed, the program receives SIGHUP, and SIGKILL 2 seconds later, unless"
                + " you gave --detach. Output is not stored, so 'mosq logs' shows it only with"
                + " --keep. If its output is not being read, the program blocks after 4 MiB. If the"
                + " node that mosrun is connected to fails, mosrun reconnects through another. If"
                + " the node running the program fails, the job fails and is never restarted; use"
                + " 'mosq submit' for jobs that should restart or migrate.",
            "If stdin and stdout are both a terminal, the program gets a terminal too: 'mosrun vi'"
                + " and 'mosrun top' work, and keys such as Ctrl-C go to the program. Ctrl-Z"
                + " suspends the program and returns you to your shell; fg and bg resume it. If"
                + " only one of the two is a terminal, or with -c, the program gets pipes.",
            "With -c and a single argument, mosrun runs that argument as 'sh -c' would, so it can"
                + " replace a shell: 'make SHELL=mosrun' runs each recipe line on a node with free"
                + " capacity. A line that calls make recursively runs locally, so that both makes"
                + " share the -j limit.",
            "When the program runs on another machine, mosrun consumes stdin as ssh does, including"
                + " input that the program never reads. In a loop that reads lines, use --no-stdin"
                + " or redirect stdin from /dev/null.",
            "With --spread, the program runs on your machine, with its files, connections and"
                + " signals. While more of its processes are busy than there are cores, some of"
                + " them compute on other nodes. Only -P, -r, -j, -J and -c can be added.",
            "With -A or -C, the program survives the failure of its node: it is queued as a job"
                + " with live migration and checkpoints, and mosrun follows its output. The program"
                + " has no terminal, and can read stdin only if that is a file. A signal cancels"
                + " the job. With -C, a signal checkpoints and stops the job instead; 'mosrun -R"
                + " FILE' resumes it and prints all of its output.",
            "'mosrun -S8 FILE,FAILED' runs each line of FILE as 'sh -c' would, eight at a time and"
                + " without stdin, and writes the lines that failed to FAILED.",
            "A nested mosrun inherits -J, -L and -m from the outer one unless you override them."
                + " Use 'native' to run a program locally without these options. Exit status 125"
                + " means an error in Mosey itself, 126 that the program cannot be executed, and"
                + " 127 that it was not found on any node.")
        .does(context -> run(context, /* queued= */ false));
  }

  public static Command<CommandContext> mosenvCommand() {
    return baseCommand("mosenv", "Run a program like mosrun (MOSIX alias)")
        .details(
            "In MOSIX, mosrun was setuid and lost variables such as LD_LIBRARY_PATH, which mosenv"
                + " preserved. Mosey's mosrun preserves the whole environment, so the two commands"
                + " are identical.")
        .does(context -> run(context, /* queued= */ false));
  }

  public static Command<CommandContext> mosqueueCommand() {
    return baseCommand("mosqueue", "Queue a program and run it like 'mosrun -q'")
        .details(
            "The program waits in the queue until a node has free capacity. Use mosq to list or"
                + " reorder the queue.")
        .does(context -> run(context, /* queued= */ true));
  }

  private static Command<CommandContext> baseCommand(String name, String summary) {
    return CommandContext.command(name, summary)
        .operands(
            Operand.any(
                "COMMAND", Values.COMMAND, "Program to run and its arguments, passed unchanged."))
        .options(RunOptions.all())
        .hint("--gres, --gpus, --gpu", "use --need gpu=N")
        .hint("--cores, --cpus, --cpus-per-task", "use -P N")
        .takesCommandLine()
        .exits(
            "0-255:the program's exit status, or 128+N if it was killed by signal N; with -S, the"
                + " number of failed commands (at most 255)",
            "125:Mosey could not run the program, or lost contact with it",
            "126:the program cannot be executed",
            "127:the program was not found on any node")
        .examples(
            name + " gzip -9 <data >data.gz",
            name + " -m 2G ./simulate --steps 1000",
            "mosrun --spread -P 32 python3 search.py",
            "tar c . | " + name + " xz | ssh backup 'cat >home.tar.xz'",
            "make SHELL=" + name,
            name + " --need gpu --forward auto jupyter lab --no-browser",
            name + " -S8 commands,failed");
  }

  /**
   * Implements MOSIX's {@code -R} and {@code -I}. Mosey identifies a checkpoint by the id of its
   * task.
   */
  private static int resumeOrInspect(CommandContext context, Option option) {
    CheckpointFile file = CheckpointFile.find(context, context.arguments().text(option));
    String id = file == null ? context.arguments().text(option) : file.id();
    if (!context.arguments().operands().isEmpty()) {
      throw Failure.usage(
          option.name() + " cannot be used with a command",
          "remove the command; " + id + " keeps the one it was started with");
    }
    boolean isResume = option.equals(RESUME);
    if (isResume && file != null) {
      return new CheckpointedRun(context).resume(file);
    }
    List<String> arguments =
        new ArrayList<>(isResume ? List.of(id, "continue") : List.of("show", id));
    for (Option commonOption : List.of(Common.NODE, Common.KEY_DIR, Common.OUTPUT)) {
      if (context.arguments().has(commonOption)) {
        arguments.add(commonOption.name() + "=" + context.arguments().text(commonOption));
      }
    }
    if (context.arguments().has(Common.JSON)) {
      arguments.add(Common.JSON.name());
    }
    Parsed<CommandContext> delegateArguments =
        Parser.parse(isResume ? Migrate.command() : Mosq.command(Mosrun::exec), arguments);
    try (CommandContext delegateContext = new CommandContext(delegateArguments, context.caller())) {
      return delegateArguments.command().action().applyAsInt(delegateContext);
    } catch (Failure failure) {
      if (file != null || !Set.of("usage", "not_found").contains(failure.code())) {
        throw failure;
      }
      String hint = "give " + option.name() + " a job ID or a file written by 'mosrun -C'";
      throw new Failure(failure.exit(), failure.code(), failure.getMessage(), hint);
    }
  }

  /** Implements {@code mosq exec ID -- COMMAND}, which runs a command next to a running task. */
  public static int exec(CommandContext context) {
    List<String> arguments =
        new ArrayList<>(List.of(BESIDE.name() + "=" + context.arguments().operand()));
    for (Option commonOption : List.of(Common.NODE, Common.KEY_DIR)) {
      if (context.arguments().has(commonOption)) {
        arguments.add(commonOption.name() + "=" + context.arguments().text(commonOption));
      }
    }
    List<String> command =
        context.arguments().operands().subList(1, context.arguments().operands().size());
    arguments.add("--");
    arguments.addAll(
        command.getFirst().equals("--") ? command.subList(1, command.size()) : command);
    try (CommandContext delegateContext =
        new CommandContext(Parser.parse(command(), arguments), context.caller())) {
      return run(delegateContext, /* queued= */ false);
    }
  }

  /** Returns the file argument of {@code mosrun -S}, or null for any other command. */
  public static String commandFileArgument(String tool, List<String> arguments) {
    if (!NAMES.contains(tool)) {
      return null;
    }
    try {
      Parsed<CommandContext> parsed = Parser.parse(command(), arguments);
      return parsed.has(COMMAND_FILE) ? String.join(" ", parsed.operands()) : null;
    } catch (Failure failure) {
      return null; // Running the command reports the error.
    }
  }

  private static int run(CommandContext context, boolean queued) {
    if (context.arguments().has(SPREAD)) {
      return SpreadOptions.run(context);
    }
    printIgnoredOptions(context);
    RunOptions.requireSingleAttachedProgram(context, DIE_BY_SIGNAL);
    List<PortForward> forwards = PortForward.requested(context);
    for (Option option : List.of(RESUME, INSPECT)) {
      if (context.arguments().has(option)) {
        return resumeOrInspect(context, option);
      }
    }
    CheckpointedRun checkpointedRun = new CheckpointedRun(context);
    boolean isCheckpointed = checkpointedRun.isApplicable();
    if (context.arguments().has(COMMAND_FILE)) {
      if (context.arguments().operands().size() != 1) {
        throw Failure.usage(
            "-S requires exactly one argument, FILE[,FAILED]",
            "give the file after -S, e.g. 'mosrun -S8 commands,failed'");
      }
      int parallelism =
          Math.toIntExact(context.arguments().number(COMMAND_FILE, 1, PARALLELISM_MAX));
      return new CommandFile(context, queued, context.arguments().operand()).runAll(parallelism);
    }
    boolean isReattach = context.arguments().has(ATTACH);
    if (isReattach != context.arguments().operands().isEmpty()) {
      throw Failure.usage(
          isReattach ? "--attach cannot be used with a command" : "no command was given",
          isReattach
              ? null
              : "give the command after the options, e.g. '"
                  + context.arguments().tool().name()
                  + " gzip -9 data'");
    }
    if (isCheckpointed) {
      return checkpointedRun.start(new RunRequest(context, queued));
    }
    try {
      return runAttached(context, queued, forwards);
    } finally {
      forwards.forEach(PortForward::close);
    }
  }

  private static int runAttached(
      CommandContext context, boolean queued, List<PortForward> forwards) {
    boolean isReattach = context.arguments().has(ATTACH);
    // Install the handler before submitting, or a signal could kill this process but not the
    // program.
    CompletableFuture<AttachedSession> sessionFuture = forwardSignals(context);
    String id =
        isReattach
            ? JobIds.resolveOne(context, context.arguments().text(ATTACH))
            : submit(
                context,
                context.client(),
                new RunRequest(context, queued).buildCheckedBody(context.arguments().operands()));
    AttachedSession.Options options =
        new AttachedSession.Options(
            context.arguments().has(NO_STDIN)
                ? InputStream.nullInputStream()
                : readableInput(context.caller()),
            context.arguments().has(NO_TERMINAL) ? null : terminalOf(context.caller()),
            context.arguments().has(DETACH),
            isReattach);
    AttachedSession session =
        new AttachedSession(context.client(), id, context.caller(), options, System::nanoTime);
    if (options.detached()) {
      context.printNote(id);
      context.caller().err().flush();
    }
    session.setStartListener(() -> forwards.forEach(forward -> forward.start(id)));
    sessionFuture.complete(session);
    boolean waitsInQueue =
        queued || context.arguments().has(QUEUE) || context.arguments().has(QUEUE_ALIAS);
    AttachedSession.ProgramExit exit =
        session.runUntilExit(() -> printPendingReason(context, id, session, waitsInQueue));
    context.caller().signals().setFatalSignal(fatalSignal(context, exit, session.callerSignal()));
    return exitStatus(context, id, exit);
  }

  /** Returns the signal by which the caller mirrors the program's death, or null. */
  private static FatalSignal fatalSignal(
      CommandContext context, AttachedSession.ProgramExit exit, FatalSignal callerSignal) {
    if (exit.signal() == null) {
      return null;
    }
    if (callerSignal != null && callerSignal.number() == exit.signal()) {
      return callerSignal;
    }
    return context.arguments().has(DIE_BY_SIGNAL) ? FatalSignal.of(exit.signal()) : null;
  }

  /**
   * Forwards signals to the session once it exists. Until then, a second Ctrl-C exits immediately.
   * Other signals wait some seconds for the submission, because {@code timeout} sends each one
   * twice.
   */
  static CompletableFuture<AttachedSession> forwardSignals(CommandContext context) {
    CompletableFuture<AttachedSession> sessionFuture = new CompletableFuture<>();
    AtomicReference<CompletableFuture<AttachedSession>> delivered =
        new AtomicReference<>(sessionFuture);
    AtomicInteger earlySignalCount = new AtomicInteger();
    context
        .caller()
        .signals()
        .listen(signal -> {
          if (!sessionFuture.isDone() && Signals.isTerminating(signal)) {
            Runnable giveUp =
                () -> {
                  if (!sessionFuture.isDone()) {
                    context.caller().signals().dieBy(signal);
                  }
                };
            if (earlySignalCount.incrementAndGet() > 1 && signal == Signals.INT) {
              giveUp.run();
            }
            AttachedSession.AFTER_SIGNAL_TIMEOUT.execute(giveUp);
          }
          // Dependents of one future would run in reverse order.
          synchronized (delivered) {
            delivered.set(delivered.get().thenApply(session -> forward(context, signal, session)));
          }
        });
    return sessionFuture;
  }

  /** Must not throw, because all later signals wait for its result. */
  private static AttachedSession forward(
      CommandContext context, int signal, AttachedSession session) {
    try (Client client = session.copyClient()) {
      session.onSignal(signal, client);
    } catch (Failure failure) {
      context.printNote(failure.getMessage());
      context.caller().err().flush();
    }
    return session;
  }

  /**
   * Returns empty input for a background JVM, which would be stopped if it read from the terminal.
   */
  static InputStream readableInput(Caller caller) {
    Signals signals = caller.signals();
    boolean wouldBeStopped =
        signals.isCurrentProcess()
            && caller.terminal().in()
            && !signals.terminal().isInForeground();
    return wouldBeStopped ? InputStream.nullInputStream() : caller.in();
  }

  /** Returns the caller's terminal if both stdin and stdout are connected to it, or null. */
  static Tty terminalOf(Caller caller) {
    return caller.terminal().in() && caller.terminal().out() ? caller.signals().terminal() : null;
  }

  private static void printIgnoredOptions(CommandContext context) {
    List<String> names =
        RunOptions.IGNORED_OPTIONS.stream()
            .filter(context.arguments()::has)
            .map(Option::name)
            .toList();
    if (!names.isEmpty()) {
      context.printNote(
          "ignoring options that have no effect in Mosey: " + String.join(" ", names));
    }
  }

  /** Submits a program with a random idempotency key and returns the job id. */
  static String submit(CommandContext context, Client client, JsonValue.Members body) {
    byte[] random = new byte[KEY_BYTES];
    new SecureRandom().nextBytes(random);
    String key = HexFormat.of().formatHex(random);
    JsonValue result =
        WorkingDirectory.submit(
                body,
                () ->
                    SlurmFallback.send(
                        body,
                        () ->
                            client.submit(
                                Request.json("POST", "/jobs", body).with("Idempotency-Key", key))))
            .json();
    if (result.has("warning")) {
      context.printNote("warning: " + result.text("warning"));
      context.caller().err().flush();
    }
    return result.text("id");
  }

  /** Tells the user why the program has not started yet. */
  static void printPendingReason(
      CommandContext context, String id, AttachedSession session, boolean queued) {
    try (Client client = session.copyClient()) {
      String reason =
          context.localizeTimes(
              pendingReason(client.execute(Request.get("/jobs/" + id + "/why")).json(), queued));
      if (reason != null && !session.hasStarted()) {
        context.printNote(reason);
        context.caller().err().flush();
      }
    } catch (Failure e) {
      // The explanation is optional; keep waiting.
    }
  }

  /**
   * Returns a one-line reason why a program is pending, or null if it is about to start.
   *
   * @param explanation the node's explanation
   * @param queued true if the user chose to queue, in which case a reason is returned only if no
   *     node can ever run the program, or one is still copying its software
   */
  static String pendingReason(JsonValue explanation, boolean queued) {
    List<JsonValue> nodes = explanation.get("nodes").items();
    boolean canNeverRun = nodes.stream().allMatch(node -> node.isTrue("lasting"));
    boolean canStartSoon = nodes.stream().anyMatch(node -> node.isTrue("could"));
    Predicate<JsonValue> isCopying = node -> Cause.NODE_COPYING.word().equals(node.text("cause"));
    boolean awaitsSoftware = nodes.stream().anyMatch(isCopying);
    if (!explanation.text("state", "").equals("waiting")
        || canStartSoon
        || queued && !canNeverRun && !awaitsSoftware) {
      return null;
    }
    return explanation.text("summary")
        + nodes.stream()
            .min(
                Comparator.comparing((JsonValue node) -> node.isTrue("lasting"))
                    .thenComparing(node -> Cause.NODE_EXCLUDED.word().equals(node.text("cause")))
                    .thenComparing(isCopying.negate()::test))
            .map(node -> " (" + node.text("node") + ": " + node.text("why") + ")")
            .orElse("");
  }

  /** Converts an exit to a shell status, and prints Mosey's reason if there is one. */
  static int exitStatus(CommandContext context, String id, AttachedSession.ProgramExit exit) {
    if (exit.reason() != null) {
      context.printNote(id + ": " + exit.reason());
    }
    if (exit.code() != null) {
      return exit.code();
    }
    return exit.signal() == null ? Failure.OWN : FatalSignal.of(exit.signal()).status();
  }
}
