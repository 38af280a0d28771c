package dev.mosey.node.gateway.jobs;

import dev.mosey.node.files.DirectoryInspector;
import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.node.files.DirectoryPeers;
import dev.mosey.node.files.DirectoryVerifier;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Carries the calls of {@link DirectoryVerifier} between nodes. */
public final class DirectoriesApi implements DirectoryPeers {
  private static final String COMPARE = "local/directories/compare";
  private static final String CHECK = "local/directories/check";

  /** Covers the two rounds of calls that the origin makes before it answers. */
  private static final Duration CHECK_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(5));

  private record CheckRequest(NodeName node, String user, String path) {}

  private final ClusterQueries clusterQueries;
  private final DirectoryVerifier verifier;
  private final Supplier<ExportRules.MountCapability> mountCapability;
  private final boolean isDeputy;
  private final Executor blockingExecutor;

  /**
   * Creates the routes and the verifier behind them.
   *
   * @param isDeputy whether this node stands in for a lost home. A deputy has that home's name but
   *     another machine's disks, so it takes no part in checks.
   */
  public DirectoriesApi(
      ClusterQueries clusterQueries,
      Users users,
      Supplier<ExportRules.MountCapability> mountCapability,
      boolean isDeputy,
      Executor blockingExecutor) {
    LongSupplier clock = () -> System.nanoTime() / 1_000_000;
    this.clusterQueries = clusterQueries;
    this.mountCapability = mountCapability;
    this.isDeputy = isDeputy;
    this.blockingExecutor = blockingExecutor;
    this.verifier =
        new DirectoryVerifier(
            clusterQueries.self(),
            new DirectoryInspector(users, clock),
            this,
            blockingExecutor,
            clock);
  }

  public DirectoryVerifier verifier() {
    return verifier;
  }

  public void register(Api api) {
    api.add(
        Route.localPost(
            COMPARE,
            (request, captures) ->
                respond(() -> compare(Json.parse(request.body(), Evidence.class)))));
    api.add(
        Route.localPost(
            CHECK,
            (request, captures) ->
                respond(() -> check(Json.parse(request.body(), CheckRequest.class)))));
  }

  private CompletableFuture<ApiResponse> respond(Supplier<Finding> findingSupplier) {
    return CompletableFuture.supplyAsync(
        () -> {
          Finding finding = isDeputy ? new Finding(Verdict.UNKNOWN, null) : findingSupplier.get();
          return ApiResponse.ok(
              new Finding(
                  finding.verdict(), finding.id(), mountCapability.get(), finding.readOnly()));
        },
        blockingExecutor);
  }

  private Finding compare(Evidence evidence) {
    Finding finding = verifier.compare(evidence);
    boolean isReadOnly = finding.verdict() == Verdict.SAME && verifier.isReadOnly(evidence.path());
    return new Finding(finding.verdict(), finding.id(), /* ability= */ null, isReadOnly);
  }

  private Finding check(CheckRequest request) {
    String id = verifier.idOf(request.user(), request.path());
    if (id == null) {
      return new Finding(Verdict.MISSING, null);
    }
    return verifier
        .check(request.user(), request.path(), id, List.of(request.node()))
        .get(request.node());
  }

  @Override
  public CompletableFuture<Finding> compare(NodeName node, Evidence evidence) {
    return call(node, COMPARE, evidence, Duration.ZERO);
  }

  @Override
  public CompletableFuture<Finding> requestCheck(NodeName origin, String user, String path) {
    return call(origin, CHECK, new CheckRequest(clusterQueries.self(), user, path), CHECK_TIMEOUT);
  }

  private CompletableFuture<Finding> call(
      NodeName node, String route, Object body, Duration extraTimeout) {
    ApiRequest request = ApiRequest.post("/" + route).withBody(Json.bytes(body));
    return CompletableFuture.completedFuture(node)
        .thenCompose(peer -> clusterQueries.forward(peer, request, extraTimeout))
        .thenApply(response ->
            switch (response.status()) {
              case 200 -> Json.parse(response.body(), Finding.class);
              case 404 -> new Finding(Verdict.OLD_VERSION, null);
              default -> new Finding(Verdict.UNKNOWN, null);
            });
  }
}
