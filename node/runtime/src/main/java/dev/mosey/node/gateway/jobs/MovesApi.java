package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Route;
import dev.mosey.node.gateway.route.Schema;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Serves the merged move ledgers of all nodes, newest entry first. */
public final class MovesApi {
  private static final int LIMIT_MAX = 1000;
  private static final int ROWS_PER_CALL = 100;

  private static final Schema MOVES_RESPONSE =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "items": {"type": "array", "items": {"$ref": "move.json"}},
             "incomplete": {"type": "array", "items": {"type": "string"}},
             "notes": {"type": "array", "items": {"type": "string"}}},
           "required": ["items"]}
          """);

  private final ActorQueries queries;
  private final ClusterQueries clusterQueries;

  public MovesApi(ActorQueries queries, ClusterQueries clusterQueries) {
    this.queries = queries;
    this.clusterQueries = clusterQueries;
  }

  public void register(Api api) {
    api.add(
        Route.get("moves", AUTHENTICATED, (request, captures) -> listMoves(request))
            .query("limit", "id")
            .response(MOVES_RESPONSE));
    api.add(
        Route.localGet(
            "local/moves", (request, captures) -> localMoves(request).thenApply(ApiResponse::ok)));
  }

  private CompletableFuture<ApiResponse> listMoves(ApiRequest request) {
    int limit = (int) request.number("limit", 100, 1, LIMIT_MAX);
    List<CompletableFuture<NodeResult>> futures = new ArrayList<>();
    for (MembershipView.Node node : clusterQueries.nodes()) {
      String name = node.name().value();
      if (clusterQueries.isSelf(node.name())) {
        futures.add(localMoves(request).thenApply(moves -> new NodeResult(moves, null)));
      } else if (node.reachable()) {
        ApiRequest peerRequest =
            ApiRequest.get("/local/moves")
                .withUser(request.user())
                .withParameter("limit", Integer.toString(Math.min(limit, ROWS_PER_CALL)))
                .withParameter("id", request.text("id").orElse(""));
        futures.add(
            clusterQueries
                .forward(node.name(), peerRequest, Duration.ZERO)
                .thenApply(
                    response ->
                        new NodeResult(
                            List.of(Json.parse(response.body(), MoveView[].class)), null))
                .exceptionally(failure -> new NodeResult(List.of(), name)));
      } else {
        futures.add(CompletableFuture.completedFuture(new NodeResult(List.of(), name)));
      }
    }
    return ClusterQueries.allOf(futures)
        .thenApply(results -> ApiResponse.ok(merge(results, limit)));
  }

  private record NodeResult(List<MoveView> moves, String missingNode) {}

  private static Page<MoveView> merge(List<NodeResult> results, int limit) {
    List<MoveView> moves =
        results.stream()
            .flatMap(result -> result.moves().stream())
            .sorted(
                Comparator.comparing(MoveView::at, Comparator.nullsLast(Comparator.reverseOrder())))
            .limit(limit)
            .toList();
    List<String> missingNodes =
        results.stream().map(NodeResult::missingNode).filter(java.util.Objects::nonNull).toList();
    return new Page<>(
        moves,
        null,
        missingNodes,
        missingNodes.stream().map(node -> "node " + node + " is not responding").toList());
  }

  private CompletableFuture<List<MoveView>> localMoves(ApiRequest request) {
    int limit = (int) request.number("limit", 100, 1, LIMIT_MAX);
    ProcessId id = request.text("id").map(ProcessId::parse).orElse(null);
    return queries.queryScheduler(view -> view.moves(id, limit));
  }
}
