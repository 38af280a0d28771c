package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView.Node;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.text.Nearest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Checks a job against the names, sizes and versions of the cluster's nodes. */
@NullUnmarked
final class NodeRequirements {
  private static final int NAMED_NODES_MAX = 20;

  private NodeRequirements() {}

  /**
   * Sets the cores and GPUs with which an exclusive job counts toward limits and fair share. They
   * are needed before a host is chosen, so the largest suitable nodes are assumed.
   */
  static JobSpec withChargedCores(JobSpec spec, Collection<Node> nodes) {
    if (!spec.resources().exclusive()) {
      return spec;
    }
    double cores =
        largestTotal(
            spec,
            nodes.stream().filter(Node::member).toList(),
            total -> total.get(Resources.NODE_CORES));
    // A GPU node that is off may return before the job starts.
    double gpus =
        largestTotal(
            spec,
            nodes,
            total ->
                NodeRequest.smallestShare(spec).resources().sizedFor(total).get(Resources.GPU));
    return spec.toBuilder()
        .resources(spec.resources().with(Resources.NODE_CORES, cores))
        .options(spec.options().withChargedGpus(Math.round(gpus)))
        .build();
  }

  private static double largestTotal(
      JobSpec spec, Collection<Node> nodes, Function<Resources, Double> amount) {
    return nodes.stream()
        .map(node -> new NodeProfile.Member(node.name(), node.resources()))
        .filter(Eligibility.of(spec)::allows)
        .map(node -> amount.apply(node.totalResources()))
        .sorted(Comparator.reverseOrder())
        .limit(spec.options().nodeCount())
        .reduce(0.0, Double::sum);
  }

  /** Returns a warning about the unknown nodes that the job names, or null. They may join later. */
  static String unknownNodeWarning(JobSpec spec, List<NodeName> knownNodes) {
    List<String> unknown =
        Stream.concat(spec.on().stream(), spec.not().stream())
            .filter(name -> !knownNodes.contains(name))
            .map(NodeName::value)
            .distinct()
            .toList();
    if (unknown.isEmpty()) {
      return null;
    }
    List<String> known = knownNodes.stream().map(NodeName::value).toList();
    List<String> items = new ArrayList<>();
    boolean hasHint = false;
    for (String name : unknown.subList(0, Math.min(unknown.size(), NAMED_NODES_MAX))) {
      String hint = Nearest.hint(name, known);
      hasHint |= hint != null;
      items.add(hint == null ? name : name + " (" + hint + ")");
    }
    return "no such node: "
        + String.join(", ", items)
        + (unknown.size() > items.size() ? " and " + (unknown.size() - items.size()) + " more" : "")
        + (hasHint ? "" : " ('mosctl status' lists the nodes)");
  }

  /** Rejects a job whose settings an older home would ignore. */
  static void requireCapableHome(JobSpec spec, Node home) {
    boolean usesNewerFields =
        spec.placeholders() != null
            || spec.singleton() != null
            || spec.resources().exclusive()
            || spec.resources().labels().stream().anyMatch(label -> label.contains("|"))
            || spec.after().stream().anyMatch(dependency -> dependency.task() != null);
    boolean isTooOld =
        (usesNewerFields && home.resources().get(Resources.PLACEHOLDER_SUPPORT) == 0)
            || !spec.options().areObeyedBy(home.resources());
    if (home.member() && isTooOld) {
      throw ApiException.refused(
          "the home node "
              + home.name()
              + " runs an older Mosey that does not support all options of this job",
          "upgrade " + home.name() + ", or submit the job on a home node");
    }
  }

  /** Warns of a host that cannot apply a new time limit, or refuses if that leaves no effect. */
  static Optional<String> checkTimeLimitChange(JobSpec spec, List<Node> hosts) {
    for (Node host : hosts) {
      if (!host.reachable() || !host.member() || host.resources().equals(Resources.NONE)) {
        return Optional.of(
            host.name() + " is unreachable, and enforces the earlier time limit until it is back");
      }
      if (host.resources().get(Resources.VERSION_0_3) == 0) {
        String text =
            "the older Mosey on " + host.name() + " cannot change the time limit of a running task";
        if (spec.array() == null) {
          throw ApiException.refused(text, "upgrade that node, which keeps its jobs running");
        }
        return Optional.of(text);
      }
    }
    return Optional.empty();
  }
}
