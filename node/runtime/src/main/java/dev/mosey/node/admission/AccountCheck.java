package dev.mosey.node.admission;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullUnmarked;

/** Warns at submission if nodes will refuse a job because of its user. */
@NullUnmarked
final class AccountCheck {
  private static final String ROUTE = "local/accounts/check";
  private static final int NODES_MAX = 16;
  private static final long TIMEOUT_SECONDS = 2;

  private record Query(String user) {}

  /** The refusal is null if the node accepts the user. */
  private record Answer(String refusal) {}

  private final ClusterQueries clusterQueries;
  private final Users users;
  private final Executor blockingExecutor;

  AccountCheck(ClusterQueries clusterQueries, Users users, Executor blockingExecutor) {
    this.clusterQueries = clusterQueries;
    this.users = users;
    this.blockingExecutor = blockingExecutor;
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            ROUTE,
            (request, captures) ->
                CompletableFuture.supplyAsync(
                    () ->
                        ApiResponse.ok(
                            new Answer(
                                users.refusalReason(
                                    Json.parse(request.body(), Query.class).user()))),
                    blockingExecutor)));
  }

  /**
   * Returns a warning if a node that the job names refuses its user, or if all of the sampled nodes
   * do; otherwise null. Blocks, but asks no peer in the usual case that this node could run the
   * job.
   */
  String warning(JobSpec spec) {
    if (users.equals(Users.SINGLE_USER)
        || spec.on().isEmpty()
            && Eligibility.of(spec).allowsName(clusterQueries.self())
            && users.refusalReason(spec.user()) == null) {
      return null;
    }
    List<CompletableFuture<String>> answers =
        clusterQueries.nodeNames().stream()
            .filter(Eligibility.of(spec)::allowsName)
            .limit(NODES_MAX)
            .map(node ->
                refusalOf(node, spec.user())
                    .thenApply(refusal -> refusal == null ? null : node + " (" + refusal + ")"))
            .toList();
    List<String> refusals =
        answers.stream().map(CompletableFuture::join).filter(Objects::nonNull).toList();
    boolean isRelevant = !spec.on().isEmpty() || refusals.size() == answers.size();
    return refusals.isEmpty() || !isRelevant
        ? null
        : "the job cannot run on " + String.join(", ", refusals);
  }

  /** A node that is unreachable or too old to answer counts as accepting the user. */
  private CompletableFuture<String> refusalOf(NodeName node, String user) {
    if (clusterQueries.isSelf(node)) {
      return CompletableFuture.completedFuture(users.refusalReason(user));
    }
    ApiRequest request = ApiRequest.post("/" + ROUTE).withBody(Json.bytes(new Query(user)));
    return CompletableFuture.completedFuture(node)
        .thenCompose(peer -> clusterQueries.forward(peer, request, Duration.ZERO))
        .thenApply(response ->
            response.status() == 200 ? Json.parse(response.body(), Answer.class).refusal() : null)
        .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .exceptionally(failure -> null);
  }
}
