package dev.mosey.node.gateway.submit;

import dev.mosey.node.cluster.MembershipView.Node;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.text.Nearest;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/** Checks a job against the names, sizes and versions of the cluster's nodes. */
final class NodeRequirements {
  private NodeRequirements() {}

  /**
   * Sets the cores with which an exclusive job counts toward limits and fair share. They are needed
   * before a host is chosen, so the largest suitable node is assumed.
   */
  static JobSpec withChargedCores(JobSpec spec, Collection<Node> nodes) {
    if (!spec.resources().exclusive()) {
      return spec;
    }
    double cores =
        nodes.stream()
            .filter(
                node ->
                    spec.mayRunOn(node.name())
                        && spec.resources().lackedBy(node.resources()) == null)
            .mapToDouble(node -> node.resources().get(Resources.NODE_CORES))
            .max()
            .orElse(0);
    return spec.toBuilder().resources(spec.resources().with(Resources.NODE_CORES, cores)).build();
  }

  /**
   * Returns a warning about the first unknown node that the job names, or null. It may join later.
   */
  static String unknownNodeWarning(JobSpec spec, List<NodeName> knownNodes) {
    NodeName unknown =
        Stream.concat(spec.on().stream(), spec.not().stream())
            .filter(name -> !knownNodes.contains(name))
            .findFirst()
            .orElse(null);
    if (unknown == null) {
      return null;
    }
    String hint = Nearest.hint(unknown.value(), knownNodes.stream().map(NodeName::value).toList());
    return "no such node: "
        + unknown
        + " ("
        + (hint == null ? "'mosctl status' lists the nodes" : hint)
        + ")";
  }

  /** Rejects a job whose settings an older home would ignore. */
  static void requireCapableHome(JobSpec spec, Node home) {
    boolean usesNewerFields =
        spec.placeholders() != null
            || spec.singleton() != null
            || spec.resources().exclusive()
            || spec.resources().labels().stream().anyMatch(label -> label.contains("|"))
            || spec.after().stream().anyMatch(dependency -> dependency.task() != null);
    if (usesNewerFields
        && home.member()
        && home.resources().get(Resources.PLACEHOLDER_SUPPORT) == 0) {
      throw ApiException.refused(
          "the home node "
              + home.name()
              + " runs an older Mosey that does not support all options of this job",
          "upgrade " + home.name() + ", or submit the job on a home node");
    }
  }
}
