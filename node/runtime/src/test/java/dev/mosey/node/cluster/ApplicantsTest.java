package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Hello;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ApplicantsTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private final Applicants applicants = new Applicants();

  @Test
  void laterApplicantTestsRouteToEarlierOneForLimitedTime() {
    applicants.onRequest(GAMMA, "g:1", null, 0);
    applicants.onRequest(BETA, "b:1", null, 1);
    assertThat(applicants.aheadOf(GAMMA, 1)).isEmpty();
    assertThat(applicants.aheadOf(BETA, 1)).containsOnlyKeys("gamma");
    applicants.onRequest(GAMMA, "g:1", null, 9_000);
    assertThat(applicants.aheadOf(BETA, 9_000)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false, false, true", "true, false, false", "false, true, false"})
  void leavingMemberIsNoApplicant(boolean inCluster, boolean isReply, boolean expected) {
    Hello hello =
        new Hello(
            null, 1, Set.of(), "", inCluster, Set.of(), "", "", 0, null, null, isReply, 0, true);
    assertThat(Applicants.isApplication(hello)).isEqualTo(expected);
  }

  @Test
  void reportsRefusalUntilNodeJoins() {
    applicants.onRefused(BETA, "b:1", JoinReasons.nameReserved(BETA), 0);
    applicants.expire(Map.of(), 60_000);
    assertThat(applicants.problems()).hasSize(1);
    applicants.expire(Map.of(BETA, "b:1"), 60_000);
    assertThat(applicants.problems()).isEmpty();
  }
}
