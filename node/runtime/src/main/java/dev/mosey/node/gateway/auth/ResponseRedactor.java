package dev.mosey.node.gateway.auth;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Finds the parts of a response that describe other users' jobs, and reduces them with {@link
 * PublicViews}.
 *
 * @param user the requester, who is not an administrator
 */
record ResponseRedactor(
    String user, Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup) {
  /** Limits the lookups for one move list. Older failures are hidden even from their owner. */
  private static final int MOVE_LOOKUPS_MAX = 50;

  CompletableFuture<ApiResponse> redact(Route route, ApiRequest request, ApiResponse response) {
    if (route.accessRule() == AccessRule.MIGRATION) {
      return redactEviction(request, response);
    }
    if (response.status() != 200) {
      return CompletableFuture.completedFuture(response);
    }
    if (route.redactsJobs()) {
      return edit(response, body -> foreignJobs(user, body).forEach(PublicViews::redactJob));
    }
    return switch (route.name()) {
      case "GET jobs/*/why" -> editAsync(response, this::redactExplanation);
      case "GET why" -> editAsync(response, this::redactQueues);
      case "GET moves" -> editAsync(response, this::redactMoves);
      case "GET nodes", "GET nodes/*", "GET nodes/best", "GET status", "POST nodes/*/*" ->
          edit(response, ResponseRedactor::redactExclusions);
      default -> CompletableFuture.completedFuture(response);
    };
  }

  /** Returns the jobs of other users in a job or a list. Totals in a list have no ID. */
  static List<ObjectNode> foreignJobs(String user, JsonNode body) {
    List<ObjectNode> jobs = new ArrayList<>();
    for (JsonNode item : body.has("items") ? body.path("items") : List.of(body)) {
      if (item instanceof ObjectNode job
          && job.has("id")
          && !user.equals(job.path("user").asText())) {
        jobs.add(job);
      }
    }
    return jobs;
  }

  private static CompletableFuture<ApiResponse> edit(
      ApiResponse response, Consumer<ObjectNode> editor) {
    return editAsync(response, body -> CompletableFuture.completedFuture(body).thenAccept(editor));
  }

  private static CompletableFuture<ApiResponse> editAsync(
      ApiResponse response, Function<ObjectNode, CompletableFuture<?>> editor) {
    ObjectNode body = Json.parse(response.body(), ObjectNode.class);
    return editor
        .apply(body)
        .thenApply(ignored -> new ApiResponse(response.status(), Json.bytes(body)));
  }

  /**
   * Runs the action unless the job is known to be the user's, and returns whether it ran. The job
   * may be null.
   */
  private CompletableFuture<Boolean> ifForeign(String id, Consumer<JobView> action) {
    return CompletableFuture.completedFuture(id)
        .thenCompose(text -> jobLookup.apply(TaskSelection.parse(text).processId()))
        .exceptionally(failure -> Optional.empty())
        .thenApply(job -> {
          boolean isForeign = job.filter(found -> user.equals(found.user())).isEmpty();
          if (isForeign) {
            action.accept(job.orElse(null));
          }
          return isForeign;
        });
  }

  private CompletableFuture<Boolean> redactExplanation(ObjectNode explanation) {
    return ifForeign(
        explanation.path("id").asText(), job -> PublicViews.redactExplanation(explanation, job));
  }

  private CompletableFuture<?> redactQueues(ObjectNode body) {
    List<CompletableFuture<Boolean>> redactions = new ArrayList<>();
    body.path("homes").forEach(home -> redactions.add(redactExplanation((ObjectNode) home)));
    return ClusterQueries.allOf(redactions)
        .thenAccept(results -> {
          if (results.contains(true)) {
            body.put(
                "summary",
                body.at("/figures/waiting").asLong()
                    + " pending; "
                    + String.join("; ", body.path("homes").findValuesAsText("summary")));
          }
          // With several queues, the nodes show only their slots.
          if (results.equals(List.of(true))) {
            PublicViews.redactCandidates(body);
          }
        });
  }

  private CompletableFuture<?> redactMoves(ObjectNode body) {
    List<CompletableFuture<Boolean>> redactions = new ArrayList<>();
    for (JsonNode item : body.path("items")) {
      if (item instanceof ObjectNode move
          && move.has("id")
          && !move.path("outcome").asText().equals("moved")) {
        if (redactions.size() < MOVE_LOOKUPS_MAX) {
          redactions.add(
              ifForeign(
                  move.path("id").asText(), job -> PublicViews.redactOutcome(move, "outcome")));
        } else {
          PublicViews.redactOutcome(move, "outcome");
        }
      }
    }
    return ClusterQueries.allOf(redactions);
  }

  /** The remark on an excluded host quotes the last failure there, of any user. */
  private static void redactExclusions(ObjectNode body) {
    for (JsonNode node : body.findParents("left_out")) {
      ((ObjectNode) node).put("left_out", node.path("left_out").asText().split(";", 2)[0]);
    }
  }

  /** A machine's owner may evict any task, but may not learn which of its files prevented that. */
  private CompletableFuture<ApiResponse> redactEviction(ApiRequest request, ApiResponse response) {
    boolean isRefused = response.status() == 409 || response.status() == 422;
    if (!isRefused && response.status() != 200) {
      return CompletableFuture.completedFuture(response);
    }
    String id = request.path().get(1);
    return editAsync(
        response,
        body ->
            ifForeign(
                id,
                job -> {
                  if (isRefused) {
                    body.put("title", "cannot evict " + id + " (details are private)")
                        .put("hint", "ask the job's owner or an administrator");
                  } else if (body.path("moved").asBoolean()) {
                    body.put(
                        "message",
                        id
                            + (job == null
                                ? " was evicted"
                                : " is "
                                    + job.state()
                                    + (job.host() == null
                                        ? ""
                                        : " on " + String.join(",", job.allHosts()))));
                  } else {
                    body.put("message", id + " has not been evicted (details are private)");
                  }
                }));
  }
}
