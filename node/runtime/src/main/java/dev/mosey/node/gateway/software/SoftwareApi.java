package dev.mosey.node.gateway.software;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.snapshot.ClusterSoftware;
import dev.mosey.node.snapshot.ClusterSoftware.SnapshotView;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Serves the routes that list and clear the snapshots of installed software. */
public final class SoftwareApi {
  private static final Duration CLEAR_TIMEOUT = Duration.ofMinutes(5);
  private static final Schema LIST = Schema.published("system-list");

  private final ClusterSoftware software;
  private final ClusterQueries cluster;

  public SoftwareApi(ClusterSoftware software, ClusterQueries cluster) {
    this.software = software;
    this.cluster = cluster;
  }

  public void register(Api api) {
    api.add(
        Route.get(
                "systems",
                Permission.AUTHENTICATED,
                (request, _) ->
                    cluster
                        .gather(
                            "/local/systems",
                            request.user(),
                            CompletableFuture.completedFuture(software.list()),
                            SnapshotView[].class)
                        .thenApply(ApiResponse::ok))
            .response(LIST));
    api.add(
        Route.post("systems/{name}/clear", Permission.ADMINISTRATOR, this::clear)
            .response(LIST)
            .longRunning());
  }

  private CompletableFuture<ApiResponse> clear(ApiRequest request, List<String> captures) {
    NodeName node = NodeName.of(captures.getFirst());
    return cluster.isSelf(node)
        ? software.clear().thenApply(_ -> ApiResponse.ok(Page.of(software.list())))
        : cluster.forward(node, request, CLEAR_TIMEOUT);
  }
}
