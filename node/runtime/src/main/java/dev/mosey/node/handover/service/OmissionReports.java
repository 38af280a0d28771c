package dev.mosey.node.handover.service;

import dev.mosey.node.handover.CopyMisses;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Tells a job's home which paths its tasks have missed in a copy of version 0.4.0. */
final class OmissionReports {
  private static final String ROUTE = "local/copies/omissions";
  private static final int REMEMBERED_MAX = 10_000;
  private static final long TIMEOUT_SECONDS = 2;
  private static final long RETRY_SECONDS = 10;

  /** Covers a restart of the home. */
  private static final int ATTEMPTS_MAX = 60;

  private record Report(JobId job, String path) {}

  private record Omission(long job, String path) {}

  private final CopyMisses misses;
  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final Executor blockingExecutor;
  private final Set<Report> reported = ConcurrentHashMap.newKeySet();

  OmissionReports(
      CopyMisses misses, ActorQueries queries, ClusterQueries cluster, Executor blockingExecutor) {
    this.misses = misses;
    this.queries = queries;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localPost(ROUTE, (request, _) -> record(Json.parse(request.body(), Omission.class))));
  }

  /** Waits briefly for the home, so that it has the note before a short task ends. */
  void report(ProcessId task, String path) {
    if (reported.size() >= REMEMBERED_MAX) {
      reported.clear();
    }
    Report report = new Report(task.jobId(), path);
    if (reported.add(report)) {
      send(report, ATTEMPTS_MAX).completeOnTimeout(true, TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
    }
  }

  private CompletableFuture<Boolean> send(Report report, int attempts) {
    Omission omission = new Omission(report.job().number(), report.path());
    return CompletableFuture.completedFuture(
            ApiRequest.post("/" + ROUTE).withBody(Json.bytes(omission)))
        .thenCompose(request ->
            cluster.isSelf(report.job().home())
                ? record(omission)
                : cluster.forward(report.job().home(), request, Duration.ZERO))
        .handle((response, failure) -> {
          if ((failure != null || response.status() != 200) && attempts > 1) {
            CompletableFuture.delayedExecutor(RETRY_SECONDS, TimeUnit.SECONDS)
                .execute(() -> send(report, attempts - 1));
          }
          return true;
        })
        .copy();
  }

  private CompletableFuture<ApiResponse> record(Omission omission) {
    return queries
        .queryHome(view -> view.spec(omission.job()))
        .thenApplyAsync(
            spec -> {
              spec.ifPresent(job -> misses.onOmitted(job, omission.job(), omission.path()));
              return ApiResponse.ok(Map.of());
            },
            blockingExecutor);
  }
}
