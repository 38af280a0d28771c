package dev.mosey.node.handover.service;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.handover.Resubmissions;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Lets a home ask the origin for the current files of a job that is being retried. */
public final class RetryUploads {
  private static final String ROUTE = "local/copies/resubmit";

  /** Stays below the time for which clients wait. */
  private static final Duration TIMEOUT = Duration.ofSeconds(6);

  private record Request(NodeName home, String view) {}

  private record Reply(@Nullable String view) {}

  private final ClusterQueries cluster;
  private final Resubmissions resubmissions;
  private final Executor blockingExecutor;

  RetryUploads(ClusterQueries cluster, Resubmissions resubmissions, Executor blockingExecutor) {
    this.cluster = cluster;
    this.resubmissions = resubmissions;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            ROUTE,
            (request, _) ->
                CompletableFuture.supplyAsync(
                    () -> serve(Json.parse(request.body(), Request.class)), blockingExecutor)));
  }

  private ApiResponse serve(Request request) {
    try {
      return ApiResponse.ok(
          new Reply(resubmissions.repeat(request.home(), request.view(), TIMEOUT).orElse(null)));
    } catch (CopyException e) {
      throw ApiException.refused(e.reason() + "; " + e.hint());
    } catch (IOException e) {
      throw ApiException.refused(
          "cannot copy your changes: " + e.getMessage() + "; repeat the command");
    }
  }

  /** Returns the view with the origin's changes, or empty if that node cannot be asked; blocks. */
  public Optional<String> refresh(NodeName origin, String view) {
    ApiRequest request =
        ApiRequest.post("/" + ROUTE).withBody(Json.bytes(new Request(cluster.self(), view)));
    ApiResponse response =
        CompletableFuture.completedFuture(origin)
            .thenCompose(node -> cluster.forward(node, request, TIMEOUT))
            .exceptionally(_ -> null)
            .join();
    if (response != null && response.status() == 422) {
      throw ApiException.refused(Json.parse(response.body(), Problem.class).title());
    }
    return response == null || response.status() != 200
        ? Optional.empty()
        : Optional.ofNullable(Json.parse(response.body(), Reply.class).view());
  }
}
