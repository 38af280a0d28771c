package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.*;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.Signals;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.queue.SubmitFiles;
import dev.mosey.tools.queue.WaitCommand;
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
  private static final int INPUT_MEGABYTES_MOST = 16;
  private static final int BY_SIGNAL = 128;
  private static final Duration FREEZE_PATIENCE = Duration.ofMinutes(10);

  private final CommandContext run;
  private final AtomicInteger signalled = new AtomicInteger();

  CheckpointedRun(CommandContext run) {
    this.run = run;
  }

  /** True if checkpoints are requested and possible. Prints the reason if they are not possible. */
  boolean applies() {
    List<String> given =
        Stream.of(SAVE_EVERY, SAVE_TO).filter(run.in()::has).map(Option::name).toList();
    if (given.isEmpty()) {
      return false;
    }
    String obstacle = obstacle();
    if (obstacle != null) {
      run.note(
          String.join(" and ", given)
              + (given.size() == 1 ? " has" : " have")
              + " no effect: "
              + obstacle);
    }
    return obstacle == null;
  }

  private String obstacle() {
    for (Option other : List.of(LINES, ATTACH, BESIDE)) {
      if (run.in().has(other)) {
        return "checkpoints are not supported with " + other.name();
      }
    }
    if ("never".equals(run.in().text(MOVE))) {
      return "checkpoints are not supported with --move never";
    }
    if (isInputAStream()) {
      return "stdin is a pipe, which cannot be replayed after a node failure; redirect stdin from a"
          + " file or /dev/null";
    }
    if (isInputAFile() && input().length() > INPUT_MEGABYTES_MOST << 20) {
      return "stdin is larger than the limit of "
          + INPUT_MEGABYTES_MOST
          + " MiB; have the program open the file itself";
    }
    List<JsonValue> nodes = run.client().ask(Request.get("/nodes")).json().get("items").items();
    List<String> on = new RunRequest(run, false).on();
    boolean canPack =
        nodes.stream()
            .filter(node -> on.isEmpty() || on.contains(node.text("name")))
            .anyMatch(node -> node.texts("labels").contains(Resources.MOVES_ANY));
    return canPack
        ? null
        : "no eligible node can checkpoint programs; run 'features NODE' to see why";
  }

  private File input() {
    return new File("/proc/" + run.caller().signals().pid() + "/fd/0");
  }

  private boolean isInputAFile() {
    return !run.in().has(NO_INPUT) && input().isFile();
  }

  private boolean isInputAStream() {
    try {
      String what = java.nio.file.Files.readSymbolicLink(input().toPath()).toString();
      boolean isNothing = what.equals("/dev/null") || run.caller().terminal().in();
      return !run.in().has(NO_INPUT) && !isNothing && !input().isFile();
    } catch (IOException none) {
      return false;
    }
  }

  /** Submits the job, follows it until it finishes and returns its exit status. */
  int start(RunRequest wish) {
    JsonValue.Members body = wish.checked(run.in().operands());
    body.all().keySet().removeAll(List.of("attached", "node_loss"));
    body.put("move", "live").put("checkpoint_seconds", seconds());
    body.put("stdin", isInputAFile() ? new SubmitFiles(run).upload("-") : null);
    listen();
    if (!run.in().has(SAVE_TO)) {
      return follow(Mosrun.submit(run, run.client(), body), null);
    }
    CheckpointFile file =
        CheckpointFile.create(
            run, run.in().text(SAVE_TO), () -> Mosrun.submit(run, run.client(), body));
    return follow(file.id(), file);
  }

  /**
   * Resumes the job of a checkpoint file, follows it until it finishes and returns its exit status.
   */
  int resume(CheckpointFile file) {
    listen();
    if (run.client().ask(Request.get("/jobs/" + file.id())).json().text("state").equals("frozen")) {
      migrate(file.id(), "continue", false).orFail();
    }
    return follow(file.id(), file);
  }

  /**
   * Returns the checkpoint interval, or null for automatic. A bare number means minutes, as in
   * MOSIX.
   */
  private Double seconds() {
    String text = run.in().text(SAVE_EVERY);
    if (text == null) {
      return null;
    }
    double seconds = Units.seconds("-A", text.matches("[\\d.]+") ? text + "m" : text);
    return seconds == 0 ? null : Math.max(1, seconds);
  }

  private int follow(String id, CheckpointFile file) {
    return WaitCommand.following(
        run,
        id,
        () -> {
          int signal = run.out().checkError() ? Signals.PIPE : signalled.get();
          if (signal != 0) {
            throw file == null ? cancel(id, signal) : stop(file, signal);
          }
        });
  }

  private Failure cancel(String id, int signal) {
    run.client().ask(Request.send("POST", "/jobs/" + id + "/cancel", null));
    return new Failure(BY_SIGNAL + signal, "interrupted", id + " was cancelled", null);
  }

  private Failure stop(CheckpointFile file, int signal) {
    Response answer = migrate(file.id(), "chkstop", true);
    boolean stands = answer.ok() && answer.json().isTrue("moved");
    return new Failure(
        BY_SIGNAL + signal,
        "interrupted",
        file.id()
            + (stands
                ? " was checkpointed and stopped"
                : " could not be checkpointed and was not stopped"),
        "run 'mosrun -R "
            + file.name()
            + "' to resume the job, or 'mosq cancel "
            + file.id()
            + "' to cancel it");
  }

  /** The first terminating signal is handled between requests; a second one exits immediately. */
  private void listen() {
    run.caller()
        .signals()
        .listen(
            number -> {
              if (number == Signals.TSTP) {
                run.caller().signals().stop();
              } else if (number == Signals.PIPE) {
                signalled.compareAndSet(0, number);
              } else if (Signals.ends(number) && signalled.getAndSet(number) != 0) {
                run.caller().signals().end(BY_SIGNAL + number);
              }
            });
  }

  private Response migrate(String id, String target, boolean waits) {
    JsonValue body = new JsonValue.Members().put("target", target).put("wait", waits);
    return run.client()
        .ask(Request.send("POST", "/processes/" + id + "/migrate", body).patient(FREEZE_PATIENCE));
  }
}
