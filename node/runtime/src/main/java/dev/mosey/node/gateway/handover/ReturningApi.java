package dev.mosey.node.gateway.handover;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.handover.Handovers;
import dev.mosey.node.handover.StoredCopies;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells a client which finished work has results that are not on this machine yet, and fetches
 * them. Slurm's commands show such jobs as COMPLETING.
 */
final class ReturningApi {
  private static final String BACKLOG = "local/copies/backlog/";

  /** A busy array always has new results, so the answer waits for those that it has now. */
  private static final long ARRAY_WAIT_SECONDS = 5;

  /** A job's end is by its host's clock. */
  private static final Duration CLOCK_MARGIN = Duration.ofHours(1);

  @JsonInclude(JsonInclude.Include.NON_NULL)
  private record Reply(NodeName node, @Nullable Instant since, List<String> arrays) {}

  private final ClusterQueries cluster;
  private final StoredCopies stored;
  private final Handovers handovers;
  private final Executor blockingExecutor;

  ReturningApi(
      ClusterQueries cluster, StoredCopies stored, Handovers handovers, Executor blockingExecutor) {
    this.cluster = cluster;
    this.stored = stored;
    this.handovers = handovers;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localGet(
            BACKLOG + "{copy}",
            (_, captures) ->
                CompletableFuture.supplyAsync(
                    () -> ApiResponse.ok(stored.backlogOf(captures.getFirst())),
                    blockingExecutor)));
    api.add(
        Route.get(
                "returning",
                Permission.AUTHENTICATED,
                (request, _) ->
                    CompletableFuture.supplyAsync(
                        () -> ApiResponse.ok(describe(request.user())), blockingExecutor))
            .response(Schema.published("returning"))
            .longRunning());
  }

  private Reply describe(String user) {
    String copy = handovers.copyOf(user);
    List<Instant> times = new ArrayList<>();
    List<String> arrays = new ArrayList<>();
    for (MembershipView.Node node : cluster.nodes()) {
      NodeName home = node.name();
      StoredCopies.Backlog backlog =
          node.reachable() && handovers.hasUsed(home, user) ? backlogOf(node, copy) : null;
      if (backlog == null || backlog.sinceMillis() == 0) {
        continue;
      }
      times.add(Instant.ofEpochMilli(backlog.sinceMillis()).minus(CLOCK_MARGIN));
      if (backlog.hasNews()) {
        CompletableFuture<Boolean> isDone = handovers.collectSoon(home, copy);
        if (!backlog.arrays().isEmpty()
            && !isDone.completeOnTimeout(false, ARRAY_WAIT_SECONDS, TimeUnit.SECONDS).join()) {
          backlog.arrays().forEach(number -> arrays.add(home + "." + number));
        }
      }
    }
    return new Reply(
        cluster.self(), times.stream().min(Comparator.naturalOrder()).orElse(null), arrays);
  }

  /** Returns null for a home of version 0.4.0. */
  private StoredCopies.@Nullable Backlog backlogOf(MembershipView.Node home, String copy) {
    if (home.resources().get(Resources.VERSION_0_5) == 0) {
      return null;
    }
    ApiResponse response =
        cluster.forward(home.name(), ApiRequest.get("/" + BACKLOG + copy), Duration.ZERO).join();
    if (response.status() != 200) {
      throw ApiException.unavailable(
          home.name() + " did not say which results have returned", "try again");
    }
    return Json.parse(response.body(), StoredCopies.Backlog.class);
  }
}
