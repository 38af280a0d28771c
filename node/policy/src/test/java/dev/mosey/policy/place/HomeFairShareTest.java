package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlaceSamples.ALPHA;
import static dev.mosey.policy.place.PlaceSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.place.HomeFairShare.Claim;
import dev.mosey.policy.place.HomeFairShare.Division;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests how the host alpha divides its capacity among homes. Ann has the lowest usage, then Bob,
 * then Cy.
 */
class HomeFairShareTest {
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final ClusterUsage USE =
      new ClusterUsage(Map.of("bob", 100.0, "cy", 200.0), Map.of());

  private final BackfillReservation keeping = new BackfillReservation(1_000_000);
  private final HomeFairShare turns = new HomeFairShare(ALPHA, keeping);
  private final Claim ann = claim(BETA, "ann", 0);
  private final Claim bob = claim(ALPHA, "bob", 0);
  private long millis = 1_000;

  private static Claim claim(NodeName home, String user, long placed) {
    return new Claim(home, new NextJob(user, 50), 100, placed);
  }

  private Division divide(int free, Claim... claims) {
    return turns.divide(
        new FreeCapacity(free, Resources.of(free, 0), 0), List::of, List.of(claims), USE, millis);
  }

  private List<Integer> slots(int free, Claim... claims) {
    Division division = divide(free, claims);
    return Stream.of(claims).map(claim -> division.of(claim.home()).slots()).toList();
  }

  private void wish(NodeName home, String user, int cores, long waited) {
    keeping.wish(
        home, new RoomWish(new JobId(home, 1), Resources.of(cores, 0), 50, waited, user), millis);
  }

  @Test
  void priorityDecidesFirstThenUseAndNobodyIsGivenMoreThanWaits() {
    Claim urgent = new Claim(GAMMA, new NextJob("cy", 10), 3, 0);
    assertThat(slots(8, urgent, ann, bob)).containsExactly(3, 5, 0);
  }

  @Test
  void homesOfOneUserShareEvenlyAndTheLastSlotInTurns() {
    assertThat(slots(8, ann, claim(GAMMA, "ann", 0))).containsExactly(4, 4);
    assertThat(slots(1, claim(BETA, "ann", 1), claim(GAMMA, "ann", 0))).containsExactly(0, 1);
    millis++;
    assertThat(slots(1, claim(BETA, "ann", 1), claim(GAMMA, "ann", 1))).containsExactly(1, 0);
  }

  @Test
  void nothingIsHeldBackForAHomeThatLeftItsTurnUnused() {
    assertThat(divide(1, ann, bob).held()).isTrue();
    millis += HomeFairShare.PATIENCE_MILLIS;
    assertThat(slots(1, ann, bob)).containsExactly(1, 1);
    Claim served = claim(ALPHA, "bob", 1);
    divide(0, ann, served);
    assertThat(slots(1, ann, served)).as("the next slot is not held either").containsExactly(1, 1);
    divide(0, ann, served);
    millis += HomeFairShare.AGAIN_MILLIS;
    assertThat(slots(1, ann, served))
        .as("the home may have other jobs by now")
        .containsExactly(1, 0);
  }

  @Test
  void whoHasPassedHasATurnAgainInLargerRoom() {
    divide(1, ann, bob);
    millis += HomeFairShare.PATIENCE_MILLIS;
    divide(1, ann, bob);
    assertThat(slots(2, ann, bob)).containsExactly(2, 0);
  }

  @Test
  void roomIsKeptForTheUserWhoHasUsedLeastAndNotAgainstOneWhoHasUsedLess() {
    wish(GAMMA, "cy", 2, 9_000);
    wish(ALPHA, "bob", 2, 0);
    Division division = divide(2, ann, bob);
    assertThat(division.of(BETA).slots()).isEqualTo(2);
    assertThat(division.of(ALPHA).kept().job().home()).isEqualTo(ALPHA);
    assertThat(division.of(ALPHA).kept().slots()).isZero();
  }

  @Test
  void roomThatHasStoodIdleForAJobIsKeptUntilItHasBegun() {
    wish(ALPHA, "bob", 3, 0);
    divide(1, bob);
    wish(BETA, "ann", 2, 0);
    assertThat(divide(2, ann, bob).of(BETA).free().cores()).isZero();
    assertThat(divide(3, ann, bob).of(ALPHA).kept().job().home()).isEqualTo(ALPHA);
    assertThat(divide(0, ann, bob).of(ALPHA).kept().job().home()).isEqualTo(BETA);
  }

  @Test
  void invitesWhoseTurnItIsThenIdleHomesAndTakesBackFromTheOthers() {
    NodeName gone = NodeName.of("gone");
    List<NodeName> others = List.of(NodeName.of("delta"), GAMMA, BETA);
    Map<NodeName, Integer> told = new HashMap<>();
    OfferRecipients.choose(
            ALPHA, divide(8, ann), others, Set.of(GAMMA, gone), 2, new SplittableRandom(1))
        .forEach((home, share) -> told.put(home, share.slots()));
    assertThat(told).isEqualTo(Map.of(ALPHA, 8, BETA, 8, GAMMA, 8, gone, 0));
  }
}
