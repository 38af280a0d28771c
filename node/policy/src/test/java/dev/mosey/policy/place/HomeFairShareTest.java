package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.place.HomeFairShare.Allocation;
import dev.mosey.policy.place.HomeFairShare.Claim;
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
  private static final ClusterUsage USAGE =
      new ClusterUsage(Map.of("bob", 100.0, "cy", 200.0), Map.of());

  private final BackfillReservation reservation = new BackfillReservation(1_000_000);
  private final HomeFairShare fairShare = new HomeFairShare(ALPHA, reservation);
  private final Claim ann = claim(BETA, "ann", 0);
  private final Claim bob = claim(ALPHA, "bob", 0);
  private long nowMillis = 1_000;

  private static Claim claim(NodeName home, String user, long placedCount) {
    return new Claim(home, new NextJob(user, 50), 100, placedCount);
  }

  private Allocation allocate(int freeSlots, Claim... claims) {
    return fairShare.allocate(
        new FreeCapacity(freeSlots, Resources.of(freeSlots, 0), 0),
        List::of,
        List.of(claims),
        USAGE,
        nowMillis);
  }

  private List<Integer> slots(int freeSlots, Claim... claims) {
    Allocation allocation = allocate(freeSlots, claims);
    return Stream.of(claims).map(claim -> allocation.shareOf(claim.home()).slots()).toList();
  }

  private void requestReservation(NodeName home, String user, int cores, long waitedMillis) {
    reservation.setRequest(
        home,
        new RoomWish(new JobId(home, 1), Resources.of(cores, 0), 50, waitedMillis, user),
        nowMillis);
  }

  @Test
  void allocatesByPriorityThenUsageUpToPendingCount() {
    Claim urgentClaim = new Claim(GAMMA, new NextJob("cy", 10), 3, 0);
    assertThat(slots(8, urgentClaim, ann, bob)).containsExactly(3, 5, 0);
  }

  @Test
  void homesOfSameUserShareEvenlyAndAlternateLastSlot() {
    assertThat(slots(8, ann, claim(GAMMA, "ann", 0))).containsExactly(4, 4);
    assertThat(slots(1, claim(BETA, "ann", 1), claim(GAMMA, "ann", 0))).containsExactly(0, 1);
    nowMillis++;
    assertThat(slots(1, claim(BETA, "ann", 1), claim(GAMMA, "ann", 1))).containsExactly(1, 0);
  }

  @Test
  void stopsHoldingSlotsForHomeThatIgnoredOffer() {
    assertThat(allocate(1, ann, bob).holdsCapacity()).isTrue();
    nowMillis += HomeFairShare.HOLD_TIMEOUT_MILLIS;
    assertThat(slots(1, ann, bob)).containsExactly(1, 1);
    Claim bobAfterPlacement = claim(ALPHA, "bob", 1);
    allocate(0, ann, bobAfterPlacement);
    assertThat(slots(1, ann, bobAfterPlacement))
        .as("the next slot is not held either")
        .containsExactly(1, 1);
    allocate(0, ann, bobAfterPlacement);
    nowMillis += HomeFairShare.RETRY_MILLIS;
    assertThat(slots(1, ann, bobAfterPlacement))
        .as("the home may have other jobs by now")
        .containsExactly(1, 0);
  }

  @Test
  void skippedHomeRegainsPrecedenceWhenCapacityGrows() {
    allocate(1, ann, bob);
    nowMillis += HomeFairShare.HOLD_TIMEOUT_MILLIS;
    allocate(1, ann, bob);
    assertThat(slots(2, ann, bob)).containsExactly(2, 0);
  }

  @Test
  void reservationFollowsFairShareOrder() {
    requestReservation(GAMMA, "cy", 2, 9_000);
    requestReservation(ALPHA, "bob", 2, 0);
    Allocation allocation = allocate(2, ann, bob);
    assertThat(allocation.shareOf(BETA).slots()).isEqualTo(2);
    assertThat(allocation.shareOf(ALPHA).reservation().job().home()).isEqualTo(ALPHA);
    assertThat(allocation.shareOf(ALPHA).reservation().slots()).isZero();
  }

  @Test
  void keepsPartlyAccumulatedReservationUntilJobStarts() {
    requestReservation(ALPHA, "bob", 3, 0);
    allocate(1, bob);
    requestReservation(BETA, "ann", 2, 0);
    assertThat(allocate(2, ann, bob).shareOf(BETA).free().cores()).isZero();
    assertThat(allocate(3, ann, bob).shareOf(ALPHA).reservation().job().home()).isEqualTo(ALPHA);
    assertThat(allocate(0, ann, bob).shareOf(ALPHA).reservation().job().home()).isEqualTo(BETA);
  }

  @Test
  void offersToClaimantsThenIdleHomesAndRevokesOthers() {
    NodeName departedHome = NodeName.of("gone");
    List<NodeName> otherHomes = List.of(NodeName.of("delta"), GAMMA, BETA);
    Map<NodeName, Integer> offeredSlots = new HashMap<>();
    OfferRecipients.choose(
            ALPHA,
            allocate(8, ann),
            otherHomes,
            Set.of(GAMMA, departedHome),
            2,
            new SplittableRandom(1))
        .forEach((home, share) -> offeredSlots.put(home, share.slots()));
    assertThat(offeredSlots).isEqualTo(Map.of(ALPHA, 8, BETA, 8, GAMMA, 8, departedHome, 0));
  }
}
