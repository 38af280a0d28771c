package dev.mosey.tools.queue;

import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Implements {@code mosq show} and {@code mosq why}. */
final class ShowCommand {
  private static final int LABEL = 12;

  private ShowCommand() {}

  static int show(CommandContext run) {
    List<String> ids = JobIds.resolve(run, run.in().operands(), false, "scope=cluster");
    List<JsonValue> jobs = new ArrayList<>();
    for (String id : ids) {
      jobs.add(run.client().ask(Request.get("/jobs/" + id)).json());
    }
    switch (run.mode()) {
      case JSON ->
          run.json(
              jobs.size() == 1 && ids.size() == 1
                  ? jobs.getFirst()
                  : new JsonValue.Members().put("items", jobs));
      case QUIET -> ids.forEach(run.out()::println);
      case TABLE, WIDE -> {
        for (int i = 0; i < jobs.size(); i++) {
          if (i > 0) {
            run.out().println();
          }
          print(run, new JobText(jobs.get(i)));
        }
      }
    }
    return 0;
  }

  private static void print(CommandContext run, JobText job) {
    JsonValue json = job.json();
    Instant now = Instant.now();
    line(run, "id", job.id());
    line(run, "name", json.text("name"));
    line(run, json.has("class_name") ? "program" : "command", job.command());
    line(run, "directory", json.text("cwd"));
    line(run, "exports", json.has("exports") ? String.join(" ", json.texts("exports")) : null);
    String exit = job.exit();
    line(run, "state", job.state() + (exit == null ? "" : ", " + exit));
    String reason = json.text("reason");
    line(
        run,
        "reason",
        Objects.equals(reason, json.get("exit").text("why")) ? null : run.local(reason));
    line(run, "note", run.local(job.note()));
    line(run, "notify", json.text("notify"));
    line(run, "after", String.join(", ", json.texts("after")));
    line(run, "tasks", tasks(json));
    line(run, "progress", job.progress());
    line(run, "user", json.text("user"));
    line(run, "priority", json.text("priority"));
    line(run, "resources", resources(json.get("resources")));
    double expected = json.number("expected_memory_mb");
    line(
        run,
        "expected",
        Double.isNaN(expected)
            ? null
            : "memory " + Units.size(expected) + " per task, based on the array's earlier tasks");
    line(run, "time limit", duration(json.number("time_limit_seconds")));
    line(run, "where", String.join(", ", json.texts("where")));
    line(run, "array", json.text("array"));
    line(run, "home", json.text("home"));
    line(run, "host", json.text("host"));
    line(run, "incarnation", json.text("incarnation"));
    line(run, "lease", job.lease());
    line(run, "submitted", run.local(json.text("submitted")));
    String in = job.startsIn(now);
    line(run, "starts", in == null ? null : "probably in " + in);
    line(run, "started", run.local(json.text("started")));
    line(run, "ended", run.local(json.text("ended")));
    line(run, "ran", duration(job.ran(now)));
    line(run, "processor", duration(json.number("cpu_seconds")));
    double bytes = json.number("rss_bytes");
    line(run, "memory", Double.isNaN(bytes) ? null : Units.size(bytes / 1024 / 1024));
    line(run, "restarts", json.text("restarts"));
    line(run, "move", json.text("move"));
    line(run, "checkpoint", run.local(json.get("checkpoint").text("taken")));
    attempts(run, json.get("attempts").items());
    moves(run, json.get("moves").items());
  }

  private static void line(CommandContext run, String label, String value) {
    if (value != null && !value.isEmpty()) {
      String padding = " ".repeat(Math.max(1, LABEL - label.length()));
      run.out().println(label + padding + Table.printable(value));
    }
  }

  private static String duration(double seconds) {
    return Double.isNaN(seconds) ? null : Units.elapsed(seconds);
  }

  private static String tasks(JsonValue json) {
    List<String> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> each : json.get("tasks").members().entrySet()) {
      parts.add(each.getValue().asText() + " " + each.getKey());
    }
    return String.join(", ", parts);
  }

  private static String resources(JsonValue resources) {
    List<String> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> each : resources.members().entrySet()) {
      double amount = each.getValue().asNumber();
      parts.add(
          each.getKey().equals("memory_mb")
              ? "memory " + Units.size(amount)
              : each.getKey() + " " + JsonValue.of(amount));
    }
    return String.join(", ", parts);
  }

  /** Prints the earlier attempts after which the job was requeued. */
  private static void attempts(CommandContext run, List<JsonValue> attempts) {
    if (attempts.isEmpty()) {
      return;
    }
    run.out().println("earlier attempts");
    Table table = new Table().column("  STARTED").column("ENDED").column("HOST").column("REASON");
    for (JsonValue attempt : attempts) {
      table.row(
          List.of(
              "  " + run.local(attempt.text("started", "-")),
              run.local(attempt.text("ended", "-")),
              attempt.text("host", "-"),
              run.local(attempt.text("reason", "-") + sequel(attempt))));
    }
    run.table(table.whole());
  }

  private static String sequel(JsonValue attempt) {
    if (attempt.has("resumed_from")) {
      return "; resumed from the checkpoint of " + attempt.text("resumed_from");
    }
    return attempt.isTrue("restarted") ? "; restarted from the beginning" : "";
  }

  private static void moves(CommandContext run, List<JsonValue> moves) {
    if (moves.isEmpty()) {
      return;
    }
    run.out().println("moves");
    Table table = new Table().column("  AT").column("FROM").column("TO").number("PAUSE");
    table.number("GAIN").number("GAINED").column("REASON");
    for (JsonValue move : moves) {
      double pause = move.number("pause_seconds");
      table.row(
          List.of(
              "  " + run.local(move.text("at", "-")),
              move.text("from", "-"),
              move.text("to", "-"),
              Double.isNaN(pause) ? "-" : Math.round(pause * 1000) + "ms",
              Units.elapsed(move.number("predicted_gain_seconds")),
              Units.elapsed(move.number("realised_gain_seconds")),
              JobText.migrationReason(move) + outcome(move)));
    }
    run.table(table);
  }

  private static String outcome(JsonValue move) {
    String outcome = move.text("outcome");
    return outcome == null || outcome.equals("moved") ? "" : ": " + outcome;
  }

  static int why(CommandContext run) {
    List<String> operands = run.in().operands();
    String path = "/why";
    if (!operands.isEmpty()) {
      path = "/jobs/" + JobIds.one(run, operands.getFirst()) + "/why";
    }
    if (operands.size() > 1) {
      path += "?node=" + Pages.encode(JobIds.node(operands.get(1)));
    }
    JsonValue why = run.client().ask(Request.get(path)).json();
    switch (run.mode()) {
      case JSON -> run.json(why);
      case QUIET -> run.out().println(why.text("reason", "-"));
      case TABLE, WIDE -> printWhy(run, why);
    }
    return 0;
  }

  private static void printWhy(CommandContext run, JsonValue why) {
    List<JsonValue> homes = why.get("homes").items();
    for (JsonValue each : homes.isEmpty() ? List.of(why) : homes) {
      String reason = each.text("reason", "no information available");
      run.out().println(Table.printable(run.local(each.text("summary", reason))));
    }
    for (String away : why.texts("incomplete")) {
      run.out().println(Table.printable(away) + " is unreachable");
    }
    Table table = new Table().column("NODE").column("COULD").column("WHY").whole();
    for (JsonValue node : why.get("nodes").items()) {
      table.row(
          List.of(
              node.text("node", "-"),
              node.isTrue("could") ? "yes" : "no",
              run.local(node.text("why", "-"))));
    }
    if (!table.isEmpty()) {
      run.out().println();
      run.table(table);
    }
    List<String> figures = new ArrayList<>();
    for (Map.Entry<String, JsonValue> figure : why.get("figures").members().entrySet()) {
      double value = figure.getValue().asNumber();
      String number =
          value == Math.rint(value) ? Long.toString((long) value) : Units.hundredths(value);
      figures.add(figure.getKey() + " " + number);
    }
    if (!figures.isEmpty()) {
      run.out().println("figures: " + String.join(", ", figures));
    }
    moves(run, why.get("moves").items());
  }
}
