package dev.mosey.policy.eligibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import org.junit.jupiter.api.Test;

class EligibilityTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final JobSpec GPU_JOB =
      JobFixtures.job().resources(Resources.of(64, 0).with(Resources.GPU, 1)).spec();

  @Test
  void reportsEachFailedCheckInOrderUntilAllAreWaived() {
    JobSpec spec = GPU_JOB.toBuilder().on(List.of(JobFixtures.HOME)).not(List.of(BETA)).build();
    NodeState submitNode =
        new NodeState(JobFixtures.BETA, 0, 1, 8, 0, 0, Resources.NONE, 0, 0, true, 0, 0);
    Eligibility eligibility =
        Eligibility.of(spec)
            .withRefusals(_ -> NodeReasons.CLOSED)
            .withPartnerRules(_ -> "isolated");

    for (Check check :
        List.of(
            Check.NAMED_NODES,
            Check.EXCLUDED_NODES,
            Check.HOST_ROLE,
            Check.FEATURES,
            Check.SIZE,
            Check.PARTNER_RULES,
            Check.REFUSALS)) {
      Eligibility rest = eligibility.without(check);
      assertThat(eligibility.findObstacle(submitNode).orElseThrow().check()).isEqualTo(check);
      eligibility = rest;
    }
    assertThat(eligibility.allows(submitNode)).isTrue();
  }

  @Test
  void unknownFactsPassTheirChecks() {
    Eligibility eligibility = Eligibility.of(GPU_JOB);

    assertThat(eligibility.allowsName(BETA)).isTrue();
    assertThat(eligibility.allows(new NodeProfile.Member(BETA, Resources.NONE))).isFalse();
    assertThat(
            eligibility.allows(new NodeProfile.Member(BETA, Resources.NONE.with(Resources.GPU, 1))))
        .isTrue();
  }

  @Test
  void hostNeedsCompleteCopyOfTheJobsSnapshot() {
    JobSpec spec =
        JobFixtures.job().spec().toBuilder()
            .resources(Resources.NONE)
            .options(JobOptions.NONE.withSnapshot(JobFixtures.HOME, "new"))
            .build();
    for (CopyStatus.State state : CopyStatus.State.values()) {
      Resources free =
          CopyStatus.toResources(
              List.of(
                  new CopyStatus("alpha", "an-old", CopyStatus.State.READY, 100),
                  new CopyStatus("alpha", "new", state, 0)));
      NodeState host = new NodeState(JobFixtures.BETA, 0, 1, 8, 8, 0, free, 0, 0, true, 0, 0);
      assertThat(Eligibility.of(spec).findObstacle(host).orElseThrow().reason())
          .isEqualTo(NodeReasons.NO_SNAPSHOTS);
      assertThat(
              Eligibility.of(spec)
                  .allows(host.withTotalResources(Resources.NONE.with(Resources.VERSION_0_3, 1))))
          .isEqualTo(state == CopyStatus.State.READY);
    }
    assertThat(
            Eligibility.of(spec).allows(new NodeProfile.Member(JobFixtures.HOME, Resources.NONE)))
        .isTrue();
  }
}
