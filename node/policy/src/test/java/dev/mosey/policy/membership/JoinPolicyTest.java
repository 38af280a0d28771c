package dev.mosey.policy.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.membership.JoinPolicy.Absence;
import dev.mosey.policy.membership.JoinPolicy.Decision;
import dev.mosey.policy.membership.JoinPolicy.LocalState;
import dev.mosey.policy.membership.JoinPolicy.PeerState;
import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class JoinPolicyTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final PeerState GRANTS_VOTE = new PeerState(false, true, true);
  private static final PeerState WITHHOLDS_VOTE = new PeerState(false, false, true);
  private static final PeerState IN_CLUSTER = new PeerState(true, false, true);

  @Test
  void firstNodeWithoutSeedsBootstrapsCluster() {
    assertThat(
            JoinPolicy.decide(
                new LocalState(
                    BETA, true, Set.of(), 0, false, true, true, Absence.SOME_LISTENING, false),
                Map.of()))
        .isEqualTo(new Decision.Bootstrap());
  }

  @Test
  void newNodeWithSeedsWaitsForExistingCluster() {
    LocalState beta =
        new LocalState(BETA, true, Set.of(), 1, false, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(beta, Map.of())).isEqualTo(new Decision.Wait());
    assertThat(JoinPolicy.decide(beta, Map.of(GAMMA, GRANTS_VOTE))).isEqualTo(new Decision.Wait());
    assertThat(JoinPolicy.decide(beta, Map.of(ALPHA, IN_CLUSTER)))
        .isEqualTo(new Decision.Join(ALPHA));
  }

  @Test
  void lowestNodeBootstrapsClusterWhenSeedsAreShared() {
    LocalState alpha =
        new LocalState(ALPHA, true, Set.of(), 2, true, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(alpha, Map.of())).isEqualTo(new Decision.Wait());
    assertThat(JoinPolicy.decide(alpha, Map.of(BETA, GRANTS_VOTE)))
        .isEqualTo(new Decision.Bootstrap());
    assertThat(JoinPolicy.decide(alpha, Map.of(BETA, new PeerState(false, true, false))))
        .isEqualTo(new Decision.Wait());
    LocalState beta =
        new LocalState(BETA, true, Set.of(), 2, true, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(beta, Map.of(ALPHA, GRANTS_VOTE, GAMMA, GRANTS_VOTE)))
        .isEqualTo(new Decision.Wait());
  }

  @Test
  void onlyMajoritySkipsWaitForListeningMembers() {
    LocalState beta =
        new LocalState(
            BETA, false, Set.of(ALPHA, GAMMA), 0, false, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(beta, Map.of())).isEqualTo(new Decision.Wait());
    assertThat(JoinPolicy.decide(beta, Map.of(GAMMA, GRANTS_VOTE)))
        .isEqualTo(new Decision.Bootstrap());
    assertThat(JoinPolicy.decide(beta, Map.of(GAMMA, WITHHOLDS_VOTE)))
        .isEqualTo(new Decision.Wait());
    assertThat(JoinPolicy.decide(beta, Map.of(NodeName.of("delta"), GRANTS_VOTE)))
        .isEqualTo(new Decision.Wait());
  }

  @Test
  void soleRemainingMemberBootstrapsClusterDespiteSeeds() {
    LocalState beta =
        new LocalState(BETA, false, Set.of(), 1, false, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(beta, Map.of())).isEqualTo(new Decision.Bootstrap());
    assertThat(JoinPolicy.decide(beta, Map.of(ALPHA, IN_CLUSTER)))
        .isEqualTo(new Decision.Join(ALPHA));
    LocalState justStartedState =
        new LocalState(BETA, false, Set.of(), 1, false, true, true, Absence.UNKNOWN, false);
    assertThat(JoinPolicy.decide(justStartedState, Map.of()))
        .as("the other nodes may have returned")
        .isEqualTo(new Decision.Wait());
  }

  @Test
  void onlyLowestRespondingNodeBootstrapsCluster() {
    LocalState beta =
        new LocalState(
            BETA, false, Set.of(ALPHA, GAMMA), 0, false, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(beta, Map.of(ALPHA, GRANTS_VOTE, GAMMA, GRANTS_VOTE)))
        .isEqualTo(new Decision.Wait());
  }

  @Test
  void nodeThatVotedForPeerDoesNotBootstrapCluster() {
    LocalState beta =
        new LocalState(
            BETA,
            false,
            Set.of(ALPHA, GAMMA),
            0,
            false,
            false,
            true,
            Absence.SOME_LISTENING,
            false);
    assertThat(JoinPolicy.decide(beta, Map.of(GAMMA, GRANTS_VOTE))).isEqualTo(new Decision.Wait());
  }

  @Test
  void prefersJoiningExistingCluster() {
    LocalState alpha =
        new LocalState(
            ALPHA, false, Set.of(BETA, GAMMA), 0, false, true, true, Absence.SOME_LISTENING, false);
    assertThat(JoinPolicy.decide(alpha, Map.of(BETA, GRANTS_VOTE, GAMMA, IN_CLUSTER)))
        .isEqualTo(new Decision.Join(GAMMA));
  }

  @Test
  void votesForOneCandidateAtATime() {
    FounderVote gamma = new FounderVote(1_000);
    assertThat(gamma.cast(GAMMA, Set.of(BETA), 0)).isEqualTo(BETA);
    assertThat(gamma.cast(GAMMA, Set.of(ALPHA, BETA), 500)).isNull();
    assertThat(gamma.isFree(999)).isFalse();
    assertThat(gamma.cast(GAMMA, Set.of(ALPHA, BETA), 1_000)).isEqualTo(ALPHA);
    assertThat(gamma.cast(GAMMA, Set.of(ALPHA, BETA), 1_900)).isEqualTo(ALPHA);
    assertThat(gamma.cast(GAMMA, Set.of(BETA), 2_800)).isNull();
  }

  @Test
  void selfVoteIsNotBinding() {
    FounderVote beta = new FounderVote(1_000);
    assertThat(beta.cast(BETA, Set.of(GAMMA), 0)).isEqualTo(BETA);
    assertThat(beta.cast(BETA, Set.of(ALPHA, GAMMA), 1)).isEqualTo(ALPHA);
  }

  @ParameterizedTest
  @CsvSource({
    "'', false, true, ALL_OFF, false, true",
    "'', false, true, UNKNOWN, false, false",
    "'', false, true, SOME_LISTENING, true, false",
    "'', false, false, ALL_OFF, true, false",
    "'', true, true, ALL_OFF, true, false",
    "gamma, false, false, ALL_OFF, false, true",
    "gamma, true, true, ALL_OFF, false, true",
    "gamma, false, true, SOME_LISTENING, false, false",
    "gamma, false, true, SOME_LISTENING, true, true",
    "alpha, false, true, ALL_OFF, false, false",
    "alpha, false, true, ALL_OFF, true, true"
  })
  void minorityFoundsClusterOnceOthersAreOff(
      String peer,
      boolean firstStart,
      boolean mayRunAlone,
      Absence absence,
      boolean isOverdue,
      boolean founds) {
    Set<NodeName> known =
        firstStart ? Set.of() : Set.of(ALPHA, GAMMA, NodeName.of("pc1"), NodeName.of("pc2"));
    LocalState beta =
        new LocalState(BETA, firstStart, known, 4, true, true, mayRunAlone, absence, isOverdue);
    assertThat(
            JoinPolicy.decide(
                beta, peer.isEmpty() ? Map.of() : Map.of(NodeName.of(peer), GRANTS_VOTE)))
        .isEqualTo(founds ? new Decision.Bootstrap() : new Decision.Wait());
  }
}
