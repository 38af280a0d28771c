package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.HomeOutage;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Implements {@code mosq wait}, which waits for jobs to finish and exits with their highest status.
 */
public final class WaitCommand {
  static final Option TIMEOUT =
      Option.value("--timeout", "TIME", "Stop waiting after this long and exit with 124.");

  private static final long POLL_SECONDS = 30;
  private static final long POLL_ON_TERMINAL_SECONDS = 1;
  private static final int BAR = 20;

  private final CommandContext run;
  private final long deadline;
  private final HomeOutage absence;

  /** The position shown before the progress when waiting for several jobs, such as "2/5 ". */
  private String before = "";

  private int progressShown;

  private WaitCommand(CommandContext run) {
    this.run = run;
    this.absence = new HomeOutage(run);
    String timeout = run.in().text(TIMEOUT);
    this.deadline =
        timeout == null
            ? Long.MAX_VALUE
            : System.nanoTime() + (long) (Units.seconds("--timeout", timeout) * 1e9);
  }

  static int run(CommandContext run) {
    WaitCommand waiting = new WaitCommand(run);
    List<String> ids = JobIds.resolve(run, run.in().operands(), false, "scope=cluster");
    List<JsonValue> ended = new ArrayList<>();
    int highest = 0;
    for (String id : ids) {
      waiting.before = ids.size() == 1 ? "" : ended.size() + 1 + "/" + ids.size() + " ";
      JobText job = waiting.until(id);
      ended.add(job.json());
      highest = Math.max(highest, waiting.status(job));
      if (run.mode().forPeople()) {
        run.out().println(run.local(line(job)));
      }
      sayNote(run, job);
    }
    switch (run.mode()) {
      case JSON ->
          run.json(
              ended.size() == 1 ? ended.getFirst() : new JsonValue.Members().put("items", ended));
      case QUIET -> ids.forEach(run.out()::println);
      case TABLE, WIDE -> {}
    }
    return highest;
  }

  /**
   * Waits for a newly submitted job and reports a failure on standard error.
   *
   * @param follows true to print the job's output while waiting
   */
  static int forOne(CommandContext run, String id, boolean follows) {
    return follows ? following(run, id, () -> {}) : new WaitCommand(run).end(id);
  }

  /**
   * Prints a job's output until it finishes, and returns its exit status.
   *
   * @param look runs before each request; may throw to abort
   */
  public static int following(CommandContext run, String id, Runnable look) {
    WaitCommand waiting = new WaitCommand(run);
    LogsCommand.follow(
        run,
        id,
        same -> {
          look.run();
          waiting.checkTime(same);
        });
    return waiting.end(id);
  }

  private int end(String id) {
    JobText job = until(id);
    int status = status(job);
    if (status != 0) {
      run.note(run.local(line(job)));
    }
    sayNote(run, job);
    return status;
  }

  private static void sayNote(CommandContext run, JobText job) {
    // The summary of a successful job omits the exit reason, so the note is never a duplicate.
    String note = job.state().equals("done") ? job.json().text("note") : job.note();
    if (note != null && run.mode() != OutputFormat.JSON) {
      run.note(job.id() + ": " + Table.printable(run.local(note)));
    }
  }

  static String line(JobText job) {
    String exit = job.exit();
    String line = job.id() + " " + job.state();
    if (job.isArray()) {
      long failed = job.count("failed") + job.count("lost");
      long cancelled = job.count("cancelled");
      String why = job.state().equals("done") ? null : job.json().text("reason");
      return line
          + (failed == 0 ? "" : ": " + failed + " of " + job.tasks() + " tasks failed")
          + (cancelled == 0 ? "" : (failed == 0 ? ": " : ", ") + cancelled + " cancelled")
          + (why == null ? "" : " (" + why + ")");
    }
    if (job.state().equals("done")) {
      return line;
    }
    String reason = exit == null ? job.json().text("reason") : exit;
    return reason == null ? line : line + ": " + reason;
  }

  private JobText until(String id) {
    while (true) {
      long left = deadline == Long.MAX_VALUE ? Long.MAX_VALUE : deadline - System.nanoTime();
      long most = run.caller().terminal().err() ? POLL_ON_TERMINAL_SECONDS : POLL_SECONDS;
      // Round up, because polling with a timeout of 0 s until the deadline would be a busy loop.
      long seconds = Math.clamp(left / 1_000_000_000L + 1, 0, most);
      checkTime(id);
      Response answer =
          run.client()
              .ask(
                  Request.get("/jobs/" + id + "/wait?timeout=" + seconds)
                      .patient(Duration.ofSeconds(seconds)));
      if (absence.goesOn(answer, this::clearProgress)) {
        continue;
      }
      JobText job = new JobText(answer.json());
      if (job.ended()) {
        clearProgress();
        return job;
      }
      progress(job);
    }
  }

  /** Throws if the overall timeout has expired. */
  private void checkTime(String id) {
    if (deadline != Long.MAX_VALUE && deadline - System.nanoTime() <= 0) {
      clearProgress();
      throw new Failure(Failure.TIMEOUT, "timeout", "timed out waiting for " + id, null);
    }
  }

  /** Redraws the progress line if standard error is a terminal. */
  private void progress(JobText job) {
    if (!run.caller().terminal().err() || run.mode() == OutputFormat.JSON) {
      return;
    }
    StringBuilder line = new StringBuilder(before).append(job.id()).append(' ').append(job.state());
    if (job.isArray()) {
      int full = Math.toIntExact(BAR * job.endedTasks() / Math.max(1, job.tasks()));
      line.append(" [").append("#".repeat(full)).append("-".repeat(BAR - full)).append("] ");
      line.append(job.endedTasks()).append(" of ").append(job.tasks());
      line.append(" finished, ").append(job.count("running")).append(" running");
      if (job.count("failed") > 0) {
        line.append(", ").append(job.count("failed")).append(" failed");
      }
      String left = job.left(Instant.now());
      line.append(left.equals("-") ? "" : ", " + left + " left");
    } else if (job.json().text("progress") != null) {
      line.append(": ").append(job.json().text("progress"));
    }
    String whole = Table.printable(line.toString());
    String text = whole.substring(0, Math.min(whole.length(), run.caller().columns() - 1));
    String rest = " ".repeat(Math.max(0, progressShown - text.length()));
    run.caller().err().print("\r" + text + rest);
    run.caller().err().flush();
    progressShown = text.length();
  }

  private void clearProgress() {
    if (progressShown > 0) {
      run.caller().err().print("\r" + " ".repeat(progressShown) + "\r");
      run.caller().err().flush();
      progressShown = 0;
    }
  }

  /** Returns the job's exit status. For an array, this is the highest status of its tasks. */
  private int status(JobText job) {
    if (!job.isArray()) {
      return job.status() < 0 ? Failure.OWN : job.status();
    }
    if (job.state().equals("done")) {
      return 0;
    }
    JsonValue page = ArrayTasks.named(run, ArrayTasks.ids(job.json()));
    int highest = 0;
    for (JsonValue element : page.get("items").items()) {
      int status = new JobText(element).status();
      highest = Math.max(highest, status < 0 ? Failure.OWN : status);
    }
    return highest == 0 ? Failure.OWN : highest;
  }
}
