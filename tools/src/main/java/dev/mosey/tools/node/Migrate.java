package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.ProgressLine;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** {@code migrate}: migrates, freezes or checkpoints a task manually. */
public final class Migrate {
  private static final Option NO_WAIT =
      Option.flag("--no-wait", "Return at once, without waiting for the result.");
  private static final List<String> TARGET_KEYWORDS =
      List.of("home", "out", "freeze", "continue", "checkpoint", "chkstop", "chkexit");
  private static final Duration TIMEOUT = Duration.ofMinutes(10);

  private Migrate() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("migrate", "Migrate, freeze or checkpoint a running process")
        .alias("mosmigrate")
        .details(
            "Waits for the result, and reports it along with how long the process was paused. A job"
                + " submitted with --move restart starts from the beginning on the new node; the"
                + " result shows how much work was lost.",
            "The target 'home' migrates the process to its home node (the node where it was"
                + " submitted); 'out' migrates it to the best other node.",
            "'freeze' checkpoints the process and removes it from its host, which frees its slot"
                + " and memory. 'continue' resumes it on any node with free capacity. A process"
                + " that cannot be checkpointed (--move never or restart) is suspended in place"
                + " instead and keeps its slot and memory, and that time counts towards"
                + " --time-limit.",
            "'checkpoint' saves a checkpoint on the home node and leaves the process running."
                + " 'chkstop' and 'chkexit' work like 'freeze', but refuse a process that cannot be"
                + " checkpointed. The process exits, and its checkpoint stays on the home node"
                + " until 'continue'.",
            "With -j, ID is a job ID or name, and the command applies to all running tasks of that"
                + " job, e.g. 'migrate -j nightly out'.")
        .operands(
            Operand.one("ID", Values.ID, "Process ID, as shown by mosps."),
            Operand.one(
                "TARGET",
                Values.nodeOr(TARGET_KEYWORDS),
                "A node name, or one of home, out, freeze, continue, checkpoint, chkstop and"
                    + " chkexit."))
        .options(JobIds.BY_NAME, NO_WAIT)
        .exits(
            "0:success (with --no-wait: the request was accepted)",
            "1:request failed or was refused",
            "2:usage error",
            "3:no node is reachable")
        .examples(
            "migrate alpha.17 beta",
            "migrate alpha.18.3 home",
            "migrate last out",
            "migrate alpha.17 freeze",
            "migrate alpha.17 continue",
            "migrate -j nightly home")
        .does(Migrate::run);
  }

  private static String parseTarget(String text) {
    if (TARGET_KEYWORDS.contains(text)) {
      return text;
    }
    try {
      return JobIds.parseNodeName(text);
    } catch (Failure failure) {
      String suggestion = Nearest.to(text.toLowerCase(Locale.ROOT), TARGET_KEYWORDS);
      throw suggestion == null
          ? failure
          : Failure.usage(failure.getMessage(), "did you mean '" + suggestion + "'?");
    }
  }

  private static int run(CommandContext context) {
    try {
      return migrate(context);
    } catch (Failure failure) {
      String first = context.arguments().operand();
      String second = context.arguments().operands().get(1);
      if (failure.exit() == Failure.USAGE && areSwapped(context, first, second)) {
        throw Failure.usage(
            failure.getMessage(), "put the job first: migrate " + second + " " + first);
      }
      throw JobIds.withNameHint(context, List.of(first), failure);
    }
  }

  private static boolean areSwapped(CommandContext context, String first, String second) {
    if (!first.matches("[a-z][a-z\\d_-]*")
        || first.matches("last|all")
        || TARGET_KEYWORDS.contains(second)) {
      return false;
    }
    return TARGET_KEYWORDS.contains(first)
        || second.matches("last|[a-z].*\\.\\d+")
        || context.client().execute(Request.get("/nodes/" + first)).isOk();
  }

  private static int migrate(CommandContext context) {
    String target = parseTarget(context.arguments().operands().get(1));
    if (!context.arguments().has(JobIds.BY_NAME)) {
      return migrateTask(
          context, JobIds.resolveOne(context, context.arguments().operand()), target);
    }
    List<String> jobs = JobIds.resolveAll(context, context.arguments().operand());
    JsonValue page = Pages.fetchAll(context.client(), "/processes?mine=true", Long.MAX_VALUE);
    context.printNotes(page);
    List<JsonValue> results = new ArrayList<>();
    List<Failure> failures = new ArrayList<>();
    for (JsonValue task : page.get("items").items()) {
      if (jobs.contains(task.text(JobKey.JOB)) || jobs.contains(task.text(JobKey.ID))) {
        String id = task.text(JobKey.ID);
        try {
          JsonValue result = requestMigration(context, id, target);
          if (!isSuccessful(context, result)) {
            throw migrationFailure(id, result);
          }
          results.add(result);
          printResult(context, id, result);
        } catch (Failure e) {
          failures.add(e);
        }
      }
    }
    if (results.isEmpty() && failures.isEmpty()) {
      throw Failure.refused(
          "job " + context.arguments().operand() + " has no running tasks",
          "run 'mosps' to list running processes");
    }
    return context.reportResults(results, failures);
  }

  private static int migrateTask(CommandContext context, String id, String target) {
    JsonValue result = requestMigration(context, id, target);
    if (context.format() == OutputFormat.JSON) {
      context.printJson(result);
    } else if (context.format().isHumanReadable() && !isSuccessful(context, result)) {
      throw migrationFailure(id, result);
    } else {
      printResult(context, id, result);
    }
    return isSuccessful(context, result) ? 0 : Failure.REFUSED;
  }

  private static JsonValue requestMigration(CommandContext context, String id, String target) {
    boolean shouldWait = !context.arguments().has(NO_WAIT);
    JsonValue body = new JsonValue.Members().put("target", target).put("wait", shouldWait);
    Request request =
        Request.json("POST", "/processes/" + id + "/migrate", body).withExtraTimeout(TIMEOUT);
    Instant start = Instant.now();
    Instant deadline = start.plus(TIMEOUT);
    ProgressLine line = new ProgressLine(context);
    try {
      Response response = executeWithProgress(context, request, id, line);
      while (isStillFreezing(context, id, target, response) && Instant.now().isBefore(deadline)) {
        response = context.client().execute(request);
      }
      return !response.isOk() && response.failure().code().equals("still_migrating")
          ? awaitLedgerEntry(context, id, response.failure(), line)
          : response.json();
    } catch (Failure failure) {
      if (!failure.code().equals("unknown") || !context.client().isRestarting()) {
        throw failure;
      }
      // The next request waits for the restart, which may have interrupted the migration.
      return lastLedgerEntry(context, id, start)
          .filter(entry -> entry.text("outcome").equals("moved"))
          .map(entry -> toResult(id, entry))
          .orElseGet(() -> requestMigration(context, id, target));
    } finally {
      line.clear();
    }
  }

  private static Response executeWithProgress(
      CommandContext context, Request request, String id, ProgressLine line) {
    if (!line.isVisible()) {
      return context.client().execute(request);
    }
    Client client = context.client().copy();
    CompletableFuture<Response> response =
        CompletableFuture.supplyAsync(() -> client.execute(request), Thread::startVirtualThread);
    try (client) {
      while (response.copy().completeOnTimeout(null, 1, TimeUnit.SECONDS).join() == null) {
        showProgress(context, id, line);
      }
      return response.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof Failure failure ? failure : e;
    }
  }

  /** Returns true while the task's memory is being copied. */
  private static boolean showProgress(CommandContext context, String id, ProgressLine line) {
    Response task = context.client().execute(Request.get("/jobs/" + id));
    String progress = task.isOk() ? new JobText(task.json()).migrationProgress() : null;
    if (progress != null && line.isVisible()) {
      line.draw(id + " is " + progress);
    }
    return progress != null;
  }

  /** True if the dump of a large live command has outlasted the minute for which the node waits. */
  private static boolean isStillFreezing(
      CommandContext context, String id, String target, Response response) {
    if (response.isOk()
        || !response.failure().code().equals("not_settled")
        || !List.of("freeze", "chkstop", "chkexit").contains(target)) {
      return false;
    }
    JsonValue job = context.client().execute(Request.get("/jobs/" + id)).json();
    return "live".equals(job.text(JobKey.MOVE)) && !job.has(JobKey.CLASS_NAME);
  }

  /** Follows a migration that has outlasted the minute for which the node waits. */
  private static JsonValue awaitLedgerEntry(
      CommandContext context, String id, Failure unfinished, ProgressLine line) {
    // Entries of earlier migrations are at least a minute old, which leaves room for clock skew.
    Instant since = Instant.now().minusSeconds(30);
    Instant deadline = since.plus(TIMEOUT);
    while (Instant.now().isBefore(deadline) && !Thread.currentThread().isInterrupted()) {
      Optional<JsonValue> entry = lastLedgerEntry(context, id, since);
      if (entry.isPresent()) {
        return toResult(id, entry.get());
      }
      if (showProgress(context, id, line)) {
        deadline = Instant.now().plus(TIMEOUT);
      }
      LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
    }
    throw unfinished;
  }

  private static Optional<JsonValue> lastLedgerEntry(
      CommandContext context, String id, Instant since) {
    JsonValue page = context.client().execute(Request.get("/moves?limit=1&id=" + id)).json();
    return page.get("items").items().stream()
        .filter(entry -> Instant.parse(entry.text("at")).isAfter(since))
        .findFirst();
  }

  private static JsonValue toResult(String id, JsonValue entry) {
    String from = entry.text("from");
    String to = entry.text("to");
    if (!entry.text("outcome").equals("moved")) {
      throw Failure.refused(
          id + " did not migrate: " + entry.text("outcome"),
          "run 'mosq why " + id + "' for details");
    }
    long millis = Math.round(1_000 * entry.number("pause_seconds"));
    return new JsonValue.Members()
        .put("id", id)
        .put("from", from)
        .put("to", to)
        .put("moved", true)
        .put("pause_seconds", entry.get("pause_seconds"))
        .put(
            "message",
            id + " migrated from " + from + " to " + to + " with a pause of " + millis + " ms");
  }

  private static boolean isSuccessful(CommandContext context, JsonValue result) {
    return context.arguments().has(NO_WAIT) || result.isTrue("moved");
  }

  private static Failure migrationFailure(String id, JsonValue result) {
    return Failure.refused(
        result.text("message", id + " did not migrate"),
        "run 'mosq why " + id + "' to see which nodes can accept the process");
  }

  private static void printResult(CommandContext context, String id, JsonValue result) {
    switch (context.format()) {
      case JSON -> {}
      case QUIET -> context.out().println(id);
      case TABLE, WIDE -> context.out().println(result.text("message", id + " migrated"));
    }
  }
}
