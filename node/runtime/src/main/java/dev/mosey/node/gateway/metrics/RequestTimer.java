package dev.mosey.node.gateway.metrics;

import dev.mosey.node.metrics.Histogram;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Measures how long API requests take. The label is the route's pattern and never the requested
 * path, so clients cannot create new series. Streams and uploads do not pass through this class.
 */
public final class RequestTimer {
  private static final String NAME = "mosey_http_request_duration_seconds";

  private final Api api;
  private final Map<String, Histogram> byRoute = new ConcurrentHashMap<>();

  public RequestTimer(Api api) {
    this.api = api;
  }

  /** Runs the handler and records its duration, unless the request is a long poll or unknown. */
  public CompletableFuture<ApiResponse> time(
      ApiRequest request, Supplier<CompletableFuture<ApiResponse>> handler) {
    Route route = api.findRoute(request).orElse(null);
    boolean isLongPoll = !request.text("wait").orElse("0").equals("0");
    if (route == null || isLongPoll || route.isLongRunning()) {
      return handler.get();
    }
    Histogram histogram = byRoute.computeIfAbsent(route.name(), RequestTimer::newHistogram);
    long startNanos = System.nanoTime();
    return handler.get().whenComplete((response, failure) -> histogram.observeSince(startNanos));
  }

  private static Histogram newHistogram(String route) {
    return Histogram.forShortOperations(NAME, PrometheusText.label("entry", route));
  }

  /** Returns the samples of every route that has been requested, keyed by series. */
  Map<String, Double> samples() {
    Map<String, Double> samples = new HashMap<>();
    byRoute.values().forEach(histogram -> samples.putAll(histogram.samples()));
    return samples;
  }
}
