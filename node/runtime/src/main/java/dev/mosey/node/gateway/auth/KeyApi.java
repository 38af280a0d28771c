package dev.mosey.node.gateway.auth;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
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
public final class KeyApi {
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration ROTATION_TIMEOUT = Duration.ofSeconds(60);
  private static final String RETRY_HINT = "run 'moskey rotate' again to finish the rotation";

  private static final Schema ROTATE_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "force": {
               "description": "Rotate even if some nodes are unreachable; they keep the old key",
               "type": "boolean"}},
           "additionalProperties": false}
          """);

  private final ClusterKey key;
  private final Function<ApiRequest, CompletableFuture<ApiResponse>> localHandler;
  private final ClusterQueries clusterQueries;
  private final Duration overlap;
  private final Executor blockingExecutor;

  private record RotateRequest(Boolean force) {}

  private record StepRequest(Step step, KeyMaterial key) {}

  /**
   * Creates the API without registering its routes.
   *
   * @param localHandler handles the requests that this node sends to itself
   * @param overlap how long the old key is still accepted after all nodes have switched to the new
   *     one
   * @param blockingExecutor runs work that blocks on disks or subprocesses
   */
  public KeyApi(
      ClusterKey key,
      Function<ApiRequest, CompletableFuture<ApiResponse>> localHandler,
      ClusterQueries clusterQueries,
      Duration overlap,
      Executor blockingExecutor) {
    this.key = key;
    this.localHandler = localHandler;
    this.clusterQueries = clusterQueries;
    this.overlap = overlap;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api) {
    api.add(
        Route.post("key/rotate", ADMINISTRATOR, (request, captures) -> rotate(request))
            .request(ROTATE_REQUEST)
            .response(Schema.published("rotated"))
            .longRunning());
    api.add(Route.localGet("local/key", (request, captures) -> listAcceptedKeys()));
    api.add(
        Route.localPost(
            "local/key", (request, captures) -> applyStep(request.parseBody(StepRequest.class))));
  }

  private CompletableFuture<ApiResponse> listAcceptedKeys() {
    return CompletableFuture.completedFuture(ApiResponse.ok(key.acceptedKeyIds()));
  }

  private CompletableFuture<ApiResponse> applyStep(StepRequest stepRequest) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            key.applyRotationStep(stepRequest.step(), stepRequest.key());
            return ApiResponse.ok(key.acceptedKeyIds());
          } catch (IllegalStateException e) {
            throw new ApiException(409, "conflict", e.getMessage(), RETRY_HINT);
          } catch (IOException e) {
            throw ApiException.refused(
                "cannot save the cluster key: " + e.getMessage(), RETRY_HINT);
          }
        },
        blockingExecutor);
  }

  private CompletableFuture<ApiResponse> rotate(ApiRequest request) {
    boolean force =
        request.body().length > 0
            && Boolean.TRUE.equals(request.parseBody(RotateRequest.class).force());
    List<NodeName> unreachableNodes =
        clusterQueries.nodes().stream()
            .filter(node -> !node.reachable())
            .map(MembershipView.Node::name)
            .toList();
    if (!unreachableNodes.isEmpty() && !force) {
      throw ApiException.refused(
          clusterQueries.unreachableNote(clusterQueries.node(unreachableNodes.getFirst()))
              + " and would keep the old key",
          "start the node, remove it with 'mosctl forget', or use --force to rotate the key without"
              + " it");
    }
    if (participants(force).stream().noneMatch(clusterQueries::isSelf)) {
      throw ApiException.busy(
          "this node is not currently a member of a cluster", "run 'mosctl status' for details");
    }
    return fetchAcceptedKeys(force)
        .thenCompose(keyIdsByNode -> {
          Optional<String> pendingKeyId = KeyRing.pendingRotationKey(keyIdsByNode.values());
          if (pendingKeyId.isPresent() && key.find(pendingKeyId.get()).isEmpty()) {
            return clusterQueries.forward(
                findNodeWithKey(pendingKeyId.get(), keyIdsByNode), request, ROTATION_TIMEOUT);
          }
          return pendingKeyId
              .flatMap(key::find)
              .map(CompletableFuture::completedFuture)
              .orElseGet(() -> CompletableFuture.supplyAsync(this::generateKey, blockingExecutor))
              .thenCompose(newKey -> runRotation(newKey, force))
              .thenApply(nodes ->
                  ApiResponse.ok(new RotationResult(key.fingerprint(), nodes, unreachableNodes)));
        });
  }

  /**
   * The result of a rotation.
   *
   * @param fingerprint the fingerprint of the new key
   * @param nodes the nodes that have the new key
   * @param away the unreachable nodes, which still have the old key
   */
  private record RotationResult(String fingerprint, Set<NodeName> nodes, List<NodeName> away) {}

  private KeyMaterial generateKey() {
    try {
      return key.generateNext();
    } catch (IOException e) {
      throw ApiException.refused(e.getMessage(), "the cluster key is unchanged");
    }
  }

  private CompletableFuture<Set<NodeName>> runRotation(KeyMaterial newKey, boolean force) {
    // The overlap covers clients that read the token or began a handshake before the last node
    // switched keys.
    Executor delayedExecutor =
        CompletableFuture.delayedExecutor(
            overlap.toMillis(), TimeUnit.MILLISECONDS, blockingExecutor);
    return runStep(Step.ACCEPT, newKey, force, Set.of())
        .thenCompose(ignored -> runStep(Step.SHOW, newKey, force, Set.of()))
        .thenComposeAsync(ignored -> runStep(Step.KEEP, newKey, force, Set.of()), delayedExecutor);
  }

  /**
   * Runs a step on every node, including nodes that join in the meantime, and returns their names.
   */
  private CompletableFuture<Set<NodeName>> runStep(
      Step step, KeyMaterial newKey, boolean force, Set<NodeName> completedNodes) {
    List<NodeName> remainingNodes =
        participants(force).stream().filter(node -> !completedNodes.contains(node)).toList();
    if (remainingNodes.isEmpty()) {
      return CompletableFuture.completedFuture(completedNodes);
    }
    ApiRequest stepRequest =
        ApiRequest.post("/local/key").withBody(Json.bytes(new StepRequest(step, newKey)));
    Set<NodeName> coveredNodes = new TreeSet<>(completedNodes);
    coveredNodes.addAll(remainingNodes);
    return ClusterQueries.allOf(
            remainingNodes.stream().map(node -> call(node, stepRequest)).toList())
        .thenCompose(responses -> runStep(step, newKey, force, coveredNodes));
  }

  /** Fetches the IDs of the keys that each node accepts. */
  private CompletableFuture<Map<NodeName, List<String>>> fetchAcceptedKeys(boolean force) {
    List<NodeName> nodes = participants(force);
    ApiRequest request = ApiRequest.get("/local/key");
    return ClusterQueries.allOf(nodes.stream().map(node -> call(node, request)).toList())
        .thenApply(responses -> {
          Map<NodeName, List<String>> keyIdsByNode = new TreeMap<>();
          for (int i = 0; i < nodes.size(); i++) {
            String[] ids = Json.parse(responses.get(i).body(), String[].class);
            keyIdsByNode.put(nodes.get(i), Arrays.asList(ids));
          }
          return keyIdsByNode;
        });
  }

  private static NodeName findNodeWithKey(String id, Map<NodeName, List<String>> keyIdsByNode) {
    return keyIdsByNode.keySet().stream()
        .filter(node -> keyIdsByNode.get(node).contains(id))
        .findFirst()
        .orElseThrow();
  }

  /** Returns all known nodes or, with {@code force}, only the reachable ones. */
  private List<NodeName> participants(boolean force) {
    return clusterQueries.nodes().stream()
        .filter(node -> node.reachable() || !force)
        .map(MembershipView.Node::name)
        .toList();
  }

  private CompletableFuture<ApiResponse> call(NodeName node, ApiRequest request) {
    CompletableFuture<ApiResponse> responseFuture =
        clusterQueries.isSelf(node)
            ? localHandler.apply(request)
            : clusterQueries.forward(node, request, STEP_TIMEOUT);
    return responseFuture.thenApply(response -> {
      if (response.status() == 404) {
        throw ApiException.refused(
            "node " + node + " runs an older version that cannot rotate its key",
            "restart that node with the current version first");
      }
      if (response.status() != 200) {
        Problem problem = Json.parse(response.body(), Problem.class);
        throw new ApiException(
            409,
            "unfinished",
            "key rotation failed on node " + node + ": " + problem.title(),
            RETRY_HINT);
      }
      return response;
    });
  }
}
