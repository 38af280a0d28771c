package dev.mosey.tools.queue;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.ExitKey;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.NodeText;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Implements {@code mosq show} and {@code mosq why}. */
final class ShowCommand {
  private static final int LABEL_WIDTH = 12;
  private static final int SUMMARY_WIDTH_MAX = 100;

  /** The part of the output in which a job option appears. */
  private enum Section {
    COMMAND,
    STATUS,
    REQUEST,
    INTERNALS;

    static Section of(String option) {
      return switch (option) {
        case JobOptions.INPUT -> COMMAND;
        case JobOptions.HOSTS,
            JobOptions.GPUS,
            JobOptions.CANCELLED,
            JobOptions.RESULTS,
            JobOptions.WAITING_FOR,
            JobOptions.COPIED_FROM,
            "kept_home",
            "not_live" ->
            STATUS;
        case JobOptions.SYSTEM,
            JobOptions.ARCH,
            JobOptions.STABLE_TREES,
            JobOptions.NO_COPY,
            JobOptions.MISSING,
            JobOptions.MAX_FAILURES,
            NodeRequest.NODES ->
            REQUEST;
        default -> INTERNALS;
      };
    }
  }

  private ShowCommand() {}

  static int show(CommandContext context) {
    List<String> ids = JobIds.resolve(context, context.arguments().operands());
    List<JsonValue> jobs = new ArrayList<>();
    for (String id : ids) {
      jobs.add(context.client().execute(Request.get("/jobs/" + id)).json());
    }
    switch (context.format()) {
      case JSON ->
          context.printJson(
              jobs.size() == 1 && ids.size() == 1
                  ? jobs.getFirst()
                  : new JsonValue.Members().put("items", jobs));
      case QUIET -> ids.forEach(context.out()::println);
      case TABLE, WIDE -> {
        for (int i = 0; i < jobs.size(); i++) {
          if (i > 0) {
            context.out().println();
          }
          print(context, new JobText(jobs.get(i)));
        }
      }
    }
    return 0;
  }

  private static void print(CommandContext context, JobText job) {
    printStatus(context, job);
    printUsage(context, job);
    printRequest(context, job.json());
    printInternals(context, job);
    printAttempts(context, job.json().get(JobKey.ATTEMPTS).items());
    printMigrations(context, job.json().get(JobKey.MOVES).items());
  }

  private static void printStatus(CommandContext context, JobText job) {
    JsonValue json = job.json();
    printField(context, "id", job.id());
    printField(context, "name", json.text(JobKey.NAME));
    printField(context, json.has(JobKey.CLASS_NAME) ? "program" : "command", job.commandLine());
    printOptions(context, json, Section.COMMAND);
    String exit = job.describeExit();
    printField(context, "state", job.state() + (exit == null ? "" : ", " + exit));
    String reason = json.text(JobKey.REASON);
    printField(
        context,
        "reason",
        Objects.equals(reason, json.get(JobKey.EXIT).text(ExitKey.WHY))
                || Objects.equals(reason, job.exitReason())
            ? null
            : context.localizeTimes(reason));
    printField(context, "note", context.localizeTimes(job.note()));
    printField(context, "tasks", formatTaskCounts(json));
    printField(context, "progress", job.progress());
    printField(context, "host", json.text(JobKey.HOST));
    printOptions(context, json, Section.STATUS);
  }

  private static void printUsage(CommandContext context, JobText job) {
    JsonValue json = job.json();
    Instant now = Instant.now();
    printField(context, "submitted", context.localizeTimes(json.text(JobKey.SUBMITTED)));
    String startsIn = job.startsIn(now);
    printField(context, "starts", startsIn == null ? null : "probably in " + startsIn);
    printField(context, "started", context.localizeTimes(json.text(JobKey.STARTED)));
    printField(context, "ended", context.localizeTimes(json.text(JobKey.ENDED)));
    printField(context, "ran", formatDuration(job.runSeconds(now)));
    printField(context, "processor", formatDuration(json.number(JobKey.CPU_SECONDS)));
    double rssBytes = json.number(JobKey.RSS_BYTES);
    printField(
        context,
        "memory",
        Double.isNaN(rssBytes) ? null : Units.formatSize(rssBytes / 1024 / 1024));
    printField(context, "restarts", json.text(JobKey.RESTARTS));
    printCheckpoint(context, json);
  }

  private static void printRequest(CommandContext context, JsonValue json) {
    printField(context, "directory", json.text(JobKey.CWD));
    printField(context, "stdout", json.text(JobKey.STDOUT_FILE));
    printField(context, "stderr", json.text(JobKey.STDERR_FILE));
    printField(context, "user", json.text(JobKey.USER));
    printField(context, "priority", json.text(JobKey.PRIORITY));
    printField(context, "resources", formatResources(json.get(JobKey.RESOURCES)));
    double expectedMemoryMb = json.number(JobKey.EXPECTED_MEMORY_MB);
    printField(
        context,
        "expected",
        Double.isNaN(expectedMemoryMb)
            ? null
            : "memory "
                + Units.formatSize(expectedMemoryMb)
                + " per task, based on the array's earlier tasks");
    printField(context, "time limit", formatDuration(json.number(JobKey.TIME_LIMIT_SECONDS)));
    printField(context, "array", json.text(JobKey.ARRAY));
    printField(context, "after", String.join(", ", json.texts(JobKey.AFTER)));
    printField(context, "begin", context.localizeTimes(json.text(JobKey.BEGIN)));
    printField(
        context, "where", hasOnlyLiveLabel(json) ? null : String.join(", ", json.texts("where")));
    printField(context, "on", String.join(", ", json.texts("on")));
    printField(context, "not", String.join(", ", json.texts("not")));
    printField(context, "exclusive", json.isTrue(JobKey.EXCLUSIVE) ? "yes" : null);
    printField(context, "gpu type", json.text(JobKey.GPU_TYPE));
    printField(context, "notify", json.text(JobKey.NOTIFY));
    printOptions(context, json, Section.REQUEST);
    printField(context, "move", json.text(JobKey.MOVE));
  }

  private static void printInternals(CommandContext context, JobText job) {
    JsonValue json = job.json();
    printField(context, "home", json.text(JobKey.HOME));
    printField(context, "exports", String.join(" ", json.texts(JobKey.EXPORTS)));
    printField(context, "where", hasOnlyLiveLabel(json) ? Resources.MOVES_ANY : null);
    printField(context, "incarnation", json.text(JobKey.INCARNATION));
    printField(context, "lease", job.lease());
    printOptions(context, json, Section.INTERNALS);
  }

  /** The node adds this label to a live job, so it is not part of the user's request. */
  private static boolean hasOnlyLiveLabel(JsonValue json) {
    return json.texts("where").equals(List.of(Resources.MOVES_ANY));
  }

  private static void printCheckpoint(CommandContext context, JsonValue json) {
    printField(
        context, "checkpoint", context.localizeTimes(json.get(JobKey.CHECKPOINT).text("taken")));
    boolean isUnprotected =
        "running".equals(json.text(JobKey.STATE))
            && "live".equals(json.text(JobKey.MOVE))
            && json.has(JobKey.HOST)
            && !json.has(JobKey.CHECKPOINT);
    printField(
        context,
        "recovery",
        isUnprotected ? "no usable checkpoint: a failure of its host loses its progress" : null);
  }

  private static void printOptions(CommandContext context, JsonValue json, Section section) {
    json.get(JobKey.OPTIONS).members().keySet().stream()
        .filter(name -> Section.of(name) == section)
        .sorted()
        .forEach(name -> printOption(context, json, name));
  }

  private static void printOption(CommandContext context, JsonValue json, String name) {
    String value = json.get(JobKey.OPTIONS).text(name);
    switch (name) {
      case "checkpoint_lease_ms" ->
          printField(
              context,
              "short lease",
              formatDuration(Long.parseLong(value) / 1e3) + ", while there is a recent checkpoint");
      case JobOptions.GPUS -> printField(context, "gpus", describeGpus(context, new JobText(json)));
      case JobOptions.STABLE_TREES -> printField(context, "stable", value.replace(":", ", "));
      case JobOptions.PROGRAMS,
          JobOptions.STABLE,
          JobOptions.SUBMIT_HOME,
          "copy_view",
          JobOptions.COPY_FETCHES,
          JobOptions.FETCH_PROBLEM,
          "installation",
          "upstream" -> {}
      default -> printField(context, Table.printable(name.replace('_', ' ')), value);
    }
  }

  private static String describeGpus(CommandContext context, JobText task) {
    if (!task.isOnHost()) {
      return task.gpus();
    }
    Response host =
        context.client().execute(Request.get("/nodes/" + task.json().text(JobKey.HOST)));
    return host.isOk() ? NodeText.gpus(host.json(), task.gpus()) : task.gpus();
  }

  private static void printField(CommandContext context, String label, String value) {
    if (value != null && !value.isEmpty()) {
      String padding = " ".repeat(Math.max(1, LABEL_WIDTH - label.length()));
      context.out().println(label + padding + Table.printable(value));
    }
  }

  private static String formatDuration(double seconds) {
    return Double.isNaN(seconds) ? null : Units.formatDuration(seconds);
  }

  private static String formatTaskCounts(JsonValue json) {
    List<String> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> entry : json.get(JobKey.TASKS).members().entrySet()) {
      parts.add(entry.getValue().asText() + " " + entry.getKey());
    }
    return String.join(", ", parts);
  }

  private static String formatResources(JsonValue resources) {
    List<String> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> entry : resources.members().entrySet()) {
      double amount = entry.getValue().asNumber();
      parts.add(
          entry.getKey().equals("memory_mb")
              ? "memory " + Units.formatSize(amount)
              : entry.getKey() + " " + JsonValue.of(amount));
    }
    return String.join(", ", parts);
  }

  /** Prints the earlier attempts after which the job was requeued. */
  private static void printAttempts(CommandContext context, List<JsonValue> attempts) {
    if (attempts.isEmpty()) {
      return;
    }
    context.out().println("earlier attempts");
    Table table = new Table().column("  STARTED").column("ENDED").column("HOST").column("REASON");
    for (JsonValue attempt : attempts) {
      table.row(
          List.of(
              "  " + context.localizeTimes(attempt.text("started", "-")),
              context.localizeTimes(attempt.text("ended", "-")),
              attempt.text("host", "-"),
              context.localizeTimes(attempt.text("reason", "-") + recoverySuffix(attempt))));
    }
    context.printTable(table.wrapLastColumn());
  }

  private static String recoverySuffix(JsonValue attempt) {
    if (attempt.has("resumed_from")) {
      return "; resumed from the checkpoint of " + attempt.text("resumed_from");
    }
    return attempt.isTrue("restarted") ? "; restarted from the beginning" : "";
  }

  private static void printMigrations(CommandContext context, List<JsonValue> migrations) {
    if (migrations.isEmpty()) {
      return;
    }
    context.out().println("moves");
    Table table = new Table().column("  AT").column("FROM").column("TO").numericColumn("PAUSE");
    table.numericColumn("GAIN").numericColumn("GAINED").column("REASON");
    for (JsonValue migration : migrations) {
      double pause = migration.number("pause_seconds");
      table.row(
          List.of(
              "  " + context.localizeTimes(migration.text("at", "-")),
              migration.text("from", "-"),
              migration.text("to", "-"),
              Double.isNaN(pause) ? "-" : Math.round(pause * 1000) + "ms",
              Units.formatDuration(migration.number("predicted_gain_seconds")),
              Units.formatDuration(migration.number("realised_gain_seconds")),
              JobText.migrationReason(migration) + outcomeSuffix(migration)));
    }
    context.printTable(table);
  }

  private static String outcomeSuffix(JsonValue migration) {
    String outcome = migration.text("outcome");
    return outcome == null || outcome.equals("moved") ? "" : ": " + outcome;
  }

  static int explain(CommandContext context) {
    List<String> operands = context.arguments().operands();
    String path = "/why";
    if (!operands.isEmpty()) {
      path = "/jobs/" + JobIds.resolveOne(context, operands.getFirst()) + "/why";
    }
    if (operands.size() > 1) {
      path += "?node=" + Pages.encode(JobIds.parseNodeName(operands.get(1)));
    }
    JsonValue explanation = context.client().execute(Request.get(path)).json();
    switch (context.format()) {
      case JSON -> context.printJson(explanation);
      case QUIET -> context.out().println(explanation.text("reason", "-"));
      case TABLE, WIDE -> printExplanation(context, explanation);
    }
    return 0;
  }

  private static void printExplanation(CommandContext context, JsonValue explanation) {
    List<JsonValue> homes = explanation.get("homes").items();
    for (JsonValue homeExplanation : homes.isEmpty() ? List.of(explanation) : homes) {
      String reason = homeExplanation.text("reason", "no information available");
      printSummary(
          context, Table.printable(context.localizeTimes(homeExplanation.text("summary", reason))));
    }
    for (String unreachableHome : explanation.texts("incomplete")) {
      context.out().println(Table.printable(unreachableHome) + " is unreachable");
    }
    Table table = new Table().column("NODE").column("COULD").column("WHY").wrapLastColumn();
    for (JsonValue node : explanation.get("nodes").items()) {
      table.row(
          List.of(
              node.text("node", "-"),
              node.isTrue("could") ? "yes" : "no",
              context.localizeTimes(node.text("why", "-"))));
    }
    if (!table.isEmpty()) {
      context.out().println();
      context.printTable(table);
    }
    List<String> statistics = new ArrayList<>();
    for (Map.Entry<String, JsonValue> statistic : explanation.get("figures").members().entrySet()) {
      double value = statistic.getValue().asNumber();
      String number =
          value == Math.rint(value) ? Long.toString((long) value) : Units.formatHundredths(value);
      statistics.add(statistic.getKey() + " " + number);
    }
    if (!statistics.isEmpty() && context.format() == OutputFormat.WIDE) {
      context.out().println("figures: " + String.join(", ", statistics));
    }
    printMigrations(context, explanation.get("moves").items());
  }

  /** Prints a long summary with one clause per line. Clauses are wrapped only on a terminal. */
  private static void printSummary(CommandContext context, String summary) {
    int width = context.caller().lineWidth();
    if (summary.length() <= Math.min(width, SUMMARY_WIDTH_MAX)) {
      context.out().println(summary);
      return;
    }
    String indent = "";
    for (String clause : summary.split("; (?![^(]*\\))")) {
      context.out().println(indent + Table.wrap(clause, Math.max(1, width - 4), "\n    "));
      indent = "  ";
    }
  }
}
