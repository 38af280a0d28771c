package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.Home;
import dev.mosey.policy.right.Principal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Assembles the HTTP server from the API routes, health checks, metrics, event stream, uploads and
 * web page.
 */
final class HttpRoutes {
  private static final Duration INSPECT_PATIENCE = Duration.ofSeconds(1);
  private static final ContentType METRICS =
      ContentTypes.parse("text/plain; version=0.0.4; charset=UTF-8");

  private HttpRoutes() {}

  static HttpServer of(
      ActorQueries asking,
      Gateway.Parts parts,
      ClusterQueries everywhere,
      JobsApi jobs,
      Api api,
      Executor blocking) {
    ActorSystem<?> system = asking.system();
    GatewaySettings settings = parts.settings();
    Health health = health(asking, parts);
    EventStream stream = events(system, parts, everywhere, api);
    RequestTimer timer = new RequestTimer(api);
    Metrics metrics =
        new Metrics(asking, parts, api, timer, health, () -> books(asking), stream::metrics);
    return new HttpServer(
        system,
        new HttpServer.Settings(settings.bodyBytesMax(), settings.bodyTimeout()),
        new Authenticator(people(parts), parts.sharing().shared(), parts.hosts()),
        parts.owner(),
        new HttpServer.Routes(
            api,
            access(parts, everywhere, jobs, api, blocking),
            timer,
            new Uploads(system, parts.blobs(), blocking),
            attached(asking, parts, everywhere, jobs, api),
            pages(health, metrics),
            new WebPage(),
            stream::open,
            new ManagementRoutes(system, parts.cluster()::system)));
  }

  /** Returns a function that maps a token to its principal. */
  private static Function<String, Optional<Principal>> people(Gateway.Parts parts) {
    return token -> {
      if (parts.key().isToken(token)) {
        return Optional.of(Principal.withKey(parts.owner()));
      }
      return parts.sharing().shared()
          ? parts
              .key()
              .personOf(token, parts.clock().instant())
              .map(own -> new Principal(own.user(), own.administrator(), false))
          : Optional.empty();
    };
  }

  private static AccessCheck access(
      Gateway.Parts parts, ClusterQueries everywhere, JobsApi jobs, Api api, Executor blocking) {
    AuditLog audit =
        new AuditLog(
            everywhere.self(),
            parts.sharing().shared() ? parts.data() : null,
            AuditLog.Room.USUAL,
            parts.clock(),
            blocking);
    audit.register(api, everywhere);
    AccessCheck access =
        new AccessCheck(api, everywhere, jobs::find, parts.sharing().machineOwner(), audit);
    access.register();
    return access;
  }

  private static AttachedApi attached(
      ActorQueries asking, Gateway.Parts parts, ClusterQueries everywhere, JobsApi jobs, Api api) {
    AttachedApi attached =
        new AttachedApi(
            asking,
            api,
            jobs::find,
            parts.attached(),
            () ->
                everywhere.nodes().stream()
                    .filter(MembershipView.Node::reachable)
                    .map(MembershipView.Node::name)
                    .toList());
    attached.register();
    return attached;
  }

  private static EventStream events(
      ActorSystem<?> system, Gateway.Parts parts, ClusterQueries everywhere, Api api) {
    GatewaySettings settings = parts.settings();
    ClusterFeed feed = new ClusterFeed(system, everywhere, parts.events());
    feed.register(api);
    api.on(
        "GET",
        "events",
        (request, none) -> {
          throw ApiException.badRequest(
              "the event stream must be requested directly over HTTP", null);
        });
    return new EventStream(
        parts.events().all(),
        feed::wanted,
        new EventStream.Settings(
            settings.eventWatchers(), settings.eventHeartbeat(), settings.eventPatience()));
  }

  private static Map<String, Supplier<CompletionStage<HttpResponse>>> pages(
      Health health, Metrics metrics) {
    return Map.of(
        "/alive",
        () -> CompletableFuture.completedFuture(HttpServer.json(health.alive())),
        "/ready",
        () -> health.ready().thenApply(HttpServer::json),
        "/health",
        () -> health.health().thenApply(HttpServer::plainJson),
        "/metrics",
        () ->
            metrics
                .text()
                .thenApply(
                    text ->
                        HttpResponse.create()
                            .withEntity(
                                HttpEntities.create(
                                    METRICS, text.getBytes(StandardCharsets.UTF_8)))));
  }

  private static Health health(ActorQueries asking, Gateway.Parts parts) {
    return new Health(
        new Health.Sources(
            parts.post().self().node(),
            () -> status(parts.cluster().system()),
            parts.cluster()::view,
            () -> books(asking),
            parts.takesNewWork(),
            parts.features().supervision()));
  }

  /** Returns this node's member status, or null if it has not joined a cluster. */
  private static String status(ActorSystem<?> cluster) {
    if (cluster == null || cluster.getWhenTerminated().toCompletableFuture().isDone()) {
      return null;
    }
    String status = Cluster.get(cluster).selfMember().status().toString();
    return status.equals("Removed") ? null : status.toLowerCase(Locale.ROOT);
  }

  private static CompletableFuture<Home.Condition> books(ActorQueries asking) {
    return asking.within(INSPECT_PATIENCE).ask(asking.actors().home(), Home.Inspect::new);
  }
}
