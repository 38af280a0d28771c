package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.api.FeaturesView.OfCluster;
import dev.mosey.protocol.api.FeaturesView.OfNode;
import dev.mosey.protocol.api.Page;
import java.util.Collection;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/** Reports the features of each node and the features common to the whole cluster. */
public final class FeaturesApi {
  private final ClusterQueries clusterQueries;
  private final Supplier<CompletableFuture<OfNode>> localFeatures;

  public FeaturesApi(
      ClusterQueries clusterQueries, Supplier<CompletableFuture<OfNode>> localFeatures) {
    this.clusterQueries = clusterQueries;
    this.localFeatures = localFeatures;
  }

  public void register(Api api) {
    api.add(
        Route.get("features", AUTHENTICATED, (request, captures) -> listFeatures(request))
            .response(Schema.published("features")));
    api.add(
        Route.localGet(
            "local/features",
            (request, captures) ->
                localFeatures.get().thenApply(node -> ApiResponse.ok(List.of(node)))));
  }

  private CompletableFuture<ApiResponse> listFeatures(ApiRequest request) {
    CompletableFuture<List<OfNode>> localItems = localFeatures.get().thenApply(List::of);
    return clusterQueries
        .gather("/local/features", request.user(), localItems, OfNode[].class)
        .thenApply(page -> ApiResponse.ok(toView(page)));
  }

  /** Adds a host's ability to mount other nodes' files, which can change while the node runs. */
  public static OfNode withMounts(OfNode node, ExportRules.MountCapability mountCapability) {
    String glibc = mountCapability.platform().glibc();
    String description =
        "mounts the files of other nodes" + (glibc == null ? "" : " up to glibc " + glibc);
    return orEmpty(node.kinds()).isEmpty()
        ? node
        : node.withFiles(
            mountCapability.obstacle() == null ? description : mountCapability.obstacle());
  }

  /** Adds whether a host saves its tasks before its machine sleeps or shuts down. */
  public static CompletableFuture<OfNode> withSleep(OfNode node, ActorQueries queries) {
    return orEmpty(node.kinds()).isEmpty()
        ? CompletableFuture.completedFuture(node)
        : queries.queryScheduler(view -> node.withSleep(view.inhibitorStatus().describe()));
  }

  private static FeaturesView toView(Page<OfNode> page) {
    List<OfNode> items =
        page.items().stream().sorted((a, b) -> a.node().compareTo(b.node())).toList();
    return new FeaturesView(items, commonFeatures(items), page.incomplete());
  }

  /**
   * Returns the features shared by all nodes that run tasks, or no features if there is no such
   * node.
   */
  static OfCluster commonFeatures(List<OfNode> nodes) {
    List<OfNode> hosts = nodes.stream().filter(node -> !orEmpty(node.kinds()).isEmpty()).toList();
    return new OfCluster(
        intersect(hosts, node -> orEmpty(node.kinds())),
        intersect(hosts, node -> node.engines() == null ? List.of() : node.engines().keySet()),
        nodes.stream().map(OfNode::version).distinct().sorted().toList(),
        hosts.stream()
            .filter(node -> !node.supervision().equals("native"))
            .map(OfNode::node)
            .toList());
  }

  private static Collection<String> orEmpty(List<String> names) {
    return names == null ? List.of() : names;
  }

  private static List<String> intersect(
      List<OfNode> hosts, Function<OfNode, Collection<String>> namesOf) {
    TreeSet<String> common = hosts.isEmpty() ? new TreeSet<>() : null;
    for (OfNode host : hosts) {
      if (common == null) {
        common = new TreeSet<>(namesOf.apply(host));
      } else {
        common.retainAll(namesOf.apply(host));
      }
    }
    return List.copyOf(common);
  }
}
