package dev.mosey.node.handover.service;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.handover.CopyCluster;
import dev.mosey.node.handover.Handovers;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Carries a home's requests for a transfer to the origin of a copy, and serves them there. */
final class OriginNotices implements CopyCluster {
  private static final int REFUSED = 422;

  private record Body(NodeName home, String copy) {}

  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final Handovers handovers;
  private final Executor blockingExecutor;

  OriginNotices(
      ActorQueries queries,
      ClusterQueries cluster,
      Handovers handovers,
      Executor blockingExecutor) {
    this.queries = queries;
    this.cluster = cluster;
    this.handovers = handovers;
    this.blockingExecutor = blockingExecutor;
  }

  private static String routeOf(Notice notice) {
    return switch (notice) {
      case RESULTS_READY -> "local/copies/results-ready";
      case FILES_NEEDED -> "local/copies/files-needed";
    };
  }

  void register(Api api) {
    for (Notice notice : Notice.values()) {
      api.add(
          Route.localPost(
              routeOf(notice),
              (request, _) ->
                  CompletableFuture.supplyAsync(
                      () -> serve(notice, Json.parse(request.body(), Body.class)),
                      blockingExecutor)));
    }
  }

  private ApiResponse serve(Notice notice, Body body) {
    try {
      switch (notice) {
        case RESULTS_READY -> handovers.onResultsReady(body.home(), body.copy());
        case FILES_NEEDED -> handovers.onFilesNeeded(body.home(), body.copy());
      }
      return ApiResponse.ok(Map.of());
    } catch (CopyException e) {
      throw ApiException.refused(e.reason() + "; " + e.hint());
    }
  }

  @Override
  public NodeName self() {
    return cluster.self();
  }

  @Override
  public CompletableFuture<Map<String, Map<Long, Integer>>> progressByCopy() {
    return queries.queryHome(HomeView::progressByCopy);
  }

  @Override
  public boolean isReachable(NodeName name) {
    return cluster.nodes().stream().anyMatch(node -> node.name().equals(name) && node.reachable());
  }

  @Override
  public CompletableFuture<Optional<String>> send(NodeName origin, Notice notice, String copy) {
    ApiRequest request =
        ApiRequest.post("/" + routeOf(notice)).withBody(Json.bytes(new Body(self(), copy)));
    return CompletableFuture.completedFuture(origin)
        .thenCompose(node -> cluster.forward(node, request, Duration.ZERO))
        .thenApply(response ->
            response.status() == REFUSED
                ? Optional.of(Json.parse(response.body(), Problem.class).title())
                : Optional.empty());
  }
}
