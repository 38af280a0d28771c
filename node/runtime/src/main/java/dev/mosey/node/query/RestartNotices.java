package dev.mosey.node.query;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/**
 * Tells the other nodes that a daemon is about to restart, so that their clients wait for it.
 * Thread-safe.
 */
@NullUnmarked
public final class RestartNotices {
  private static final String PATH = "local/restart";
  private static final long SEND_TIMEOUT_MILLIS = 2_000;
  private static final long JOIN_TIMEOUT_MILLIS = 30_000;

  /** The node will be back within this time. */
  record Notice(NodeName node, long millis) {}

  private record Restart(String daemonId, long deadlineMillis) {}

  private final ClusterQueries cluster;
  private final InstantSource clock;
  private final Map<NodeName, Restart> restarts = new ConcurrentHashMap<>();

  public RestartNotices(ClusterQueries cluster, InstantSource clock) {
    this.cluster = cluster;
    this.clock = clock;
  }

  public void register(Api api) {
    api.add(
        Route.localPost(
            PATH,
            (request, _) -> {
              Notice notice = request.parseBody(Notice.class);
              restarts.put(
                  notice.node(),
                  new Restart(
                      daemonIdOf(cluster.node(notice.node())), clock.millis() + notice.millis()));
              return CompletableFuture.completedFuture(ApiResponse.ok(notice));
            }));
  }

  /**
   * Announces this node's restart; blocks. A node that misses the notice reports this one as
   * unreachable.
   */
  public static void announce(ClusterQueries cluster, Duration duration) {
    ApiRequest request =
        ApiRequest.post("/" + PATH)
            .withBody(Json.bytes(new Notice(cluster.self(), duration.toMillis())));
    ClusterQueries.allOf(
            cluster.nodeNames().stream()
                .filter(node -> !cluster.isSelf(node))
                .map(node ->
                    CompletableFuture.completedFuture(node)
                        .thenCompose(peer -> cluster.forward(peer, request, Duration.ZERO)))
                .toList())
        .orTimeout(SEND_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .exceptionally(_ -> List.of())
        .join();
  }

  private static String daemonIdOf(MembershipView.Node node) {
    return node.hello() == null ? null : node.hello().details().daemonId();
  }

  /** Returns the nodes that have announced a restart, and are neither back nor overdue. */
  public List<NodeName> restarting() {
    restarts.keySet().forEach(name -> restarts.computeIfPresent(name, this::ifUnderWay));
    return List.copyOf(restarts.keySet());
  }

  private Restart ifUnderWay(NodeName name, Restart restart) {
    MembershipView.Node node =
        cluster.nodes().stream().filter(known -> known.name().equals(name)).findAny().orElse(null);
    if (node == null || restart.deadlineMillis() < clock.millis()) {
      return null;
    }
    if (Objects.equals(daemonIdOf(node), restart.daemonId())) {
      return restart;
    }
    // An unreachable successor is still joining, or has been stopped since.
    return node.reachable()
        ? null
        : new Restart(
            restart.daemonId(),
            Math.min(restart.deadlineMillis(), clock.millis() + JOIN_TIMEOUT_MILLIS));
  }

  /**
   * Returns a restarting node whose return may change the response to a request about jobs.
   *
   * @param earlier the result of {@link #restarting} before the request was handled
   */
  public Optional<NodeName> awaitedBy(
      ApiRequest request, ApiResponse response, List<NodeName> earlier) {
    return Stream.concat(earlier.stream(), restarting().stream())
        .filter(_ -> request.path().contains("jobs"))
        .filter(node ->
            response.status() == 503
                || (request.method().equals("GET") && lacksJobsOf(node, response)))
        .findFirst();
  }

  private static boolean lacksJobsOf(NodeName node, ApiResponse response) {
    return Json.parse(response.body(), JsonNode.class)
        .path("incomplete")
        .valueStream()
        .anyMatch(name -> name.asText().equals(node.value()));
  }
}
