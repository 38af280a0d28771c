package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.NodeLists;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.ProcessId;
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
            "local/moves",
            (request, captures) ->
                NodeLists.servePage(
                    request,
                    (int) request.number("limit", ROWS_PER_CALL, 1, LIMIT_MAX),
                    count -> localMoves(request, count))));
  }

  private CompletableFuture<ApiResponse> listMoves(ApiRequest request) {
    int limit = (int) request.number("limit", 100, 1, LIMIT_MAX);
    int pageSize = Math.min(limit, ROWS_PER_CALL);
    ApiRequest peerRequest =
        ApiRequest.get("/local/moves")
            .withUser(request.user())
            .withParameter("limit", Integer.toString(pageSize))
            .withParameter("id", request.text("id").orElse(""));
    return new NodeLists<>(clusterQueries, peerRequest, MoveView[].class, pageSize)
        .gather(limit, localMoves(request, limit))
        .thenApply(page -> ApiResponse.ok(page.withItems(newest(page.items(), limit))));
  }

  private static List<MoveView> newest(List<MoveView> moves, int limit) {
    return moves.stream()
        .sorted(Comparator.comparing(MoveView::at, Comparator.nullsLast(Comparator.reverseOrder())))
        .limit(limit)
        .toList();
  }

  private CompletableFuture<List<MoveView>> localMoves(ApiRequest request, int limit) {
    ProcessId id = request.text("id").map(ProcessId::parse).orElse(null);
    return queries.queryScheduler(view -> view.moves(id, limit));
  }
}
