package dev.mosey.node.gateway.http;

import dev.mosey.node.gateway.metrics.Health;
import dev.mosey.node.gateway.metrics.Metrics;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** The read-only endpoints for probes and scrapers. They are outside the API and need no token. */
public enum MonitoringEndpoint {
  ALIVE("/alive", "Liveness probe: 200 while the daemon responds"),
  READY(
      "/ready",
      "Readiness probe: 200 while the node is up and its job records are open, otherwise 503"),
  HEALTH(
      "/health",
      "Health report: the status (ok, degraded, or not_ready with 503) and a list of problems"),
  METRICS("/metrics", "Metrics in the Prometheus text format");

  private static final List<MonitoringEndpoint> ALL = List.of(values());
  private static final ContentType METRICS_CONTENT_TYPE =
      ContentTypes.parse("text/plain; version=0.0.4; charset=UTF-8");

  private final String path;
  private final String description;

  MonitoringEndpoint(String path, String description) {
    this.path = path;
    this.description = description;
  }

  static Optional<MonitoringEndpoint> at(String path) {
    for (MonitoringEndpoint endpoint : ALL) {
      if (endpoint.path.equals(path)) {
        return Optional.of(endpoint);
      }
    }
    return Optional.empty();
  }

  String path() {
    return path;
  }

  String description() {
    return description;
  }

  public CompletionStage<HttpResponse> serve(Health health, Metrics metrics) {
    return switch (this) {
      case ALIVE -> CompletableFuture.completedFuture(HttpServer.jsonResponse(health.alive()));
      case READY -> health.ready().thenApply(HttpServer::jsonResponse);
      case HEALTH -> health.health().thenApply(HttpServer::plainJsonResponse);
      case METRICS -> metrics.scrape().thenApply(MonitoringEndpoint::metricsResponse);
    };
  }

  private static HttpResponse metricsResponse(String text) {
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(METRICS_CONTENT_TYPE, text.getBytes(StandardCharsets.UTF_8)));
  }
}
