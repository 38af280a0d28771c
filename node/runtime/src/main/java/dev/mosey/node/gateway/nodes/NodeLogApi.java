package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Serves the end of a node's log. Only administrators may read it, because it covers all users. */
public final class NodeLogApi {
  private static final Schema LOG_RESPONSE =
      new Schema(
          """
          {"description": "The latest log entries since the daemon started, oldest first.",
           "type": "object",
           "properties": {"items": {"type": "array", "items": {"type": "string"}}},
           "required": ["items"]}
          """);

  private final ClusterQueries clusterQueries;

  public NodeLogApi(ClusterQueries clusterQueries) {
    this.clusterQueries = clusterQueries;
  }

  public void register(Api api) {
    api.add(
        Route.get(
                "nodes/{name}/log",
                ADMINISTRATOR,
                (request, captures) -> read(request, NodeName.of(captures.getFirst())))
            .response(LOG_RESPONSE));
  }

  private CompletableFuture<ApiResponse> read(ApiRequest request, NodeName node) {
    if (clusterQueries.isSelf(node)) {
      return CompletableFuture.completedFuture(
          ApiResponse.ok(Map.of("items", RecentLog.ofProcess())));
    }
    return clusterQueries
        .forward(node, request, Duration.ZERO)
        .thenApply(response -> {
          if (response.status() == 404 || response.status() == 405) {
            throw ApiException.refused(
                "node " + node + " runs an older version that does not serve its log",
                "upgrade the node, or read the log on that machine");
          }
          return response;
        });
  }
}
