package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Hello;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Broadcasts an operator's decision to all reachable nodes: that a node is permanently gone, or
 * that a node can be trusted with tasks again. Absent nodes learn of the former from the cluster
 * record.
 */
public final class ForgetNodeApi {
  private static final ApiResponse NO_CHANGE = new ApiResponse(409, new byte[0]);
  private static final ApiResponse NOT_DURABLE = new ApiResponse(507, new byte[0]);

  private final ActorQueries queries;
  private final NodeName self;
  private final ClusterLifecycle cluster;
  private final ClusterQueries clusterQueries;

  public ForgetNodeApi(
      ActorQueries queries,
      NodeName self,
      ClusterLifecycle cluster,
      ClusterQueries clusterQueries) {
    this.queries = queries;
    this.self = self;
    this.cluster = cluster;
    this.clusterQueries = clusterQueries;
  }

  /**
   * Registers the routes. Must be called before the wildcard route for node actions is registered.
   */
  public void register(Api api) {
    api.add(
        Route.post(
                "nodes/{name}/forget",
                ADMINISTRATOR,
                (request, captures) -> forget(request, NodeName.of(captures.getFirst())))
            .response(Schema.published("switched")));
    api.add(
        Route.localPost(
            "local/forget/{name}",
            (request, captures) -> applyLocally(Action.FORGET, captures.getFirst())));
    api.add(
        Route.localPost(
            "local/succeed/{name}",
            (request, captures) -> applyLocally(Action.SUCCEED, captures.getFirst())));
    api.add(
        Route.localPost(
            "local/trust/{name}",
            (request, captures) -> applyLocally(Action.TRUST, captures.getFirst())));
  }

  private enum Action {
    FORGET,
    /** The node that now has this name replaces one that is gone. */
    SUCCEED,
    TRUST
  }

  /** Tells all homes to trust this node again. Returns the nodes that did not acknowledge. */
  CompletableFuture<List<String>> trust(ApiRequest request) {
    return broadcast(request, Action.TRUST, self);
  }

  private CompletableFuture<ApiResponse> forget(ApiRequest request, NodeName node) {
    MembershipView.Node member = clusterQueries.node(node);
    if (clusterQueries.isSelf(node) || member.reachable() || cluster.view().isRelayed(member)) {
      return broadcast(request, Action.SUCCEED, node)
          .thenApply(unchangedNodes -> replacementResponse(node, unchangedNodes));
    }
    return broadcast(request, Action.FORGET, node)
        .thenApply(failedNodes ->
            ApiResponse.ok(
                Map.of(
                    "node",
                    node,
                    "message",
                    failedNodes.isEmpty()
                        ? node + " is forgotten; the tasks that ran there are treated as lost"
                        : node
                            + " is forgotten, but these nodes were not notified: "
                            + String.join(", ", failedNodes),
                    "left",
                    List.of())));
  }

  /**
   * Builds the response for a node that is still reachable. The request is valid only if some host
   * was down when the node's predecessor was forgotten, and has now accepted the replacement.
   */
  private ApiResponse replacementResponse(NodeName node, List<String> unchangedNodes) {
    List<String> updatedNodes =
        clusterQueries.nodes().stream()
            .filter(member -> member.reachable() || clusterQueries.isSelf(member.name()))
            .map(member -> member.name().value())
            .filter(name -> !unchangedNodes.contains(name))
            .toList();
    if (updatedNodes.isEmpty()) {
      throw new ApiException(
          409,
          "still_there",
          "cannot forget node " + node + ": it is still reachable",
          "to remove a running node, run 'mosctl drain' and 'mosctl shutdown' first");
    }
    String message =
        "the new job records of "
            + node
            + " are now accepted by "
            + String.join(", ", updatedNodes);
    return ApiResponse.ok(Map.of("node", node, "message", message, "left", List.of()));
  }

  /**
   * Sends the action to every reachable node. Returns the nodes that failed or had nothing to
   * change.
   */
  private CompletableFuture<List<String>> broadcast(
      ApiRequest request, Action action, NodeName node) {
    String path = "/local/" + action.name().toLowerCase(Locale.ROOT) + "/" + node;
    ApiRequest peerRequest = ApiRequest.post(path).withUser(request.user());
    List<CompletableFuture<String>> results = new ArrayList<>();
    for (MembershipView.Node member : clusterQueries.nodes()) {
      boolean isSelf = clusterQueries.isSelf(member.name());
      if (isSelf || member.reachable()) {
        CompletableFuture<ApiResponse> responseFuture =
            isSelf
                ? applyLocally(action, node.value())
                : clusterQueries.forward(member.name(), peerRequest, Duration.ZERO);
        results.add(
            responseFuture.handle((response, failure) ->
                isAcknowledged(member.name(), response, failure) ? null : member.name().value()));
      }
    }
    return ClusterQueries.allOf(results)
        .thenApply(names -> names.stream().filter(Objects::nonNull).toList());
  }

  /** Fails the whole request if the node could not save the change. */
  private static boolean isAcknowledged(NodeName node, ApiResponse response, Throwable failure) {
    int status =
        failure == null
            ? response.status()
            : ErrorMessages.unwrap(failure) instanceof ApiException e ? e.problem().status() : 500;
    if (status == NOT_DURABLE.status()) {
      throw new ApiException(
          status,
          "not_saved",
          "node " + node + " has not saved the change",
          "check the disk of " + node + ", then repeat the command");
    }
    return status == 200;
  }

  private CompletableFuture<ApiResponse> acceptReplacement(BooksId books) {
    return queries
        .<ProcessHost.Command, Optional<CompletableFuture<Void>>>ask(
            queries.actors().host(), replyTo -> new ProcessHost.SupersedeBooks(books, replyTo))
        .thenCompose(write ->
            write.isEmpty()
                ? CompletableFuture.completedFuture(NO_CHANGE)
                : queries.awaitSaved(self, write.get()).thenApply(_ -> ApiResponse.ok(Map.of())));
  }

  /**
   * Applies the action on this node. A forgotten node is removed from the membership, the host's
   * known homes and the job records. The reply waits until all three changes are durable, so that a
   * restart cannot bring the node back.
   */
  private CompletableFuture<ApiResponse> applyLocally(Action action, String name) {
    NodeName node = NodeName.of(name);
    if (action == Action.SUCCEED) {
      Hello hello = clusterQueries.node(node).hello();
      return hello == null
          ? CompletableFuture.completedFuture(NO_CHANGE)
          : acceptReplacement(hello.books());
    }
    ApiResponse success = ApiResponse.ok(Map.of("node", node));
    if (action == Action.TRUST) {
      return queries.askHome(new BooksCommand.TrustHost(node)).thenApply(reply -> success);
    }
    CompletableFuture<Void> hostAck =
        queries
            .<ProcessHost.Command, CompletableFuture<Void>>ask(
                queries.actors().host(), replyTo -> new ProcessHost.ForgetHome(node, replyTo))
            .thenCompose(saved -> queries.awaitSaved(self, saved));
    return hostAck
        .thenCombine(
            queries.askHome(new BooksCommand.ForgetNode(node)), (hostReply, homeReply) -> success)
        .thenCombine(
            cluster.forget(node, queries.timeout()),
            (response, isDurable) -> isDurable ? response : NOT_DURABLE);
  }
}
