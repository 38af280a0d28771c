package dev.mosey.tools.follow;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.ProgressLine;
import dev.mosey.tools.command.TimeArgument;
import dev.mosey.tools.job.ArrayTasks;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Implements {@code mosq wait}, which waits for jobs to finish and exits with their highest status.
 */
public final class WaitCommand {
  public static final Option TIMEOUT =
      Option.value("--timeout", "TIME", "Stop waiting after this long and exit with 124.");

  public static final Option SINCE =
      Option.value(
          "--since",
          "TIME",
          "For a name or 'all', count every job that finished after TIME, e.g. 2h or 08:30.");

  private static final long POLL_SECONDS = 30;
  private static final long POLL_ON_TERMINAL_SECONDS = 1;
  private static final int BAR_WIDTH = 20;

  private final CommandContext context;
  private final long deadlineNanos;
  private final HomeOutage outage;

  /** The position shown before the progress when waiting for several jobs, such as "2/5 ". */
  private String progressPrefix = "";

  private final ProgressLine progressLine;

  private WaitCommand(CommandContext context) {
    this.context = context;
    this.progressLine = new ProgressLine(context);
    this.outage = new HomeOutage(context);
    String timeout = context.arguments().text(TIMEOUT);
    this.deadlineNanos =
        timeout == null
            ? Long.MAX_VALUE
            : System.nanoTime() + (long) (Units.parseSeconds("--timeout", timeout) * 1e9);
  }

  public static int run(CommandContext context) {
    WaitCommand command = new WaitCommand(context);
    List<String> ids =
        command.withinTimeout(
            String.join(" ", context.arguments().operands()), () -> resolveJobs(context));
    List<JsonValue> finishedJobs = new ArrayList<>();
    int highestStatus = 0;
    for (String id : ids) {
      command.progressPrefix =
          ids.size() == 1 ? "" : finishedJobs.size() + 1 + "/" + ids.size() + " ";
      JobText job = command.withinTimeout(id, () -> command.awaitFinished(id));
      finishedJobs.add(job.json());
      highestStatus = Math.max(highestStatus, command.exitStatus(job));
      if (context.format().isHumanReadable()) {
        context.out().println(context.localizeTimes(summaryLine(job)));
      }
      printNote(context, job);
    }
    switch (context.format()) {
      case JSON ->
          context.printJson(
              finishedJobs.size() == 1
                  ? finishedJobs.getFirst()
                  : new JsonValue.Members().put("items", finishedJobs));
      case QUIET -> ids.forEach(context.out()::println);
      case TABLE, WIDE -> {}
    }
    return highestStatus;
  }

  private static List<String> resolveJobs(CommandContext context) {
    String sinceText = context.arguments().text(SINCE);
    Instant since =
        sinceText == null
            ? null
            : TimeArgument.parsePast(
                SINCE.name(), sinceText, Instant.now(), context.caller().zone());
    return JobIds.resolve(
        context,
        context.arguments().operands(),
        /* keepTaskRanges= */ false,
        (names, name) -> {
          List<JobText> jobs = since == null ? names.series(name) : names.since(name, since);
          if (name == null || !jobs.isEmpty()) {
            names.requireNoMissedJobs();
          }
          if (name != null) {
            return jobs;
          }

          // Jobs that have already succeeded cannot change the result, and there may be thousands.
          return jobs.stream().filter(job -> !job.state().equals("done")).toList();
        });
  }

  /**
   * Waits for a newly submitted job and reports a failure on standard error.
   *
   * @param followOutput true to print the job's output while waiting
   */
  public static int awaitSubmitted(CommandContext context, String id, boolean followOutput) {
    return followOutput
        ? followUntilExit(context, id, () -> {})
        : new WaitCommand(context).awaitExitStatus(id);
  }

  /**
   * Prints a job's output until it finishes, and returns its exit status.
   *
   * @param beforeRequest runs before each request; may throw to abort
   */
  public static int followUntilExit(CommandContext context, String id, Runnable beforeRequest) {
    WaitCommand command = new WaitCommand(context);
    command.withinTimeout(
        id,
        () -> {
          LogsCommand.follow(
              context,
              id,
              jobId -> {
                beforeRequest.run();
                command.checkTimeout(jobId);
              });
          return id;
        });
    return command.awaitExitStatus(id);
  }

  private int awaitExitStatus(String id) {
    JobText job = withinTimeout(id, () -> awaitFinished(id));
    int status = exitStatus(job);
    if (status != 0) {
      context.printNote(context.localizeTimes(summaryLine(job)));
    }
    printNote(context, job);
    return status;
  }

  static void printNote(CommandContext context, JobText job) {
    // The summary of a successful job omits the exit reason, so the note is never a duplicate.
    String note = job.state().equals("done") ? job.json().text(JobKey.NOTE) : job.note();
    if (note != null && context.format() != OutputFormat.JSON) {
      context.printNote(job.id() + ": " + Table.printable(context.localizeTimes(note)));
    }
    if (context.format() != OutputFormat.JSON) {
      EditedScripts.note(job)
          .ifPresent(text -> context.printNote(job.id() + ": " + Table.printable(text)));
    }
  }

  static String summaryLine(JobText job) {
    String exit = job.describeExit();
    String line = job.id() + " " + job.state();
    if (job.isArray()) {
      long failedCount = job.failedTaskCount();
      long cancelledCount = job.count("cancelled");
      String arrayReason = job.state().equals("done") ? null : job.json().text(JobKey.REASON);
      boolean hasOwnReason = arrayReason != null && !arrayReason.equals(job.state());
      return line
          + (failedCount == 0
              ? ""
              : ": " + failedCount + " of " + job.taskCount() + " tasks failed")
          + (cancelledCount == 0
              ? ""
              : (failedCount == 0
                      ? ": " + cancelledCount + " of " + job.taskCount() + " tasks"
                      : ", " + cancelledCount)
                  + " cancelled")
          + (hasOwnReason ? " (" + arrayReason + ")" : "");
    }
    if (job.state().equals("done")) {
      return line;
    }
    String reason = exit == null ? job.json().text(JobKey.REASON) : exit;
    return reason == null ? line : line + ": " + reason;
  }

  private JobText awaitFinished(String id) {
    while (true) {
      long remainingNanos =
          deadlineNanos == Long.MAX_VALUE ? Long.MAX_VALUE : deadlineNanos - System.nanoTime();
      long pollSecondsMax =
          context.caller().terminal().err() ? POLL_ON_TERMINAL_SECONDS : POLL_SECONDS;
      // Round up, because polling with a timeout of 0 s until the deadline would be a busy loop.
      long seconds = Math.clamp(remainingNanos / 1_000_000_000L + 1, 0, pollSecondsMax);
      checkTimeout(id);
      Response response =
          context
              .client()
              .execute(
                  Request.get("/jobs/" + id + "/wait?timeout=" + seconds)
                      .withExtraTimeout(Duration.ofSeconds(seconds)));
      if (outage.pauseIfUnreachable(response, progressLine::clear)) {
        continue;
      }
      JobText job = new JobText(response.json());
      if (job.isFinished()) {
        progressLine.clear();
        return ResultsCommand.awaitReturn(context, job, () -> checkTimeout(id));
      }
      drawProgress(job);
    }
  }

  /** Throws if the overall timeout has expired. */
  private void checkTimeout(String id) {
    if (deadlineNanos != Long.MAX_VALUE && deadlineNanos - System.nanoTime() <= 0) {
      throw timeoutFailure(id);
    }
  }

  private Failure timeoutFailure(String id) {
    progressLine.clear();
    return new Failure(Failure.TIMEOUT, "timeout", "timed out waiting for " + id, /* hint= */ null);
  }

  private <T> T withinTimeout(String id, Supplier<T> action) {
    return deadlineNanos == Long.MAX_VALUE
        ? action.get()
        : context.client().until(deadlineNanos, () -> timeoutFailure(id), action);
  }

  /** Redraws the progress line if standard error is a terminal. */
  private void drawProgress(JobText job) {
    if (!progressLine.isVisible()) {
      return;
    }
    StringBuilder line =
        new StringBuilder(progressPrefix).append(job.id()).append(' ').append(job.state());
    if (job.isArray()) {
      int filledWidth =
          Math.toIntExact(BAR_WIDTH * job.finishedTaskCount() / Math.max(1, job.taskCount()));
      line.append(" [")
          .append("#".repeat(filledWidth))
          .append("-".repeat(BAR_WIDTH - filledWidth))
          .append("] ");
      line.append(job.finishedTaskCount()).append(" of ").append(job.taskCount());
      line.append(" finished, ")
          .append(job.count("running") - job.completingCount())
          .append(" running");
      if (job.failedTaskCount() > 0) {
        line.append(", ").append(job.failedTaskCount()).append(" failed");
      }
      String remainingTime = job.remainingTime(Instant.now());
      line.append(remainingTime.equals("-") ? "" : ", " + remainingTime + " left");
    } else if (job.json().text(JobKey.PROGRESS) != null) {
      line.append(": ").append(job.json().text(JobKey.PROGRESS));
    }
    progressLine.draw(line.toString());
  }

  /** Returns the job's exit status. For an array, this is the highest status of its tasks. */
  private int exitStatus(JobText job) {
    if (!job.isArray()) {
      return job.exitStatus() < 0 ? Failure.OWN : job.exitStatus();
    }
    if (job.state().equals("done")) {
      return 0;
    }
    int highestStatus = job.count("cancelled") + job.count("lost") > 0 ? Failure.OWN : 0;
    if (job.count("failed") > 0) {
      highestStatus =
          Math.max(highestStatus, job.exitStatus() > 0 ? job.exitStatus() : highestTaskStatus(job));
    }
    return highestStatus == 0 ? Failure.OWN : highestStatus;
  }

  /** Reads every task of an array, because older homes report no status for the array itself. */
  private int highestTaskStatus(JobText job) {
    JsonValue page = ArrayTasks.fetchByIds(context, ArrayTasks.taskIds(job.json()));
    int highestStatus = 0;
    for (JsonValue task : page.get("items").items()) {
      int status = new JobText(task).exitStatus();
      highestStatus = Math.max(highestStatus, status < 0 ? Failure.OWN : status);
    }
    return highestStatus;
  }
}
