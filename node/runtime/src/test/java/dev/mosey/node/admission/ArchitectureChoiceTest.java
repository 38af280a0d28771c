package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.platform.Architectures;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ArchitectureChoiceTest {
  private static final MembershipView.Node PC = node("pc", "amd64");
  private static final MembershipView.Node ARM = node("arm", "aarch64");
  private static final JobSpec JOB = PlaceholderRulesTest.submit("'command':['true']");

  private static MembershipView.Node node(String name, String architecture) {
    Resources resources =
        Resources.NONE
            .with(Resources.NODE_CORES, 4)
            .with(Architectures.resource(architecture), Resources.PLENTY);
    return new MembershipView.Node(NodeName.of(name), "", true, true, 0, null, true, resources);
  }

  private static JobSpec admit(JobSpec spec) {
    return ArchitectureChoice.apply(spec, "amd64", List.of(PC, ARM));
  }

  private static JobSpec withArch(JobSpec spec, String... names) {
    return spec.toBuilder().options(spec.options().with(OptionKey.ARCH, List.of(names))).build();
  }

  private static List<String> hosts(JobSpec spec) {
    return Stream.of(PC, ARM)
        .filter(node ->
            Eligibility.of(spec).allows(new NodeProfile.Member(node.name(), node.resources())))
        .map(node -> node.name().value())
        .toList();
  }

  @Test
  void jobStaysOnSubmittersArchitectureUnlessItNamesOthers() {
    assertThat(hosts(admit(JOB))).containsExactly("pc");
    assertThat(hosts(admit(withArch(JOB, "arm64")))).containsExactly("arm");
    assertThat(hosts(admit(withArch(JOB, "any")))).containsExactly("pc", "arm");
    assertThat(hosts(admit(JOB.toBuilder().on(List.of(ARM.name())).build())))
        .containsExactly("arm");
  }

  @Test
  void jobThatCrossesUsesHostsSoftware() {
    assertThat(admit(JOB).options().has(OptionKey.SYSTEM)).isFalse();
    assertThat(admit(withArch(JOB, "x86_64", "aarch64")).options().get(OptionKey.SYSTEM))
        .contains(OptionKey.Machine.HOST);
    assertThatThrownBy(() ->
            admit(withArch(JOB.toBuilder().options(JOB.options().withHomeSystem()).build(), "any")))
        .isInstanceOf(ApiException.class);
  }

  @Test
  void rejectsUnknownArchitecture() {
    assertThatThrownBy(() -> admit(withArch(JOB, "sparc"))).isInstanceOf(ApiException.class);
  }
}
