package dev.mosey.node.gateway.jobs;

import dev.mosey.node.files.daemon.HomeExports;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Sends a host's request for a rollback of a task's files to the task's home. */
public final class RollbackApi {
  private static final String ROUTE = "local/exports/resume";

  /** A route of its own, so that an older home rejects the request instead of misreading it. */
  private static final String STAGING_ROUTE = "local/exports/stage";

  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final ClusterQueries clusterQueries;
  private final HomeExports exports;
  private final Executor blockingExecutor;

  public RollbackApi(
      ClusterQueries clusterQueries, HomeExports exports, Executor blockingExecutor) {
    this.clusterQueries = clusterQueries;
    this.exports = exports;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api) {
    for (String route : List.of(ROUTE, STAGING_ROUTE)) {
      api.add(
          Route.localPost(
              route,
              (request, captures) ->
                  rollBackLocally(Json.parse(request.body(), Resumption.class))
                      .thenApply(ApiResponse::ok)));
    }
  }

  /** Fails if the home is unreachable or returns an error. */
  public CompletableFuture<Resumption.Answer> requestRollback(Resumption resumption) {
    NodeName home = resumption.task().home();
    if (clusterQueries.isSelf(home)) {
      return rollBackLocally(resumption);
    }
    boolean isStaged = resumption.stagingHost() != null;
    ApiRequest request =
        ApiRequest.post("/" + (isStaged ? STAGING_ROUTE : ROUTE)).withBody(Json.bytes(resumption));
    return CompletableFuture.completedFuture(home)
        .thenCompose(node -> clusterQueries.forward(node, request, TIMEOUT))
        .thenApply(response -> {
          if (isStaged && response.status() == 404) {
            return Resumption.Answer.UNSUPPORTED;
          }
          if (response.status() != 200) {
            throw new IllegalStateException("the rollback request to node " + home + " failed");
          }
          return Json.parse(response.body(), Resumption.Answer.class);
        });
  }

  private CompletableFuture<Resumption.Answer> rollBackLocally(Resumption resumption) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return exports
                .resume(resumption)
                .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .join();
          } catch (IOException e) {
            throw new ApiException(503, "unavailable", e.getMessage(), null);
          }
        },
        blockingExecutor);
  }
}
