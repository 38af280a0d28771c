package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.Steps;
import dev.mosey.policy.platform.Architectures;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;

/** Records in a new job the CPU architectures on which it may run. */
final class ArchitectureChoice {
  private ArchitectureChoice() {}

  /** A job that may leave this node's architecture uses the software of its hosts. */
  static JobSpec apply(
      JobSpec spec, String localArchitecture, Collection<MembershipView.Node> nodes) {
    JobOptions options = spec.options();
    if (Steps.isStep(spec) || (spec.kind() != Kind.COMMAND && !options.has(OptionKey.ARCH))) {
      return spec;
    }
    String own = Architectures.normalize(localArchitecture);
    List<Resources> hosts =
        nodes.stream()
            .filter(node ->
                node.resources().get(Resources.NODE_CORES) > 0
                    && Eligibility.of(spec).allowsName(node.name()))
            .map(MembershipView.Node::resources)
            .toList();
    List<String> allowed =
        options
            .get(OptionKey.ARCH)
            .map(ArchitectureChoice::validated)
            .orElseGet(() ->
                spec.options().usesHomeSystem()
                    ? List.of(own)
                    : Architectures.byDefault(own, hosts));
    if (!allowed.equals(List.of(own))) {
      if (options.usesHomeSystem()) {
        throw ApiException.refused(
            "--system home needs nodes with this machine's architecture, " + own,
            "omit --arch or --system");
      }
      options = options.with(OptionKey.SYSTEM, OptionKey.Machine.HOST);
    }
    return spec.toBuilder().options(options.with(OptionKey.ARCHITECTURES, allowed)).build();
  }

  private static List<String> validated(List<String> names) {
    List<String> normalized = names.stream().map(Architectures::normalize).distinct().toList();
    if (normalized.isEmpty() || !normalized.stream().allMatch(Architectures::isValid)) {
      throw ApiException.refused(
          "invalid value '" + String.join(",", names) + "' for --arch",
          "use x86_64, aarch64, both with a comma, or any");
    }
    return normalized;
  }
}
