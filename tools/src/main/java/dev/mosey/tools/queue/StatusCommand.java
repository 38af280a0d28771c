package dev.mosey.tools.queue;

import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;

/**
 * Implements {@code mosq status} and plain {@code mosq}: a summary of the caller's running, pending
 * and failed jobs, with progress and estimated remaining time.
 */
final class StatusCommand {
  private static final long LIVE_MOST = 500;
  private static final int RECENT = 20;
  private static final int FAILED_MOST = 5;
  private static final int HOSTS_NAMED_MOST = 5;

  private final CommandContext run;
  private final Instant now = Instant.now();
  private final List<JobText> live = new ArrayList<>();
  private final List<JobText> recent = new ArrayList<>();

  private StatusCommand(CommandContext run) {
    this.run = run;
  }

  static int run(CommandContext run) {
    new StatusCommand(run).show();
    return 0;
  }

  private void show() {
    JsonValue.Members page = Pages.all(run.client(), "/jobs?mine=true&scope=cluster", LIVE_MOST);
    page.get("items").items().forEach(item -> live.add(new JobText(item)));
    JsonValue ended = run.client().ask(Request.get("/history?mine=true&limit=" + RECENT)).json();
    ended.get("items").items().forEach(item -> recent.add(new JobText(item)));
    switch (run.mode()) {
      case JSON -> run.json(json(page));
      case QUIET -> live.forEach(job -> run.out().println(job.id()));
      case TABLE, WIDE -> print(page.has("next"));
    }
    if (run.mode() != OutputFormat.JSON) {
      run.notes(page);
    }
  }

  private long tasks(String state) {
    long count = 0;
    for (JobText job : live) {
      count += job.isArray() ? job.count(state) : job.state().equals(state) ? 1 : 0;
    }
    return count;
  }

  private List<JobText> failed() {
    return recent.stream()
        .filter(job -> job.state().equals("failed") || job.state().equals("lost"))
        .limit(FAILED_MOST)
        .toList();
  }

  /** Returns recent jobs that succeeded but have an exit note. */
  private List<JobText> noted() {
    return recent.stream()
        .filter(job -> job.state().equals("done") && job.json().has("note"))
        .limit(FAILED_MOST)
        .toList();
  }

  private JsonValue json(JsonValue.Members page) {
    JsonValue.Members result = new JsonValue.Members();
    for (String state : List.of("running", "waiting", "held", "frozen")) {
      result.put(state, tasks(state));
    }
    result.put("items", page.get("items"));
    List<JsonValue> failures = new ArrayList<>();
    for (JobText job : failed()) {
      JsonValue.Members one = new JsonValue.Members().put("id", job.id());
      one.put("name", job.json().text("name")).put("exit", job.exit());
      String speaker = speaker(job);
      one.put("element", job.isArray() ? speaker : null);
      failures.add(one.put("stderr", firstLine(speaker)));
    }
    result.put("failed", failures);
    List<JsonValue> notes = new ArrayList<>();
    for (JobText job : noted()) {
      notes.add(new JsonValue.Members().put("id", job.id()).put("note", job.json().text("note")));
    }
    result.put("noted", notes);
    result.put("next", page.text("next"));
    return result.put("incomplete", page.all().get("incomplete"));
  }

  /** True if the job is frozen, either in its host's memory or as a checkpoint at its home. */
  private static boolean isFrozen(JobText job) {
    return job.state().equals("frozen");
  }

  private void print(boolean more) {
    long running = tasks("running") + tasks("starting") + tasks("moving");
    TreeSet<String> hosts = new TreeSet<>();
    live.stream()
        .filter(job -> job.onHost() && !isFrozen(job) && job.json().has("host"))
        .forEach(job -> hosts.add(job.json().text("host")));
    StringBuilder line = new StringBuilder().append(running).append(" running");
    if (hosts.size() > HOSTS_NAMED_MOST) {
      line.append(" on ").append(hosts.size()).append(" nodes");
    } else if (!hosts.isEmpty()) {
      line.append(" on ").append(String.join(", ", hosts));
    }
    line.append(", ").append(tasks("waiting")).append(" waiting");
    for (String state : List.of("held", "frozen", "unknown")) {
      if (tasks(state) > 0) {
        line.append(", ").append(tasks(state)).append(' ').append(state);
      }
    }
    if (more) {
      line.append(" (counting the first ")
          .append(live.size())
          .append(" jobs; 'mosq ls' lists more)");
    }
    long done = recent.stream().filter(job -> job.state().equals("done")).count();
    long cancelled = recent.stream().filter(job -> job.state().equals("cancelled")).count();
    long ended = recent.size() - cancelled; // a cancelled job neither succeeded nor failed
    if (ended == 1) {
      line.append("; the last finished job ").append(done == 1 ? "succeeded" : "failed");
    } else if (ended > 0) {
      line.append("; ").append(done == 0 ? "none" : done);
      line.append(" of the last ").append(ended).append(" finished jobs succeeded");
    }
    run.out().println(line);
    Table table = new Table().column("PID").column("STATE").column("HOST").number("TIME");
    table.number("DONE").number("LEFT").column("WHAT");
    for (JobText job : live) {
      if (job.onHost() || job.isArray() || isFrozen(job) || job.state().equals("unknown")) {
        table.row(
            List.of(
                job.id(),
                job.onHost() && !isFrozen(job) ? "running" : job.state(),
                job.json().text("host", "-"),
                Units.elapsed(job.ran(now)),
                job.isArray() ? job.tasksEnded() : Objects.requireNonNullElse(job.progress(), "-"),
                job.left(now),
                job.nameAndCommand()));
      }
    }
    if (!table.isEmpty()) {
      run.table(table);
    }
    printFailed();
    printNoted();
  }

  private void printNoted() {
    for (JobText job : noted()) {
      String note = Table.printable(job.json().text("note"));
      print(job.id() + " done (" + job.nameAndCommand() + "): " + note);
    }
  }

  private void print(String text) {
    int width = run.caller().width();
    run.out().println(text.length() <= width ? text : text.substring(0, width - 1) + "~");
  }

  private void printFailed() {
    for (JobText job : failed()) {
      String speaker = speaker(job);
      String error = firstLine(speaker);
      String how = job.exit() == null ? "" : ", " + job.exit();
      if (job.isArray()) {
        String why = job.json().text("reason");
        how = ", " + (job.count("failed") + job.count("lost")) + " of " + job.tasks();
        how += why == null ? "" : " (" + why + ")";
      }
      String text =
          job.id()
              + " "
              + job.state()
              + how
              + " ("
              + job.nameAndCommand()
              + ")"
              + (error == null ? "" : ": " + (job.isArray() ? speaker + ": " : "") + error);
      print(text);
    }
  }

  /**
   * Returns the first non-blank line of a task's stderr, or null if there is none or it is
   * unavailable.
   */
  private String firstLine(String id) {
    if (id == null) {
      return null;
    }
    Response answer =
        run.client().ask(Request.get("/jobs/" + id + "/output?stream=stderr&offset=0&limit=400"));
    if (!answer.ok()) {
      return null;
    }
    String text = new String(answer.body(), StandardCharsets.UTF_8);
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
  private String speaker(JobText job) {
    if (!job.isArray()) {
      return job.id();
    }
    StringBuilder query = new StringBuilder("/history?elements=true&");
    Pages.add(query, "state", "failed,lost");
    Pages.add(query, "home", job.json().text("home"));
    Pages.add(query, "since", job.json().text("submitted"));
    Instant ended = Units.instant(job.json().text("ended"));
    Pages.add(query, "until", ended == null ? null : ended.plusMillis(1).toString());
    JsonValue page = run.client().ask(Request.get(query.append("limit=100").toString())).json();
    return page.get("items").items().stream()
        .filter(element -> job.id().equals(element.text("job")))
        .min(Comparator.comparingDouble(element -> element.number("task")))
        .map(element -> element.text("id"))
        .orElse(null);
  }
}
