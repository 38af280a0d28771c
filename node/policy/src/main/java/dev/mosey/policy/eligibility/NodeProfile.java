package dev.mosey.policy.eligibility;

import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The facts about a node that {@link Eligibility} checks. An unknown fact passes its check. */
public interface NodeProfile {
  /** Returns the node's name. */
  NodeName name();

  /** Returns the labels and resources that the node publishes as a member. */
  default Resources totalResources() {
    return Resources.NONE;
  }

  /** True if the node is known never to run tasks. */
  default boolean isSubmitOnly() {
    return false;
  }

  /** Returns an upper bound on the amount of a resource that the node has when it is idle. */
  default double totalAmount(String resource) {
    return Double.POSITIVE_INFINITY;
  }

  /** Returns the states of the node's copies of snapshots, or null if they are unknown. */
  default @Nullable List<CopyStatus> copies() {
    return null;
  }

  /** Describes a node of which only the name is known. */
  static NodeProfile named(NodeName name) {
    return () -> name;
  }

  /** A member without its load report, so its cores and memory are unknown. */
  record Member(NodeName name, Resources totalResources) implements NodeProfile {
    @Override
    public double totalAmount(String resource) {
      return Eligibility.isSize(resource)
          ? Double.POSITIVE_INFINITY
          : totalResources.supplyOf(resource);
    }
  }
}
