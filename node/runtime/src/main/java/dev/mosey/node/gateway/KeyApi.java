package dev.mosey.node.gateway;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.key.KeyRing;
import dev.mosey.policy.key.KeyRing.Step;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Rotates the key of a running cluster. The node that receives the request takes all nodes through
 * the steps of {@link KeyRing}, starting a step only after every node has completed the previous
 * one. The next request completes an interrupted rotation, on a node that has the new key. Keys
 * travel between nodes only in {@code POST local/key} requests over TLS, never in a response.
 */
final class KeyApi {
  private static final Duration STEP_PATIENCE = Duration.ofSeconds(10);
  private static final Duration WHOLE_PATIENCE = Duration.ofSeconds(60);
  private static final String AGAIN = "run 'moskey rotate' again to finish the rotation";

  private final ClusterKey key;
  private final Function<ApiRequest, CompletableFuture<ApiResponse>> here;
  private final ClusterQueries everywhere;
  private final Duration overlap;
  private final Executor blocking;

  private record Wish(Boolean force) {}

  private record Order(Step step, KeyMaterial key) {}

  /**
   * Creates the API without registering its routes.
   *
   * @param here handles the requests that this node sends to itself
   * @param overlap how long the old key is still accepted after all nodes have switched to the new
   *     one
   * @param blocking runs work that blocks on disks or subprocesses
   */
  KeyApi(
      ClusterKey key,
      Function<ApiRequest, CompletableFuture<ApiResponse>> here,
      ClusterQueries everywhere,
      Duration overlap,
      Executor blocking) {
    this.key = key;
    this.here = here;
    this.everywhere = everywhere;
    this.overlap = overlap;
    this.blocking = blocking;
  }

  void register(Api api) {
    api.on("POST", "key/rotate", (request, none) -> rotate(request))
        .on("GET", "local/key", (request, none) -> accepted())
        .on("POST", "local/key", (request, none) -> take(request.json(Order.class)));
  }

  private CompletableFuture<ApiResponse> accepted() {
    return CompletableFuture.completedFuture(ApiResponse.ok(key.accepted()));
  }

  private CompletableFuture<ApiResponse> take(Order order) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            key.take(order.step(), order.key());
            return ApiResponse.ok(key.accepted());
          } catch (IllegalStateException past) {
            throw new ApiException(409, "conflict", past.getMessage(), AGAIN);
          } catch (IOException unwritable) {
            throw ApiException.refused(
                "cannot save the cluster key: " + unwritable.getMessage(), AGAIN);
          }
        },
        blocking);
  }

  private CompletableFuture<ApiResponse> rotate(ApiRequest request) {
    boolean force =
        request.body().length > 0 && Boolean.TRUE.equals(request.json(Wish.class).force());
    List<NodeName> away =
        everywhere.nodes().stream()
            .filter(node -> !node.reachable())
            .map(MembershipView.Node::name)
            .toList();
    if (!away.isEmpty() && !force) {
      throw ApiException.refused(
          everywhere.note(everywhere.node(away.getFirst())) + " and would keep the old key",
          "start the node, remove it with 'mosctl forget', or use --force to rotate the key without"
              + " it");
    }
    if (nodes(force).stream().noneMatch(everywhere::isSelf)) {
      throw ApiException.busy(
          "this node is not currently a member of a cluster", "run 'mosctl status' for details");
    }
    return ofAll(force)
        .thenCompose(
            accepted -> {
              Optional<String> begun = KeyRing.begun(accepted.values());
              if (begun.isPresent() && key.find(begun.get()).isEmpty()) {
                return everywhere.pass(whoHas(begun.get(), accepted), request, WHOLE_PATIENCE);
              }
              return begun
                  .flatMap(key::find)
                  .map(CompletableFuture::completedFuture)
                  .orElseGet(() -> CompletableFuture.supplyAsync(this::make, blocking))
                  .thenCompose(next -> change(next, force))
                  .thenApply(nodes -> ApiResponse.ok(new Changed(key.fingerprint(), nodes, away)));
            });
  }

  /**
   * The result of a rotation.
   *
   * @param fingerprint the fingerprint of the new key
   * @param nodes the nodes that have the new key
   * @param away the unreachable nodes, which still have the old key
   */
  private record Changed(String fingerprint, Set<NodeName> nodes, List<NodeName> away) {}

  private KeyMaterial make() {
    try {
      return key.makeNext();
    } catch (IOException failed) {
      throw ApiException.refused(failed.getMessage(), "the cluster key is unchanged");
    }
  }

  private CompletableFuture<Set<NodeName>> change(KeyMaterial next, boolean force) {
    // The overlap covers clients that read the token or began a handshake before the last node
    // switched keys.
    Executor later =
        CompletableFuture.delayedExecutor(overlap.toMillis(), TimeUnit.MILLISECONDS, blocking);
    return all(Step.ACCEPT, next, force, Set.of())
        .thenCompose(accepting -> all(Step.SHOW, next, force, Set.of()))
        .thenComposeAsync(showing -> all(Step.KEEP, next, force, Set.of()), later);
  }

  /**
   * Runs a step on every node, including nodes that join in the meantime, and returns their names.
   */
  private CompletableFuture<Set<NodeName>> all(
      Step step, KeyMaterial next, boolean force, Set<NodeName> done) {
    List<NodeName> left = nodes(force).stream().filter(node -> !done.contains(node)).toList();
    if (left.isEmpty()) {
      return CompletableFuture.completedFuture(done);
    }
    ApiRequest order =
        ApiRequest.parse("POST", "/local/key", "", null, Json.bytes(new Order(step, next)));
    Set<NodeName> then = new TreeSet<>(done);
    then.addAll(left);
    return ClusterQueries.all(left.stream().map(node -> ask(node, order)).toList())
        .thenCompose(answers -> all(step, next, force, then));
  }

  /** Fetches the IDs of the keys that each node accepts. */
  private CompletableFuture<Map<NodeName, List<String>>> ofAll(boolean force) {
    List<NodeName> nodes = nodes(force);
    ApiRequest question = ApiRequest.parse("GET", "/local/key", "", null, null);
    return ClusterQueries.all(nodes.stream().map(node -> ask(node, question)).toList())
        .thenApply(
            answers -> {
              Map<NodeName, List<String>> accepted = new TreeMap<>();
              for (int i = 0; i < nodes.size(); i++) {
                String[] ids = Json.parse(answers.get(i).body(), String[].class);
                accepted.put(nodes.get(i), Arrays.asList(ids));
              }
              return accepted;
            });
  }

  private static NodeName whoHas(String id, Map<NodeName, List<String>> accepted) {
    return accepted.keySet().stream()
        .filter(node -> accepted.get(node).contains(id))
        .findFirst()
        .orElseThrow();
  }

  /** Returns all known nodes or, with {@code force}, only the reachable ones. */
  private List<NodeName> nodes(boolean force) {
    return everywhere.nodes().stream()
        .filter(node -> node.reachable() || !force)
        .map(MembershipView.Node::name)
        .toList();
  }

  private CompletableFuture<ApiResponse> ask(NodeName node, ApiRequest request) {
    CompletableFuture<ApiResponse> answer =
        everywhere.isSelf(node)
            ? here.apply(request)
            : everywhere.pass(node, request, STEP_PATIENCE);
    return answer.thenApply(
        found -> {
          if (found.status() == 404) {
            throw ApiException.refused(
                "node " + node + " runs an older version that cannot rotate its key",
                "restart that node with the current version first");
          }
          if (found.status() != 200) {
            Problem problem = Json.parse(found.body(), Problem.class);
            throw new ApiException(
                409,
                "unfinished",
                "key rotation failed on node " + node + ": " + problem.title(),
                AGAIN);
          }
          return found;
        });
  }
}
