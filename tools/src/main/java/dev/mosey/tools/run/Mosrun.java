package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.Signals;
import dev.mosey.tools.Tty;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.node.Migrate;
import dev.mosey.tools.queue.JobIds;
import dev.mosey.tools.queue.Mosq;
import dev.mosey.tools.queue.WorkingDirectory;
import java.io.InputStream;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Implements {@code mosrun}, {@code mosenv} and {@code mosqueue}, which run a program on the best
 * node as if it were local.
 */
public final class Mosrun {
  /** The tools whose exit status is the program's. */
  public static final Set<String> NAMES =
      Set.of("mosrun", "mosenv", "mosqueue", "native", "mosnative");

  private static final int KEY_BYTES = 16;
  private static final int BY_SIGNAL = 128;
  private static final int LINES_MOST = 1000;

  private Mosrun() {}

  /** Defines the {@code mosrun} command. */
  public static Command<CommandContext> command() {
    return model("mosrun", "Run a program on the best node as if it were local")
        .details(
            "The program inherits your stdin, environment, umask, soft limits and working"
                + " directory. Its stdout and stderr are streamed to yours separately, and mosrun"
                + " exits with its exit status. The signals INT, TERM, HUP, TSTP, CONT and WINCH"
                + " are forwarded. The program starts immediately regardless of load, unless -q"
                + " queues it. If no node can accept it, mosrun waits and prints the reason.",
            "If mosrun is killed, the program receives SIGHUP about 10 seconds later, unless you"
                + " gave --detach. Output is not stored, so 'mosq logs' shows it only with --keep."
                + " If its output is not being read, the program blocks after 4 MiB. If the node"
                + " that mosrun is connected to fails, mosrun reconnects through another. If the"
                + " node running the program fails, the job fails and is never restarted; use 'mosq"
                + " submit' for jobs that should restart or migrate.",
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
        .does(run -> run(run, false));
  }

  /** Defines the {@code mosenv} command. */
  public static Command<CommandContext> withEnvironment() {
    return model("mosenv", "Run a program like mosrun (MOSIX alias)")
        .details(
            "In MOSIX, mosrun was setuid and lost variables such as LD_LIBRARY_PATH, which mosenv"
                + " preserved. Mosey's mosrun preserves the whole environment, so the two commands"
                + " are identical.")
        .does(run -> run(run, false));
  }

  /** Defines the {@code mosqueue} command. */
  public static Command<CommandContext> queued() {
    return model("mosqueue", "Queue a program and run it like 'mosrun -q'")
        .details(
            "The program waits in the queue until a node has free capacity. Use mosq to list or"
                + " reorder the queue.")
        .does(run -> run(run, true));
  }

  private static Command<CommandContext> model(String name, String summary) {
    return CommandContext.command(name, summary)
        .operands(
            Operand.any(
                "COMMAND", Values.COMMAND, "Program to run and its arguments, passed unchanged."))
        .options(RunOptions.all())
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
            "tar c . | " + name + " xz | ssh backup 'cat >home.tar.xz'",
            "make SHELL=" + name,
            name + " -S8 commands,failed");
  }

  /**
   * Implements MOSIX's {@code -R} and {@code -I}. Mosey identifies a checkpoint by the id of its
   * task.
   */
  private static int checkpoint(CommandContext run, Option option) {
    CheckpointFile file = CheckpointFile.find(run, run.in().text(option));
    String id = file == null ? run.in().text(option) : file.id();
    if (!run.in().operands().isEmpty()) {
      throw Failure.usage(
          option.name() + " cannot be used with a command",
          "remove the command; " + id + " keeps the one it was started with");
    }
    boolean goesOn = option.equals(CONTINUE);
    if (goesOn && file != null) {
      return new CheckpointedRun(run).resume(file);
    }
    List<String> words = new ArrayList<>(goesOn ? List.of(id, "continue") : List.of("show", id));
    for (Option common : List.of(Common.NODE, Common.KEY_DIR, Common.OUTPUT)) {
      if (run.in().has(common)) {
        words.add(common.name() + "=" + run.in().text(common));
      }
    }
    if (run.in().has(Common.JSON)) {
      words.add(Common.JSON.name());
    }
    Parsed<CommandContext> other = Parser.parse(goesOn ? Migrate.command() : Mosq.command(), words);
    try (CommandContext instead = new CommandContext(other, run.caller())) {
      return other.command().action().applyAsInt(instead);
    } catch (Failure failed) {
      if (file != null || !Set.of("usage", "not_found").contains(failed.code())) {
        throw failed;
      }
      String hint = "give " + option.name() + " a job ID or a file written by 'mosrun -C'";
      throw new Failure(failed.exit(), failed.code(), failed.getMessage(), hint);
    }
  }

  /** Implements {@code mosq exec ID -- COMMAND}, which runs a command next to a running task. */
  public static int beside(CommandContext run) {
    List<String> words = new ArrayList<>(List.of(BESIDE.name() + "=" + run.in().operand()));
    for (Option common : List.of(Common.NODE, Common.KEY_DIR)) {
      if (run.in().has(common)) {
        words.add(common.name() + "=" + run.in().text(common));
      }
    }
    List<String> command = run.in().operands().subList(1, run.in().operands().size());
    words.add("--");
    words.addAll(command.getFirst().equals("--") ? command.subList(1, command.size()) : command);
    try (CommandContext other = new CommandContext(Parser.parse(command(), words), run.caller())) {
      return run(other, false);
    }
  }

  private static int run(CommandContext run, boolean queued) {
    for (Option option : List.of(CONTINUE, INSPECT)) {
      if (run.in().has(option)) {
        return checkpoint(run, option);
      }
    }
    CheckpointedRun checkpointed = new CheckpointedRun(run);
    boolean isCheckpointed = checkpointed.applies();
    if (run.in().has(LINES)) {
      if (run.in().operands().size() != 1) {
        throw Failure.usage(
            "-S requires exactly one argument, FILE[,FAILED]",
            "give the file after -S, e.g. 'mosrun -S8 commands,failed'");
      }
      int atOnce = Math.toIntExact(run.in().number(LINES, 1, LINES_MOST));
      return new CommandFile(run, queued, run.in().operand()).attend(atOnce);
    }
    boolean joins = run.in().has(ATTACH);
    if (joins != run.in().operands().isEmpty()) {
      throw Failure.usage(
          joins ? "--attach cannot be used with a command" : "no command was given",
          joins
              ? null
              : "give the command after the options, e.g. '"
                  + run.in().tool().name()
                  + " gzip -9 data'");
    }
    if (isCheckpointed) {
      return checkpointed.start(new RunRequest(run, queued));
    }
    // Install the handler before submitting, or a signal could kill this process but not the
    // program.
    CompletableFuture<AttachedSession> signals = listen(run);
    String id =
        joins
            ? JobIds.one(run, run.in().text(ATTACH))
            : submit(run, run.client(), new RunRequest(run, queued).checked(run.in().operands()));
    AttachedSession session =
        new AttachedSession(
            run.client(),
            id,
            input(run),
            run.caller(),
            run.in().has(DETACH),
            joins,
            terminal(run),
            System::nanoTime);
    if (run.in().has(DETACH)) {
      run.note(id);
      run.caller().err().flush();
    }
    signals.complete(session);
    boolean waits = queued || run.in().has(QUEUE) || run.in().has(QUEUE_TOO);
    return status(run, id, session.attend(() -> sayWhyItWaits(run, id, session, waits)));
  }

  /**
   * Forwards signals to the session once it exists. Until then, a second terminating signal exits
   * immediately.
   */
  private static CompletableFuture<AttachedSession> listen(CommandContext run) {
    CompletableFuture<AttachedSession> session = new CompletableFuture<>();
    AtomicInteger early = new AtomicInteger();
    run.caller()
        .signals()
        .listen(
            number -> {
              if (!session.isDone() && Signals.ends(number) && early.incrementAndGet() > 1) {
                run.caller().signals().end(BY_SIGNAL + number);
              }
              session.thenAccept(
                  it -> {
                    try (Client other = it.another()) {
                      it.signal(number, other);
                    } catch (Failure unreached) {
                      run.note(unreached.getMessage());
                      run.caller().err().flush();
                    }
                  });
            });
    return session;
  }

  /**
   * Returns empty input for a background JVM, which would be stopped if it read from the terminal.
   */
  private static InputStream input(CommandContext run) {
    Signals signals = run.caller().signals();
    boolean stops =
        signals.isOwn() && run.caller().terminal().in() && !signals.terminal().isInForeground();
    return stops || run.in().has(NO_INPUT) ? InputStream.nullInputStream() : run.caller().in();
  }

  private static Tty terminal(CommandContext run) {
    boolean here = run.caller().terminal().in() && run.caller().terminal().out();
    return here && !run.in().has(NO_TERMINAL) ? run.caller().signals().terminal() : null;
  }

  /** Submits a program with a random idempotency key and returns the job id. */
  static String submit(CommandContext run, Client client, JsonValue.Members body) {
    byte[] random = new byte[KEY_BYTES];
    new SecureRandom().nextBytes(random);
    String key = HexFormat.of().formatHex(random);
    JsonValue result =
        WorkingDirectory.submit(
                body,
                () ->
                    client.submit(Request.send("POST", "/jobs", body).with("Idempotency-Key", key)))
            .json();
    if (result.has("warning")) {
      run.note("warning: " + result.text("warning"));
      run.caller().err().flush();
    }
    return result.text("id");
  }

  /** Tells the user why the program has not started yet. */
  private static void sayWhyItWaits(
      CommandContext run, String id, AttachedSession session, boolean queued) {
    try (Client other = session.another()) {
      String why = run.local(delay(other.ask(Request.get("/jobs/" + id + "/why")).json(), queued));
      if (why != null && !session.hasBegun()) {
        run.note(why);
        run.caller().err().flush();
      }
    } catch (Failure unknown) {
      // The explanation is optional; keep waiting.
    }
  }

  /**
   * Returns a one-line reason why a program is pending, or null if it is about to start.
   *
   * @param why the node's explanation
   * @param queued true if the user chose to queue, in which case a reason is returned only if no
   *     node can ever run the program
   */
  static String delay(JsonValue why, boolean queued) {
    List<JsonValue> nodes = why.get("nodes").items();
    boolean never = nodes.stream().allMatch(node -> node.isTrue("lasting"));
    boolean soon = nodes.stream().anyMatch(node -> node.isTrue("could"));
    if (!why.text("state", "").equals("waiting") || soon || queued && !never) {
      return null;
    }
    return why.text("summary")
        + nodes.stream()
            .min(Comparator.comparing(node -> node.isTrue("lasting")))
            .map(node -> " (" + node.text("node") + ": " + node.text("why") + ")")
            .orElse("");
  }

  /** Converts an exit to a shell status, and prints Mosey's reason if there is one. */
  static int status(CommandContext run, String id, AttachedSession.End end) {
    if (end.why() != null) {
      run.note(id + ": " + end.why());
    }
    if (end.code() != null) {
      return end.code();
    }
    return end.signal() == null ? Failure.OWN : BY_SIGNAL + end.signal();
  }
}
