package dev.mosey.tools.run;

import dev.mosey.protocol.option.Parser;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Queues a program and connects it to the caller, as {@code mosrun -q} does, for other tools. */
public final class AttachedRun {
  /** How the program's streams reach the caller. */
  public enum Connection {
    /** A terminal if the caller has one, and otherwise {@link #PIPES}. */
    TERMINAL,
    /** The caller's own pipes if possible, and otherwise {@link #RELAY}. */
    PIPES,
    /** The streams that are passed to {@link #await}. */
    RELAY
  }

  private final CommandContext context;
  private final String id;
  private final CompletableFuture<AttachedSession> sessionFuture;

  /** Submits the job, and forwards the caller's signals to it from now on. */
  public AttachedRun(CommandContext context, JsonValue.Members body) {
    this.context = context;
    this.sessionFuture = Mosrun.forwardSignals(context);
    this.id = Mosrun.submit(context, context.client(), body);
  }

  /**
   * Returns a submit request, to which the caller may add fields.
   *
   * @param directory the working directory, or null for the caller's
   */
  public static JsonValue.Members request(
      Caller caller, List<String> command, String directory, Connection connection) {
    return build(
        caller,
        command,
        directory == null ? List.of() : List.of(RunOptions.CWD.name() + "=" + directory),
        connection);
  }

  /** Returns the request for a command that starts at once beside a running task. */
  public static JsonValue.Members requestBeside(
      Caller caller, List<String> command, String taskId, Connection connection) {
    return build(caller, command, List.of(RunOptions.BESIDE.name() + "=" + taskId), connection);
  }

  private static JsonValue.Members build(
      Caller caller, List<String> command, List<String> placement, Connection connection) {
    List<String> options = new ArrayList<>(placement);
    if (connection != Connection.TERMINAL) {
      options.add(RunOptions.NO_TERMINAL.name());
    }
    try (CommandContext mosrun =
        new CommandContext(Parser.parse(Mosrun.command(), options), caller)) {
      JsonValue.Members body =
          new RunRequest(mosrun, /* queued= */ !mosrun.arguments().has(RunOptions.BESIDE))
              .buildBody(command);
      if (connection == Connection.RELAY) {
        ((JsonValue.Members) body.get("attached")).entries().remove("pipes");
      }
      return body;
    }
  }

  public String id() {
    return id;
  }

  /**
   * Relays the streams until the program exits, and returns its status.
   *
   * @param onPending runs on another thread if the program has not started after a few seconds
   * @param onStarted runs once when the program has started
   */
  public int await(Caller streams, Runnable onPending, Runnable onStarted) {
    AttachedSession.Options options =
        new AttachedSession.Options(
            Mosrun.readableInput(streams),
            Mosrun.terminalOf(streams),
            /* detached= */ false,
            /* isReattach= */ false);
    AttachedSession session =
        new AttachedSession(context.client(), id, streams, options, System::nanoTime);
    session.setStartListener(onStarted);
    sessionFuture.complete(session);
    AttachedSession.ProgramExit exit =
        session.runUntilExit(() -> {
          onPending.run();
          Mosrun.printPendingReason(context, id, session, /* queued= */ true);
        });
    // A step reports its tasks' signals as 128+N, so only the caller's own signal is raised again.
    context.caller().signals().setFatalSignal(session.callerSignal());
    return Mosrun.exitStatus(context, id, exit);
  }
}
