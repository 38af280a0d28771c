package dev.mosey.tools.node;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.conf.Setcl;
import dev.mosey.tools.job.UnreturnedResults;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.OutputFormat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The {@code mosctl} subcommands for a home's own jobs, raw node statistics and partner clusters.
 */
final class HomeSubcommands {
  private static final Duration MIGRATION_TIMEOUT = Duration.ofMinutes(10);
  private static final double DEFAULT_DEADLINE_SECONDS = 60;
  private static final long POLL_SECONDS = 30;

  private HomeSubcommands() {}

  /** Migrates each of a home's remotely running tasks back to the home, one at a time. */
  static int bring(CommandContext context) {
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.targetNodeNames(context)) {
      results.add(migrateTasksHome(context, node, new JsonValue.Members().put("node", node)));
    }
    return NodeSubcommands.printResults(context, results);
  }

  /**
   * Expels a node's guests and brings its own tasks home. The node stays isolated until {@code
   * rejoin}.
   */
  static int isolate(CommandContext context) {
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.targetNodeNames(context)) {
      Request request =
          Request.post("/nodes/" + node + "/isolate").withExtraTimeout(MIGRATION_TIMEOUT);
      results.add(migrateTasksHome(context, node, context.client().execute(request).json()));
    }
    return NodeSubcommands.printResults(context, results);
  }

  private static JsonValue migrateTasksHome(
      CommandContext context, String node, JsonValue previousResult) {
    List<String> remoteTaskIds = new ArrayList<>();
    int migratedCount = 0;
    for (JsonValue task :
        Pages.fetchAll(context.client(), "/processes", Long.MAX_VALUE).get("items").items()) {
      String id = task.text(JobKey.ID);
      boolean isRemote =
          node.equals(task.text(JobKey.HOME)) && !node.equals(task.text(JobKey.HOST, node));
      if (isRemote && task.text(JobKey.STATE, "").equals("running")) {
        JsonValue body = new JsonValue.Members().put("target", "home").put("wait", true);
        Response response =
            context
                .client()
                .execute(
                    Request.json("POST", "/processes/" + id + "/migrate", body)
                        .withExtraTimeout(MIGRATION_TIMEOUT));
        if (response.isOk() && response.json().isTrue("moved")) {
          migratedCount++;
          if ("restart".equals(task.text(JobKey.MOVE))) {
            context.printNoteIfAny(response.json().text("message"));
          }
        } else {
          remoteTaskIds.add(id);
          if (context.format().isHumanReadable()) {
            context.printNote(
                response.isOk()
                    ? response.json().text("message")
                    : response.failure().getMessage());
          }
        }
      }
    }
    String message = previousResult.text("message", node);
    return new JsonValue.Members()
        .put("node", node)
        .put(
            "message",
            message
                + (message.equals(node) ? ": " : "; ")
                + "brought back "
                + migratedCount
                + " of its own processes")
        .put("left", previousResult.texts("left"))
        .put("away", remoteTaskIds);
  }

  /**
   * Drains a node and waits for its own jobs and their results. Shuts the daemon down if none
   * remain at the deadline.
   */
  static int retire(CommandContext context) {
    String deadlineText = context.arguments().text(Mosctl.DEADLINE);
    double seconds =
        deadlineText == null ? DEFAULT_DEADLINE_SECONDS : context.seconds(Mosctl.DEADLINE);
    long deadlineNanos = System.nanoTime() + (long) (seconds * 1e9);
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.targetNodeNames(context)) {
      JsonValue.Members body = new JsonValue.Members().put("deadline_seconds", seconds);
      JsonValue drainResult =
          EvacuationRequests.send(
              context, context.client()::execute, "/nodes/" + node + "/drain", seconds);
      context.printNoteIfAny(drainResult.has("restarted") ? drainResult.text("message") : null);
      List<String> unfinishedIds = new ArrayList<>(drainResult.texts("left"));
      for (String id : activeJobIds(context, node)) {
        if (!awaitJob(context, id, deadlineNanos) && !unfinishedIds.contains(id)) {
          unfinishedIds.add(id);
        }
      }
      String message = node + " is drained but has unfinished jobs, so it was not shut down";
      if (unfinishedIds.isEmpty()) {
        unfinishedIds.addAll(UnreturnedResults.await(context.client(), node, deadlineNanos));
        message =
            "%s is drained but has results that have not returned, so it was not shut down; %s"
                .formatted(node, UnreturnedResults.HINT);
      }
      if (unfinishedIds.isEmpty()) {
        context.client().execute(Request.json("POST", "/nodes/" + node + "/shutdown", body)).json();
        message = node + " is shutting down; once it has stopped, run 'mosctl forget " + node + "'";
      }
      results.add(
          new JsonValue.Members()
              .put("node", node)
              .put("message", message)
              .put("left", unfinishedIds));
    }
    return NodeSubcommands.printResults(context, results);
  }

  private static List<String> activeJobIds(CommandContext context, String home) {
    String query = "/jobs?scope=cluster&home=" + home;
    List<String> ids = new ArrayList<>();
    for (JsonValue job :
        Pages.fetchAll(context.client(), query, Long.MAX_VALUE).get("items").items()) {
      ids.add(job.text(JobKey.ID));
    }
    return ids;
  }

  private static boolean awaitJob(CommandContext context, String id, long deadlineNanos) {
    while (true) {
      long remainingNanos = deadlineNanos - System.nanoTime();
      if (remainingNanos <= 0) {
        return false;
      }
      long seconds = Math.min(POLL_SECONDS, remainingNanos / 1_000_000_000L + 1);
      Request request =
          Request.get("/jobs/" + id + "/wait?timeout=" + seconds)
              .withExtraTimeout(Duration.ofSeconds(seconds));
      if (context.client().execute(request).json().has(JobKey.ENDED)) {
        return true;
      }
    }
  }

  /** Prints each field of a node on its own line, unformatted. */
  static int printRawStatus(CommandContext context) {
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : NodeSubcommands.targetNodeNames(context)) {
      nodes.add(context.client().execute(Request.get("/nodes/" + name)).json());
    }
    if (context.format() == OutputFormat.JSON) {
      context.printJson(new JsonValue.Members().put("items", nodes));
      return 0;
    }
    for (JsonValue node : nodes) {
      String prefix = nodes.size() == 1 ? "" : node.text(NodeKey.NAME) + " ";
      for (String field : node.members().keySet()) {
        String value = node.text(field);
        if (value != null) {
          context.out().println(prefix + field + " " + value);
        }
      }
    }
    return 0;
  }

  /** Allows or blocks partners' jobs in the cluster of the connected node. */
  static int setPartnerAccess(CommandContext context, boolean isAllowed) {
    List<String> requestedNames =
        context.arguments().operands().stream().map(Setcl::validateName).toList();
    JsonValue partners = context.client().execute(Request.get("/partners")).json();
    List<String> partnerNames =
        partners.get("items").items().stream()
            .filter(partner -> !partner.isTrue("own"))
            .map(partner -> partner.text("name"))
            .toList();
    List<String> unknownNames =
        requestedNames.stream().filter(name -> !partnerNames.contains(name)).toList();
    if (partnerNames.isEmpty() || !unknownNames.isEmpty()) {
      throw Failure.refused(
          unknownNames.isEmpty()
              ? "no partner clusters are configured"
              : "no such partner cluster: " + String.join(", ", unknownNames),
          "run 'setcl' to list clusters");
    }
    for (String name : requestedNames.isEmpty() ? partnerNames : requestedNames) {
      JsonValue body = new JsonValue.Members().put("may_come", isAllowed);
      partners = context.client().execute(Request.json("PUT", "/partners/" + name, body)).json();
    }
    Setcl.print(context, partners);
    return 0;
  }

  /** Sets the priority of a partner's jobs in this cluster. */
  static int setPartnerPriority(CommandContext context) {
    List<String> operands = context.arguments().operands();
    int priority;
    try {
      priority = Integer.parseInt(operands.getLast());
    } catch (NumberFormatException e) {
      throw Failure.usage(
          "invalid priority '" + operands.getLast() + "': expected a number",
          "give the cluster, then the priority, e.g. 'mosctl cngpri bio 45'");
    }
    JsonValue body = new JsonValue.Members().put("priority", priority);
    String path = "/partners/" + Setcl.validateName(operands.getFirst());
    Setcl.print(context, context.client().execute(Request.json("PUT", path, body)).json());
    return 0;
  }
}
