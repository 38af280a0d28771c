package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.ArrayTasks;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Implements {@code mosq status} and plain {@code mosq}: a summary of the caller's running, pending
 * and failed jobs, with progress and estimated remaining time.
 */
final class StatusCommand {
  private static final long ACTIVE_JOBS_MAX = 500;
  private static final int RECENT_JOBS_MAX = 20;
  private static final int FAILURES_SHOWN_MAX = 5;
  private static final int HOST_NAMES_MAX = 5;

  private final CommandContext context;
  private final Instant now = Instant.now();
  private final List<JobText> activeJobs = new ArrayList<>();
  private final List<JobText> recentJobs = new ArrayList<>();

  private StatusCommand(CommandContext context) {
    this.context = context;
  }

  static int run(CommandContext context) {
    new StatusCommand(context).show();
    return 0;
  }

  private void show() {
    JsonValue.Members page =
        Pages.fetchAll(context.client(), "/jobs?mine=true&scope=cluster", ACTIVE_JOBS_MAX);
    page.get("items").items().forEach(item -> activeJobs.add(new JobText(item)));
    JsonValue history =
        context.client().execute(Request.get("/history?mine=true&limit=" + RECENT_JOBS_MAX)).json();
    history.get("items").items().forEach(item -> recentJobs.add(new JobText(item)));
    switch (context.format()) {
      case JSON -> context.printJson(toJson(page));
      case QUIET -> activeJobs.forEach(job -> context.out().println(job.id()));
      case TABLE, WIDE -> print(page.has("next"));
    }
    if (context.format() != OutputFormat.JSON) {
      context.printNotes(page);
    }
  }

  private long countTasks(String state) {
    long count = 0;
    for (JobText job : activeJobs) {
      count += job.isArray() ? job.count(state) : job.state().equals(state) ? 1 : 0;
    }
    return count;
  }

  private List<JobText> failedJobs() {
    return Stream.concat(activeJobs.stream(), recentJobs.stream())
        .filter(job -> job.failedTaskCount() > 0)
        .limit(FAILURES_SHOWN_MAX)
        .toList();
  }

  /** Returns recent jobs that succeeded but have an exit note. */
  private List<JobText> jobsWithNotes() {
    return recentJobs.stream()
        .filter(job -> job.state().equals("done") && job.json().has(JobKey.NOTE))
        .limit(FAILURES_SHOWN_MAX)
        .toList();
  }

  private JsonValue toJson(JsonValue.Members page) {
    JsonValue.Members result = new JsonValue.Members();
    for (String state : List.of("running", "waiting", "held", "frozen")) {
      result.put(state, countTasks(state));
    }
    result.put("items", page.get("items"));
    List<JsonValue> failures = new ArrayList<>();
    for (JobText job : failedJobs()) {
      JsonValue.Members failure = new JsonValue.Members().put("id", job.id());
      failure.put("name", job.json().text(JobKey.NAME)).put("exit", job.describeExit());
      String failedTaskId = failedTaskId(job);
      failure.put("element", job.isArray() ? failedTaskId : null);
      failures.add(failure.put("stderr", firstStderrLine(failedTaskId)));
    }
    result.put("failed", failures);
    List<JsonValue> notes = new ArrayList<>();
    for (JobText job : jobsWithNotes()) {
      notes.add(
          new JsonValue.Members().put("id", job.id()).put("note", job.json().text(JobKey.NOTE)));
    }
    result.put("noted", notes);
    result.put("next", page.text("next"));
    return result.put("incomplete", page.entries().get("incomplete"));
  }

  /** True if the job is frozen, either in its host's memory or as a checkpoint at its home. */
  private static boolean isFrozen(JobText job) {
    return job.state().equals("frozen");
  }

  private static String displayState(JobText job) {
    if (job.blockedCount() > 0) {
      return job.stateSummary();
    }
    return job.isOnHost() && !isFrozen(job) && !job.state().equals("starting")
        ? "running"
        : job.state();
  }

  private void print(boolean isTruncated) {
    long completingCount = activeJobs.stream().mapToLong(JobText::completingCount).sum();
    long blockedCount = activeJobs.stream().mapToLong(JobText::blockedCount).sum();
    long runningCount =
        countTasks("running") + countTasks("moving") - completingCount - blockedCount;
    TreeSet<String> hosts = new TreeSet<>();
    activeJobs.stream()
        .filter(job -> job.isOnHost() && !isFrozen(job) && job.json().has(JobKey.HOST))
        .filter(job -> job.blockedCount() == 0)
        .forEach(job -> hosts.addAll(List.of(JobText.hosts(job.json(), "").split(",", -1))));
    StringBuilder line = new StringBuilder().append(runningCount).append(" running");
    if (hosts.size() > HOST_NAMES_MAX) {
      line.append(" on ").append(hosts.size()).append(" nodes");
    } else if (!hosts.isEmpty()) {
      line.append(" on ").append(String.join(", ", hosts));
    }
    line.append(", ").append(countTasks("waiting")).append(" waiting");
    line.append(blockedCount > 0 ? ", " + blockedCount + " blocked" : "");
    if (completingCount > 0) {
      line.append(", ").append(completingCount).append(" completing");
    }
    for (String state : List.of("starting", "held", "frozen", "unknown", "failed", "lost")) {
      if (countTasks(state) > 0) {
        line.append(", ").append(countTasks(state)).append(' ').append(state);
      }
    }
    if (isTruncated) {
      line.append(" (counting the first ")
          .append(activeJobs.size())
          .append(" jobs; 'mosq ls' lists more)");
    }
    long succeededCount = recentJobs.stream().filter(job -> job.state().equals("done")).count();
    long cancelledCount =
        recentJobs.stream().filter(job -> job.state().equals("cancelled")).count();
    long finishedCount =
        recentJobs.size() - cancelledCount; // a cancelled job neither succeeded nor failed
    if (finishedCount == 1) {
      line.append("; the last finished job ").append(succeededCount == 1 ? "succeeded" : "failed");
    } else if (finishedCount > 0) {
      line.append("; ").append(succeededCount == 0 ? "none" : succeededCount);
      line.append(" of the last ").append(finishedCount).append(" finished jobs succeeded");
    }
    context.out().println(line);
    Table table = new Table().column("PID").column("STATE").column("HOST").numericColumn("TIME");
    table.numericColumn("DONE").numericColumn("LEFT").column("WHAT");
    for (JobText job : activeJobs) {
      if (job.isOnHost() || job.isArray() || isFrozen(job) || job.state().equals("unknown")) {
        table.row(
            List.of(
                job.id(),
                displayState(job),
                JobText.hosts(job.json(), "-"),
                Units.formatDuration(job.runSeconds(now)),
                job.isArray()
                    ? job.taskProgress()
                    : Objects.requireNonNullElse(job.progress(), "-"),
                job.remainingTime(now),
                job.nameAndCommand()));
      }
    }
    if (!table.isEmpty()) {
      context.printTable(table);
    }
    printFailed();
    printExitNotes();
  }

  private void printExitNotes() {
    for (JobText job : jobsWithNotes()) {
      String note = Table.printable(job.json().text(JobKey.NOTE));
      print(job.id() + " done (" + job.nameAndCommand() + "): " + note);
    }
  }

  private void print(String text) {
    int width = context.caller().lineWidth();
    context.out().println(text.length() <= width ? text : text.substring(0, width - 1) + "~");
  }

  private void printFailed() {
    for (JobText job : failedJobs()) {
      String failedTaskId = failedTaskId(job);
      String error = firstStderrLine(failedTaskId);
      String detail = job.describeExit() == null ? "" : ", " + job.describeExit();
      if (job.isArray()) {
        String reason = job.isFinished() ? job.json().text(JobKey.REASON) : null;
        detail =
            ", "
                + job.failedTaskCount()
                + " of "
                + job.taskCount()
                + (job.isFinished() ? "" : " failed");
        detail += reason == null ? "" : " (" + reason + ")";
      }
      String text =
          job.id()
              + " "
              + job.state()
              + detail
              + " ("
              + job.nameAndCommand()
              + ")"
              + (error == null ? "" : ": " + (job.isArray() ? failedTaskId + ": " : "") + error);
      print(text);
      if (job.json().has(JobKey.NOTE) && !job.state().equals("done")) {
        print("  note: " + Table.printable(job.json().text(JobKey.NOTE)));
      }
    }
  }

  /**
   * Returns the first non-blank line of a task's stderr, or null if there is none or it is
   * unavailable.
   */
  private String firstStderrLine(String id) {
    if (id == null) {
      return null;
    }
    Response response =
        context
            .client()
            .execute(Request.get("/jobs/" + id + "/output?stream=stderr&offset=0&limit=400"));
    if (!response.isOk()) {
      return null;
    }
    String text = new String(response.body(), StandardCharsets.UTF_8);
    return text.lines()
        .filter(line -> !line.isBlank())
        .findFirst()
        .map(Table::printable)
        .orElse(null);
  }

  /**
   * Returns the id whose stderr explains a failure: the job's own, or that of an array's first
   * failed task. Returns null if no such task is found.
   */
  private String failedTaskId(JobText job) {
    if (!job.isArray()) {
      return job.id();
    }
    try {
      return ArrayTasks.taskIdsInStates(context, job.id(), List.of("failed", "lost"), 1).stream()
          .findFirst()
          .orElse(null);
    } catch (Failure e) {
      return null; // the summary is useful without the task's error
    }
  }
}
