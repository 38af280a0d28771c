package dev.mosey.node.gateway.jobs;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Asks a task's host whether a job step is running, because the home does not know about steps. */
record StepLookup(ClusterQueries clusterQueries) {
  void register(Api api) {
    api.add(
        Route.localGet(
            "local/steps/{id}/{step}",
            (request, captures) ->
                CompletableFuture.supplyAsync(
                    () -> ApiResponse.ok(isRunning(captures.getFirst(), captures.getLast())),
                    Thread::startVirtualThread)));
  }

  /** Returns a warning if the task certainly does not run the step, or null. Never fails. */
  CompletableFuture<String> warning(JobView task, int step) {
    if (task.host() == null) {
      return CompletableFuture.completedFuture(null);
    }
    ApiRequest request = ApiRequest.get("/local/steps/" + task.id() + "/" + step);
    return CompletableFuture.completedFuture(NodeName.of(task.host()))
        .thenCompose(host -> clusterQueries.forward(host, request, Duration.ZERO))
        .thenApply(response ->
            response.status() == 200 && !Json.parse(response.body(), Boolean.class)
                ? "job " + task.id() + " has no running step " + step
                : null)
        .exceptionally(failure -> null);
  }

  private static boolean isRunning(String task, String step) {
    return ProcessHandle.allProcesses().anyMatch(process -> isStep(process.pid(), task, step));
  }

  /** {@code mosd-step} names its process after the step. */
  private static boolean isStep(long pid, String task, String step) {
    try {
      return read(pid, "comm").strip().equals("srun:" + step)
          && List.of(read(pid, "environ").split("\0")).contains("MOSEY_ID=" + task);
    } catch (IOException e) {
      // A process that cannot be inspected may be the step.
      return e instanceof AccessDeniedException;
    }
  }

  private static String read(long pid, String file) throws IOException {
    return Files.readString(Path.of("/proc/" + pid, file), StandardCharsets.ISO_8859_1);
  }
}
