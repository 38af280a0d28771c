package dev.mosey.node.gateway;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Hello;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.Done;

/**
 * Broadcasts an operator's decision to all reachable nodes: that a node is permanently gone, or
 * that a node can be trusted with tasks again.
 */
final class ForgetNodeApi {
  private static final ApiResponse NO_NEED = new ApiResponse(409, new byte[0]);
  private static final ApiResponse NOT_KEPT = new ApiResponse(503, new byte[0]);

  private final ActorQueries asking;
  private final NodeName self;
  private final ClusterLifecycle cluster;
  private final JobsApi jobs;
  private final ClusterQueries everywhere;

  ForgetNodeApi(
      ActorQueries asking,
      NodeName self,
      ClusterLifecycle cluster,
      JobsApi jobs,
      ClusterQueries everywhere) {
    this.asking = asking;
    this.self = self;
    this.cluster = cluster;
    this.jobs = jobs;
    this.everywhere = everywhere;
  }

  /**
   * Registers the routes. Must be called before the wildcard route for node actions is registered.
   */
  void register(Api api) {
    api.on(
            "POST",
            "nodes/*/forget",
            (request, name) -> forget(request, NodeName.of(name.getFirst())))
        .on("POST", "local/forget/*", (request, name) -> here(What.FORGET, name.getFirst()))
        .on("POST", "local/succeed/*", (request, name) -> here(What.SUCCEED, name.getFirst()))
        .on("POST", "local/trust/*", (request, name) -> here(What.TRUST, name.getFirst()));
  }

  private enum What {
    FORGET,
    /** The node that now has this name replaces one that is gone. */
    SUCCEED,
    TRUST
  }

  /** Tells all homes to trust this node again. Returns the nodes that did not acknowledge. */
  CompletableFuture<List<String>> trust(ApiRequest request) {
    return tellAll(request, What.TRUST, self);
  }

  private CompletableFuture<ApiResponse> forget(ApiRequest request, NodeName node) {
    MembershipView.Node known = everywhere.node(node);
    if (everywhere.isSelf(node) || known.reachable()) {
      return tellAll(request, What.SUCCEED, node).thenApply(others -> succeeded(node, others));
    }
    return tellAll(request, What.FORGET, node)
        .thenApply(
            deaf ->
                ApiResponse.ok(
                    Map.of(
                        "node",
                        node,
                        "message",
                        deaf.isEmpty()
                            ? node + " is forgotten; the tasks that ran there are treated as lost"
                            : node
                                + " is forgotten, but these nodes were not notified: "
                                + String.join(", ", deaf),
                        "left",
                        List.of())));
  }

  /**
   * Builds the response for a node that is still reachable. The request is valid only if some host
   * was down when the node's predecessor was forgotten, and has now accepted the replacement.
   */
  private ApiResponse succeeded(NodeName node, List<String> obeyedIt) {
    List<String> told =
        everywhere.nodes().stream()
            .filter(each -> each.reachable() || everywhere.isSelf(each.name()))
            .map(each -> each.name().value())
            .filter(name -> !obeyedIt.contains(name))
            .toList();
    if (told.isEmpty()) {
      throw new ApiException(
          409,
          "still_there",
          "cannot forget node " + node + ": it is still reachable",
          "to remove a running node, run 'mosctl drain' and 'mosctl shutdown' first");
    }
    String message =
        "the new job records of " + node + " are now accepted by " + String.join(", ", told);
    return ApiResponse.ok(Map.of("node", node, "message", message, "left", List.of()));
  }

  /**
   * Sends the action to every reachable node. Returns the nodes that failed or had nothing to
   * change.
   */
  private CompletableFuture<List<String>> tellAll(ApiRequest request, What what, NodeName node) {
    String path = "/local/" + what.name().toLowerCase(Locale.ROOT) + "/" + node;
    ApiRequest onward = ApiRequest.parse("POST", path, request.user(), null, null);
    List<CompletableFuture<String>> told = new ArrayList<>();
    for (MembershipView.Node each : everywhere.nodes()) {
      boolean self = everywhere.isSelf(each.name());
      if (self || each.reachable()) {
        CompletableFuture<ApiResponse> answered =
            self ? here(what, node.value()) : everywhere.pass(each.name(), onward, Duration.ZERO);
        told.add(
            answered.handle(
                (answer, failure) ->
                    failure == null && answer.status() == 200 ? null : each.name().value()));
      }
    }
    return ClusterQueries.all(told)
        .thenApply(names -> names.stream().filter(Objects::nonNull).toList());
  }

  private CompletableFuture<ApiResponse> succeed(BooksId books) {
    return asking
        .<ProcessHost.Command, Boolean>ask(
            asking.actors().host(), replyTo -> new ProcessHost.Succeed(books, replyTo))
        .thenApply(obeyedOthers -> obeyedOthers ? ApiResponse.ok(Map.of()) : NO_NEED);
  }

  /**
   * Applies the action on this node. A forgotten node is removed from the membership, the host's
   * known homes and the job records. The reply waits until all three changes are durable, so that a
   * restart cannot bring the node back.
   */
  private CompletableFuture<ApiResponse> here(What what, String name) {
    NodeName node = NodeName.of(name);
    if (what == What.SUCCEED) {
      Hello hello = everywhere.node(node).hello();
      return hello == null ? CompletableFuture.completedFuture(NO_NEED) : succeed(hello.books());
    }
    ApiResponse done = ApiResponse.ok(Map.of("node", node));
    if (what == What.TRUST) {
      return jobs.askHome(new BooksCommand.Trust(node)).thenApply(reply -> done);
    }
    CompletableFuture<Done> host =
        asking.<ProcessHost.Command, Done>ask(
            asking.actors().host(), replyTo -> new ProcessHost.Forget(node, replyTo));
    return jobs.askHome(new BooksCommand.Forget(node))
        .thenCombine(host, (books, guests) -> done)
        .thenCombine(
            cluster.forget(node, asking.timeout()), (told, durable) -> durable ? told : NOT_KEPT);
  }
}
