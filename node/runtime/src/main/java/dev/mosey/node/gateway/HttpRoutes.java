package dev.mosey.node.gateway;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.GatewaySettings;
import dev.mosey.node.gateway.auth.AccessCheck;
import dev.mosey.node.gateway.auth.AuditLog;
import dev.mosey.node.gateway.auth.Authenticator;
import dev.mosey.node.gateway.auth.IdentityApi;
import dev.mosey.node.gateway.auth.PublicViews;
import dev.mosey.node.gateway.events.ClusterFeed;
import dev.mosey.node.gateway.events.EventStream;
import dev.mosey.node.gateway.http.AttachedApi;
import dev.mosey.node.gateway.http.HttpServer;
import dev.mosey.node.gateway.http.ManagementRoutes;
import dev.mosey.node.gateway.http.Uploads;
import dev.mosey.node.gateway.http.WebPage;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.metrics.Health;
import dev.mosey.node.gateway.metrics.Metrics;
import dev.mosey.node.gateway.metrics.RequestTimer;
import dev.mosey.node.gateway.nodes.NodeLogApi;
import dev.mosey.node.home.Home;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.RestartNotices;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.OpenApi;
import dev.mosey.node.route.Route;
import dev.mosey.policy.right.Principal;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.typed.Cluster;

/**
 * Assembles the HTTP server from the API routes, health checks, metrics, event stream, uploads and
 * web page.
 */
final class HttpRoutes {
  private static final Duration HOME_STATUS_TIMEOUT = Duration.ofSeconds(1);

  private HttpRoutes() {}

  static HttpServer createServer(
      ActorQueries queries,
      Gateway.Dependencies dependencies,
      ClusterQueries clusterQueries,
      JobsApi jobs,
      Api api,
      Executor blockingExecutor) {
    ActorSystem<?> system = queries.system();
    GatewaySettings settings = dependencies.settings();
    registerOpenApi(api, blockingExecutor);
    IdentityApi.register(api);
    new NodeLogApi(clusterQueries).register(api);
    RestartNotices restarts = new RestartNotices(clusterQueries, dependencies.clock());
    restarts.register(api);
    Health health = createHealth(queries, dependencies);
    EventStream stream = createEventStream(system, dependencies, clusterQueries, api);
    RequestTimer timer = new RequestTimer(api);
    Metrics metrics =
        new Metrics(
            queries,
            dependencies.cluster()::view,
            api,
            timer,
            health,
            () -> queryHomeStatus(queries),
            stream::metrics);
    return new HttpServer(
        system,
        new HttpServer.Settings(settings.bodyBytesMax(), settings.bodyTimeout()),
        new Authenticator(
            principalLookup(dependencies),
            dependencies.multiUser().shared(),
            dependencies.allowedHosts(),
            HttpServer::isAnonymousPath),
        dependencies.defaultUser(),
        new HttpServer.Routes(
            api,
            createAccessCheck(dependencies, clusterQueries, jobs, api, blockingExecutor),
            timer,
            new Uploads(system, dependencies.blobs(), blockingExecutor),
            createAttachedApi(queries, dependencies, clusterQueries, jobs, api),
            endpoint -> endpoint.serve(health, metrics),
            new WebPage(),
            (principal, lastId) ->
                stream.open(lastId, event -> PublicViews.eventFor(principal, event)),
            new ManagementRoutes(system, dependencies.cluster()::system),
            (request, response) ->
                jobs.hostFallback().isRetryFutile(request, response, dependencies.clock().millis()),
            restarts));
  }

  /** Returns a function that maps a token to its principal. */
  private static Function<String, Optional<Principal>> principalLookup(
      Gateway.Dependencies dependencies) {
    return token -> {
      if (dependencies.key().isToken(token)) {
        return Optional.of(Principal.withClusterKey(dependencies.defaultUser()));
      }
      return dependencies.multiUser().shared()
          ? dependencies
              .key()
              .verifyPersonalToken(token, dependencies.clock().instant())
              .map(claims -> new Principal(claims.user(), claims.administrator(), false))
          : Optional.empty();
    };
  }

  private static AccessCheck createAccessCheck(
      Gateway.Dependencies dependencies,
      ClusterQueries clusterQueries,
      JobsApi jobs,
      Api api,
      Executor blockingExecutor) {
    AuditLog audit =
        new AuditLog(
            clusterQueries.self(),
            dependencies.multiUser().shared() ? dependencies.dataDirectory() : null,
            AuditLog.Retention.DEFAULT,
            dependencies.clock(),
            blockingExecutor);
    audit.register(api, clusterQueries);
    AccessCheck access =
        new AccessCheck(
            api,
            clusterQueries,
            id -> jobs.hostFallback().find(id, jobs.find(id)),
            dependencies.multiUser().machineOwner(),
            audit);
    access.register();
    return access;
  }

  private static AttachedApi createAttachedApi(
      ActorQueries queries,
      Gateway.Dependencies dependencies,
      ClusterQueries clusterQueries,
      JobsApi jobs,
      Api api) {
    AttachedApi attachedApi =
        new AttachedApi(
            queries,
            api,
            jobs::find,
            dependencies.attachedStreams(),
            () ->
                clusterQueries.nodes().stream()
                    .filter(MembershipView.Node::reachable)
                    .map(MembershipView.Node::name)
                    .toList());
    attachedApi.register();
    return attachedApi;
  }

  private static EventStream createEventStream(
      ActorSystem<?> system,
      Gateway.Dependencies dependencies,
      ClusterQueries clusterQueries,
      Api api) {
    GatewaySettings settings = dependencies.settings();
    ClusterFeed feed = new ClusterFeed(system, clusterQueries, dependencies.events());
    feed.register(api);
    EventStream.register(api);
    return new EventStream(
        dependencies.events().clusterLog(),
        feed::activate,
        new EventStream.Settings(
            settings.eventWatchersMax(), settings.eventHeartbeat(), settings.eventStallTimeout()));
  }

  private static void registerOpenApi(Api api, Executor blockingExecutor) {
    Supplier<ApiResponse> document =
        () -> OpenApi.describe(api.routes(), HttpServer.describeAnonymousPaths());
    api.add(
        Route.get(
            "openapi.json",
            AUTHENTICATED,
            (request, captures) -> CompletableFuture.supplyAsync(document, blockingExecutor)));
  }

  private static Health createHealth(ActorQueries queries, Gateway.Dependencies dependencies) {
    return new Health(
        new Health.Sources(
            dependencies.transport().self().node(),
            () -> memberStatus(dependencies.cluster().system()),
            dependencies.cluster()::view,
            () -> queryHomeStatus(queries),
            dependencies.hasDiskSpace()));
  }

  /** Returns this node's member status, or null if it has not joined a cluster. */
  private static String memberStatus(ActorSystem<?> cluster) {
    if (cluster == null || cluster.getWhenTerminated().toCompletableFuture().isDone()) {
      return null;
    }
    String status = Cluster.get(cluster).selfMember().status().toString();
    return status.equals("Removed") ? null : status.toLowerCase(Locale.ROOT);
  }

  private static CompletableFuture<Home.Status> queryHomeStatus(ActorQueries queries) {
    return queries
        .withTimeout(HOME_STATUS_TIMEOUT)
        .ask(queries.actors().home(), Home.GetStatus::new);
  }
}
