package dev.mosey.node.gateway.http;

import dev.mosey.protocol.api.Problem;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.StatusCodes;
import org.apache.pekko.japi.function.Function;
import org.apache.pekko.management.javadsl.PekkoManagement;

/**
 * Serves the Pekko Management routes. They belong to the cluster's actor system, which is replaced
 * when this node rejoins after being removed. While there is no such system, the response is 503.
 */
public final class ManagementRoutes
    implements Function<HttpRequest, CompletionStage<HttpResponse>> {
  private final ActorSystem<?> serverSystem;
  private final Supplier<ActorSystem<?>> clusterSystem;
  private ActorSystem<?> cachedSystem;
  private Function<HttpRequest, CompletionStage<HttpResponse>> routes;

  public ManagementRoutes(ActorSystem<?> serverSystem, Supplier<ActorSystem<?>> clusterSystem) {
    this.serverSystem = serverSystem;
    this.clusterSystem = clusterSystem;
  }

  @Override
  public CompletionStage<HttpResponse> apply(HttpRequest request) throws Exception {
    ActorSystem<?> system = clusterSystem.get();
    if (system == null || system.getWhenTerminated().toCompletableFuture().isDone()) {
      request.discardEntityBytes(serverSystem);
      return CompletableFuture.completedStage(
          HttpServer.problemResponse(
                  Problem.of(
                      503, "not_ready", "the node has not joined a cluster yet", "try again later"))
              .withStatus(StatusCodes.SERVICE_UNAVAILABLE));
    }
    return routesOf(system).apply(request);
  }

  private synchronized Function<HttpRequest, CompletionStage<HttpResponse>> routesOf(
      ActorSystem<?> system) {
    if (cachedSystem != system) {
      cachedSystem = system;
      routes = PekkoManagement.get(system).getRoutes().function(system);
    }
    return routes;
  }
}
