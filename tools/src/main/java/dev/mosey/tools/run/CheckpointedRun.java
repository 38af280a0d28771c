package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.FatalSignal;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.WaitCommand;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.submit.SubmitFiles;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Implements {@code mosrun -A MIN -C FILE}, for programs that must survive the loss of their host.
 * Streamed data cannot be rolled back to a checkpoint, so the program is not attached. It runs as a
 * live-migratable job whose home stores the input and output, and {@code mosrun} follows that
 * output.
 */
final class CheckpointedRun {
  private static final int STDIN_MEGABYTES_MAX = 16;
  private static final int SIGNAL_STATUS_BASE = 128;
  private static final Duration FREEZE_TIMEOUT = Duration.ofMinutes(10);

  private final CommandContext context;
  private final AtomicInteger pendingSignal = new AtomicInteger();

  CheckpointedRun(CommandContext context) {
    this.context = context;
  }

  /** True if checkpoints are requested and possible. Prints the reason if they are not possible. */
  boolean isApplicable() {
    List<String> optionNames =
        Stream.of(CHECKPOINT_INTERVAL, CHECKPOINT_FILE)
            .filter(context.arguments()::has)
            .map(Option::name)
            .toList();
    if (optionNames.isEmpty()) {
      return false;
    }
    String reason = unsupportedReason();
    if (reason != null) {
      context.printNote(
          String.join(" and ", optionNames)
              + (optionNames.size() == 1 ? " has" : " have")
              + " no effect: "
              + reason);
    }
    return reason == null;
  }

  private String unsupportedReason() {
    for (Option option : List.of(COMMAND_FILE, ATTACH, BESIDE)) {
      if (context.arguments().has(option)) {
        return "checkpoints are not supported with " + option.name();
      }
    }
    if ("never".equals(context.arguments().text(MOVE))) {
      return "checkpoints are not supported with --move never";
    }
    if (isStdinStream()) {
      return "stdin is a pipe, which cannot be replayed after a node failure; redirect stdin from a"
          + " file or /dev/null";
    }
    if (isStdinFile() && stdinFile().length() > STDIN_MEGABYTES_MAX << 20) {
      return "stdin is larger than the limit of "
          + STDIN_MEGABYTES_MAX
          + " MiB; have the program open the file itself";
    }
    List<JsonValue> nodes =
        context.client().execute(Request.get("/nodes")).json().get("items").items();
    List<String> allowedNodes = new RunRequest(context, /* queued= */ false).allowedNodes();
    boolean canCheckpoint =
        nodes.stream()
            .filter(
                node -> allowedNodes.isEmpty() || allowedNodes.contains(node.text(NodeKey.NAME)))
            .anyMatch(node -> node.texts(NodeKey.LABELS).contains(Resources.MOVES_ANY));
    return canCheckpoint
        ? null
        : "no eligible node can checkpoint programs; run 'features NODE' to see why";
  }

  private File stdinFile() {
    return new File("/proc/" + context.caller().signals().pid() + "/fd/0");
  }

  private boolean isStdinFile() {
    return !context.arguments().has(NO_STDIN) && stdinFile().isFile();
  }

  private boolean isStdinStream() {
    try {
      String target = java.nio.file.Files.readSymbolicLink(stdinFile().toPath()).toString();
      boolean isNullOrTerminal = target.equals("/dev/null") || context.caller().terminal().in();
      return !context.arguments().has(NO_STDIN) && !isNullOrTerminal && !stdinFile().isFile();
    } catch (IOException e) {
      return false;
    }
  }

  /** Submits the job, follows it until it finishes and returns its exit status. */
  int start(RunRequest request) {
    JsonValue.Members body = request.buildCheckedBody(context.arguments().operands());
    body.entries().keySet().removeAll(List.of("attached", "node_loss"));
    body.put("move", "transparent".equals(request.chosenMoveMode()) ? "transparent" : "live");
    body.put("checkpoint_seconds", intervalSeconds());
    body.put("stdin", isStdinFile() ? new SubmitFiles(context).upload("-") : null);
    installSignalHandler();
    if (!context.arguments().has(CHECKPOINT_FILE)) {
      return follow(Mosrun.submit(context, context.client(), body), /* file= */ null);
    }
    CheckpointFile file =
        CheckpointFile.create(
            context,
            context.arguments().text(CHECKPOINT_FILE),
            () -> Mosrun.submit(context, context.client(), body));
    return follow(file.id(), file);
  }

  /**
   * Resumes the job of a checkpoint file, follows it until it finishes and returns its exit status.
   */
  int resume(CheckpointFile file) {
    installSignalHandler();
    if (context
        .client()
        .execute(Request.get("/jobs/" + file.id()))
        .json()
        .text(JobKey.STATE)
        .equals("frozen")) {
      migrate(file.id(), "continue", /* waits= */ false).orFail();
    }
    return follow(file.id(), file);
  }

  /**
   * Returns the checkpoint interval, or null for automatic. A bare number means minutes, as in
   * MOSIX.
   */
  private Double intervalSeconds() {
    String text = context.arguments().text(CHECKPOINT_INTERVAL);
    if (text == null) {
      return null;
    }
    double seconds = Units.parseSeconds("-A", text.matches("[\\d.]+") ? text + "m" : text);
    return seconds == 0 ? null : Math.max(1, seconds);
  }

  private int follow(String id, CheckpointFile file) {
    return WaitCommand.followUntilExit(
        context,
        id,
        () -> {
          int signal = context.out().checkError() ? Signals.PIPE : pendingSignal.get();
          if (signal != 0) {
            context.caller().signals().setFatalSignal(FatalSignal.of(signal));
            throw file == null ? cancel(id, signal) : checkpointAndStop(file, signal);
          }
        });
  }

  private Failure cancel(String id, int signal) {
    context.client().execute(Request.post("/jobs/" + id + "/cancel"));
    return new Failure(
        SIGNAL_STATUS_BASE + signal, "interrupted", id + " was cancelled", /* hint= */ null);
  }

  private Failure checkpointAndStop(CheckpointFile file, int signal) {
    Response response = migrate(file.id(), "chkstop", /* waits= */ true);
    boolean isStopped = response.isOk() && response.json().isTrue("moved");
    return new Failure(
        SIGNAL_STATUS_BASE + signal,
        "interrupted",
        file.id()
            + (isStopped
                ? " was checkpointed and stopped"
                : " could not be checkpointed and was not stopped"),
        "run 'mosrun -R "
            + file.name()
            + "' to resume the job, or 'mosq cancel "
            + file.id()
            + "' to cancel it");
  }

  /** A terminating signal is handled between requests; a second Ctrl-C exits immediately. */
  private void installSignalHandler() {
    context
        .caller()
        .signals()
        .listen(signal -> {
          if (signal == Signals.TSTP) {
            context.caller().signals().stop();
          } else if (signal == Signals.PIPE) {
            pendingSignal.compareAndSet(0, signal);
          } else if (signal == Signals.KILL) {
            // The job is meant to survive failures, and 'mosrun -R' can follow it again.
            context.caller().signals().dieBy(signal);
          } else if (Signals.isTerminating(signal)
              && pendingSignal.getAndSet(signal) != 0
              && signal == Signals.INT) {
            context.caller().signals().dieBy(signal);
          }
        });
  }

  private Response migrate(String id, String target, boolean waits) {
    JsonValue body = new JsonValue.Members().put("target", target).put("wait", waits);
    return context
        .client()
        .execute(
            Request.json("POST", "/processes/" + id + "/migrate", body)
                .withExtraTimeout(FREEZE_TIMEOUT));
  }
}
