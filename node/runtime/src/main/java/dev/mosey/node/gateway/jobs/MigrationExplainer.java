package dev.mosey.node.gateway.jobs;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskExplainer;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.balance.WriteRate;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.host.GuestView;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.api.WhyView.Stays;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Adds migration details to {@code mosq why}: what past migrations gained, from their source nodes,
 * and why the task is not migrating, from its current host. Nodes that do not respond are skipped,
 * because the rest of the explanation is still useful.
 */
final class MigrationExplainer {
  private static final int NODES_MAX = 8;
  private static final int LEDGER_ENTRIES_MAX = 32;

  /** How long a job lookup waits for other nodes. */
  private static final long LOOKUP_DELAY_MILLIS_MAX = 300;

  private final ActorQueries queries;
  private final ClusterQueries clusterQueries;

  MigrationExplainer(ActorQueries queries, ClusterQueries clusterQueries) {
    this.queries = queries;
    this.clusterQueries = clusterQueries;
  }

  void register(Api api) {
    api.add(
        Route.localGet(
            "local/stays/{id}",
            (request, captures) ->
                localStayReason(ProcessId.parse(captures.getFirst())).thenApply(ApiResponse::ok)));
  }

  /** Returns the explanation with the migration details added. */
  CompletableFuture<WhyView> addMigrationDetails(WhyView explanation, JobView job) {
    List<MoveView> moves = explanation.moves() == null ? List.of() : explanation.moves();
    boolean isActive = "running".equals(job.state()) && !"never".equals(job.move());
    return fetchLedgers(
            Stream.concat(
                Stream.ofNullable(isActive ? job.host() : null),
                moves.stream().map(MoveView::from)),
            explanation.id())
        .thenCombine(
            fetchStayReason(job),
            (entries, stayResponse) ->
                TaskExplainer.withMigrationDetails(
                    TaskExplainer.withIncompatibleNodes(
                        explanation, stayResponse.missingInstructions()),
                    entries,
                    stayResponse.stays()));
  }

  /**
   * Takes each migration's downtime from its ledger entry. The home knows the downtime only up to
   * its commit, whereas the source measures all of it.
   */
  CompletableFuture<JobView> withLedgerDowntimes(JobView job) {
    if (job.moves() == null || job.moves().isEmpty()) {
      return CompletableFuture.completedFuture(job);
    }
    return fetchLedgers(job.moves().stream().map(MoveView::from), job.id())
        .thenApply(entries -> {
          ObjectNode json = Json.MAPPER.valueToTree(job);
          List<MoveView> matches = TaskExplainer.matchToLedger(job.moves(), entries);
          for (int i = 0; i < matches.size(); i++) {
            ((ObjectNode) json.get("moves").get(i))
                .put("pause_seconds", matches.get(i).pauseSeconds());
          }
          return Json.MAPPER.convertValue(json, JobView.class);
        })
        .exceptionally(failure -> job)
        .completeOnTimeout(job, LOOKUP_DELAY_MILLIS_MAX, TimeUnit.MILLISECONDS);
  }

  /** Marks a task with a large checkpoint, unless its host finds that little of it changes. */
  CompletableFuture<JobView> markIfLarge(JobView job, double imageBytesMax) {
    if (job.cantMove() != null
        || job.cause() == Cause.MIGRATING
        || job.checkpoint() == null
        || job.checkpoint().bytes() <= imageBytesMax) {
      return CompletableFuture.completedFuture(job);
    }
    return fetchStayReason(job)
        .thenApply(StayResponse::changingBytes)
        .completeOnTimeout(null, LOOKUP_DELAY_MILLIS_MAX, TimeUnit.MILLISECONDS)
        .thenApply(bytes -> bytes == null || bytes > imageBytesMax ? job.fixed("large") : job);
  }

  private CompletableFuture<List<MoveView>> fetchLedgers(Stream<String> sources, String id) {
    return ClusterQueries.allOf(
            sources
                .distinct()
                .limit(NODES_MAX)
                .map(source -> fetchLedger(NodeName.of(source), id))
                .toList())
        .thenApply(ledgers -> ledgers.stream().flatMap(List::stream).toList());
  }

  /**
   * The host's part of an explanation.
   *
   * @param stays why the task is not migrating, or null
   * @param missingInstructions why nodes cannot run the task's code, by name
   * @param changingBytes the size to which {@code cost.image-max} applies if the task migrates
   *     directly, or null
   */
  record StayResponse(Stays stays, Map<String, String> missingInstructions, Long changingBytes) {
    static final StayResponse NONE =
        new StayResponse(/* stays= */ null, Map.of(), /* changingBytes= */ null);

    StayResponse {
      missingInstructions = Objects.requireNonNullElse(missingInstructions, Map.of());
    }
  }

  private CompletableFuture<StayResponse> localStayReason(ProcessId id) {
    return queries.queryScheduler(view ->
        new StayResponse(
            view.stayDecision(id).map(MigrationExplainer::toView).orElse(null),
            view.missingInstructions(id),
            view.guest(id).map(GuestView::writeRate).map(WriteRate::changingBytes).orElse(null)));
  }

  private static Stays toView(Stay stay) {
    return new Stays(
        stay.reason().code(),
        stay.message(),
        stay.bestTarget() == null ? null : stay.bestTarget().value(),
        stay.factors());
  }

  private CompletableFuture<StayResponse> fetchStayReason(JobView job) {
    boolean isRunning = "running".equals(job.state());
    String obstacle = LiveDefault.obstacle(job);
    if (obstacle != null && (isRunning || "starting".equals(job.state()))) {
      // The host's balancer reports the same reason, but only after its next round.
      Stay stay = Stay.because(StayReason.CANNOT_MOVE, obstacle);
      return CompletableFuture.completedFuture(
          new StayResponse(toView(stay), Map.of(), /* changingBytes= */ null));
    }
    if (!isRunning || job.cause() == Cause.MIGRATING || job.host() == null || job.id() == null) {
      return CompletableFuture.completedFuture(StayResponse.NONE);
    }
    NodeName host = NodeName.of(job.host());
    if (clusterQueries.isSelf(host)) {
      return localStayReason(ProcessId.parse(job.id()));
    }
    return fetchOrDefault(
        host,
        "/local/stays/" + job.id(),
        body -> Json.parse(body, StayResponse.class),
        StayResponse.NONE);
  }

  private CompletableFuture<List<MoveView>> fetchLedger(NodeName node, String id) {
    if (clusterQueries.isSelf(node)) {
      return queries.queryScheduler(
          view -> new ArrayList<>(view.moves(ProcessId.parse(id), LEDGER_ENTRIES_MAX)));
    }
    return fetchOrDefault(
        node,
        "/local/moves?limit=" + LEDGER_ENTRIES_MAX + "&id=" + id,
        body -> List.of(Json.parse(body, MoveView[].class)),
        List.of());
  }

  private <T> CompletableFuture<T> fetchOrDefault(
      NodeName node, String path, Function<byte[], T> parser, T fallback) {
    try {
      return clusterQueries
          .forward(node, ApiRequest.get(path), Duration.ZERO)
          .thenApply(
              response -> response.status() == 200 ? parser.apply(response.body()) : fallback)
          .exceptionally(failure -> fallback);
    } catch (ApiException e) {
      return CompletableFuture.completedFuture(fallback);
    }
  }
}
