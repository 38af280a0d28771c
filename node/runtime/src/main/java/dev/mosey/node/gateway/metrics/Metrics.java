package dev.mosey.node.gateway.metrics;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.Home;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.route.Api;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Serves {@code /metrics} by collecting the current values from each actor. The metrics of an actor
 * that does not reply in time are omitted.
 */
public final class Metrics {
  /** Scrapers time out after a few seconds, and a partial result is better than none. */
  private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);

  private final ActorQueries queries;
  private final Supplier<MembershipView> membership;
  private final Api api;
  private final RequestTimer requestTimer;
  private final Health health;
  private final Supplier<CompletableFuture<Home.Status>> homeStatus;
  private final Supplier<Map<String, Double>> extraMetrics;

  /** {@code extraMetrics} supplies additional metrics that need no actor query. */
  public Metrics(
      ActorQueries queries,
      Supplier<MembershipView> membership,
      Api api,
      RequestTimer requestTimer,
      Health health,
      Supplier<CompletableFuture<Home.Status>> homeStatus,
      Supplier<Map<String, Double>> extraMetrics) {
    this.queries =
        queries.timeout().compareTo(QUERY_TIMEOUT) < 0
            ? queries
            : queries.withTimeout(QUERY_TIMEOUT);
    this.membership = membership;
    this.api = api;
    this.requestTimer = requestTimer;
    this.health = health;
    this.homeStatus = homeStatus;
    this.extraMetrics = extraMetrics;
  }

  /** Returns all metrics in the Prometheus text format. */
  public CompletableFuture<String> scrape() {
    Map<String, Double> values = new TreeMap<>();
    values.put("mosey_up", 1.0);
    MembershipView cluster = membership.get();
    values.put("mosey_members", (double) cluster.members().size());
    values.put("mosey_members_unreachable", (double) cluster.unreachable().size());
    api.requestCounts()
        .forEach((route, count) ->
            values.put(
                PrometheusText.withLabel("mosey_requests_total", "entry", route), (double) count));
    values.putAll(extraMetrics.get());
    values.putAll(requestTimer.samples());
    values.putAll(JvmMetrics.sample());
    CompletableFuture<Map<String, Double>> loads =
        queries.queryLoads(view -> Map.copyOf(view.metrics()));
    CompletableFuture<Map<String, Double>> scheduler =
        queries.queryScheduler(view -> Map.copyOf(view.metrics()));
    CompletableFuture<Map<String, Double>> home =
        queries.queryHome(view -> Map.copyOf(view.metrics()));
    CompletableFuture<Map<String, Double>> latencies =
        queries.ask(queries.actors().home(), Home.GetLatencies::new);
    return emptyOnFailure(loads)
        .thenCombine(emptyOnFailure(scheduler), Metrics::merge)
        .thenCombine(emptyOnFailure(home), Metrics::merge)
        .thenCombine(emptyOnFailure(latencies), Metrics::merge)
        .thenCombine(emptyOnFailure(healthMetrics()), Metrics::merge)
        .thenApply(samples -> PrometheusText.render(merge(values, samples)));
  }

  private CompletableFuture<Map<String, Double>> healthMetrics() {
    return homeStatus
        .get()
        .thenApply(status ->
            Map.of(
                "mosey_books_open",
                status.open() ? 1.0 : 0.0,
                "mosey_home_pending_requests",
                (double) status.pending()))
        .exceptionally(failure -> Map.of("mosey_books_open", 0.0))
        .thenCombine(
            health.ready(),
            (samples, readiness) ->
                merge(samples, Map.of("mosey_ready", readiness.status() == 200 ? 1.0 : 0.0)));
  }

  private static CompletableFuture<Map<String, Double>> emptyOnFailure(
      CompletableFuture<Map<String, Double>> samples) {
    return samples.exceptionally(failure -> Map.of());
  }

  private static Map<String, Double> merge(Map<String, Double> first, Map<String, Double> second) {
    Map<String, Double> merged = new TreeMap<>(first);
    merged.putAll(second);
    return merged;
  }
}
