package dev.mosey.node.gateway;

import dev.mosey.node.files.Resumption;
import dev.mosey.node.files.daemon.HomeExports;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Sends a host's request for a rollback of a task's files to the task's home. */
final class RollbackApi {
  private static final String ROUTE = "local/exports/resume";
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final ClusterQueries cluster;
  private final HomeExports exports;
  private final Executor blocking;

  RollbackApi(ClusterQueries cluster, HomeExports exports, Executor blocking) {
    this.cluster = cluster;
    this.exports = exports;
    this.blocking = blocking;
  }

  void register(Api api) {
    api.on(
        "POST",
        ROUTE,
        (request, none) ->
            here(Json.parse(request.body(), Resumption.class)).thenApply(ApiResponse::ok));
  }

  /** Fails if the home is unreachable or returns an error. */
  CompletableFuture<Resumption.Answer> ask(Resumption resumption) {
    NodeName home = resumption.task().home();
    if (cluster.isSelf(home)) {
      return here(resumption);
    }
    ApiRequest request = ApiRequest.parse("POST", "/" + ROUTE, "", null, Json.bytes(resumption));
    return CompletableFuture.completedFuture(home)
        .thenCompose(node -> cluster.pass(node, request, TIMEOUT))
        .thenApply(
            answer -> {
              if (answer.status() != 200) {
                throw new IllegalStateException("the rollback request to node " + home + " failed");
              }
              return Json.parse(answer.body(), Resumption.Answer.class);
            });
  }

  private CompletableFuture<Resumption.Answer> here(Resumption resumption) {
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
        blocking);
  }
}
