package dev.mosey.node.snapshot;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.load.LoadReport;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * Deletes this home's private files from the snapshots on all nodes, once after the daemon's start
 * and on request. Ordinary scans withdraw nothing, because installers make files private for a
 * moment. The request to a host is repeated until the host confirms it.
 */
final class FileWithdrawals {
  private static final String ROUTE = "local/systems/withdrawn";
  private static final int PATHS_PER_REQUEST = 500;

  /** A host first finishes the snapshot that it is fetching. */
  private static final Duration HOST_TIMEOUT = Duration.ofMinutes(1);

  private record Withdrawal(NodeName home, List<String> paths) {}

  private final SoftwareService service;
  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final Executor blockingExecutor;
  private final Map<NodeName, CompletableFuture<Boolean>> confirmations = new HashMap<>();
  private @Nullable CompletableFuture<List<String>> privatePaths;

  FileWithdrawals(
      SoftwareService service,
      ActorQueries queries,
      ClusterQueries cluster,
      Executor blockingExecutor) {
    this.service = service;
    this.queries = queries;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            ROUTE,
            (request, _) -> {
              Withdrawal withdrawal = Json.parse(request.body(), Withdrawal.class);
              return service
                  .withdraw(withdrawal.home(), withdrawal.paths())
                  .thenApply(_ -> ApiResponse.ok(Map.of()));
            }));
  }

  /**
   * Runs every few seconds. A node that starts without a store needs no scan for its first
   * snapshot.
   */
  synchronized void upkeep() {
    if (service.store().exists()) {
      advance();
    } else if (privatePaths == null) {
      privatePaths = CompletableFuture.completedFuture(List.of());
    }
  }

  /** Makes the next {@link #advance} look for private files again. */
  synchronized void reset() {
    privatePaths = null;
    confirmations.clear();
  }

  /** Completes when the hosts have answered or failed to. Fails if this node's own part does. */
  CompletableFuture<?> advance() {
    return queries
        .queryLoads(view ->
            view.reports().stream()
                .filter(this::hasSnapshot)
                .map(report -> report.host().node())
                .toList())
        .thenCompose(this::withdrawFrom);
  }

  private boolean hasSnapshot(LoadReport report) {
    return CopyStatus.listIn(report.free()).stream()
        .anyMatch(
            snapshot -> isOwn(snapshot.home()) && snapshot.state() != CopyStatus.State.FAILED);
  }

  private boolean isOwn(String home) {
    return home.equals(cluster.self().value());
  }

  private synchronized CompletableFuture<Void> withdrawFrom(List<NodeName> holders) {
    if (holders.isEmpty()
        && service.store().snapshots().stream().noneMatch(snapshot -> isOwn(snapshot.home()))) {
      return CompletableFuture.completedFuture(null);
    }
    if (privatePaths == null || privatePaths.isCompletedExceptionally()) {
      privatePaths = service.withdrawPrivateFiles();
    }
    CompletableFuture<List<String>> found = privatePaths;
    confirmations.values().removeIf(confirmation -> !confirmation.getNow(true));
    for (NodeName host : holders) {
      if (!cluster.isSelf(host)) {
        confirmations.computeIfAbsent(
            host,
            _ ->
                found
                    .thenApplyAsync(paths -> send(host, paths), blockingExecutor)
                    .exceptionally(_ -> false));
      }
    }
    return found.thenAcceptBoth(
        ClusterQueries.allOf(List.copyOf(confirmations.values())), (_, _) -> {});
  }

  private boolean send(NodeName host, List<String> paths) {
    return paths.stream()
        .filter(path -> !service.system().isPublicAgain(path))
        .gather(Gatherers.windowFixed(PATHS_PER_REQUEST))
        .map(part -> Json.bytes(new Withdrawal(cluster.self(), part)))
        .map(body -> ApiRequest.post("/" + ROUTE).withBody(body))
        .allMatch(request -> cluster.forward(host, request, HOST_TIMEOUT).join().status() == 200);
  }
}
