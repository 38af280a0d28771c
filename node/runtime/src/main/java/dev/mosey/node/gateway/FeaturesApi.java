package dev.mosey.node.gateway;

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
final class FeaturesApi {
  private final ClusterQueries everywhere;
  private final Supplier<CompletableFuture<OfNode>> here;

  FeaturesApi(ClusterQueries everywhere, Supplier<CompletableFuture<OfNode>> here) {
    this.everywhere = everywhere;
    this.here = here;
  }

  void register(Api api) {
    api.on("GET", "features", (request, none) -> all(request))
        .on(
            "GET",
            "local/features",
            (request, none) -> here.get().thenApply(node -> ApiResponse.ok(List.of(node))));
  }

  private CompletableFuture<ApiResponse> all(ApiRequest request) {
    CompletableFuture<List<OfNode>> own = here.get().thenApply(List::of);
    return everywhere
        .ofAll("/local/features", request.user(), own, OfNode[].class)
        .thenApply(page -> ApiResponse.ok(view(page)));
  }

  /** Adds the one feature that can change while the node runs. */
  static OfNode withMounts(OfNode node, ExportRules.Ability ability) {
    String glibc = ability.platform().glibc();
    String able =
        "mounts the files of other nodes" + (glibc == null ? "" : " up to glibc " + glibc);
    return listed(node.kinds()).isEmpty()
        ? node
        : node.withFiles(ability.obstacle() == null ? able : ability.obstacle());
  }

  private static FeaturesView view(Page<OfNode> page) {
    List<OfNode> items =
        page.items().stream().sorted((a, b) -> a.node().compareTo(b.node())).toList();
    return new FeaturesView(items, common(items), page.incomplete());
  }

  /**
   * Returns the features shared by all nodes that run tasks, or no features if there is no such
   * node.
   */
  static OfCluster common(List<OfNode> nodes) {
    List<OfNode> hosts = nodes.stream().filter(node -> !listed(node.kinds()).isEmpty()).toList();
    return new OfCluster(
        inAll(hosts, node -> listed(node.kinds())),
        inAll(hosts, node -> node.engines() == null ? List.of() : node.engines().keySet()),
        nodes.stream().map(OfNode::version).distinct().sorted().toList(),
        hosts.stream()
            .filter(node -> !node.supervision().equals("native"))
            .map(OfNode::node)
            .toList());
  }

  private static Collection<String> listed(List<String> names) {
    return names == null ? List.of() : names;
  }

  private static List<String> inAll(
      List<OfNode> hosts, Function<OfNode, Collection<String>> names) {
    TreeSet<String> common = hosts.isEmpty() ? new TreeSet<>() : null;
    for (OfNode host : hosts) {
      if (common == null) {
        common = new TreeSet<>(names.apply(host));
      } else {
        common.retainAll(names.apply(host));
      }
    }
    return List.copyOf(common);
  }
}
