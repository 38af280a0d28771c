package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.place.HeldOffers.Credit;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Invitation;
import org.junit.jupiter.api.Test;

/** Tests how a home tracks the capacity offers that it has received. */
class HeldOffersTest {
  private final HeldOffers offers = new HeldOffers(10_000, 2_000);

  private static Invitation invitation(long session, long seq, long placedCount, int slots) {
    return new Invitation(
        new HostId(BETA, session), seq, placedCount, Resources.of(slots, 100 * slots), slots, 0);
  }

  @Test
  void countsInFlightStartsExactlyOnce() {
    offers.accept(invitation(1, 1, 40, 8), 0);
    offers.recordPlacement(BETA, Resources.of(1, 100), 3, 0);
    assertThat(offers.credits(0).get(BETA))
        .isEqualTo(new Credit(new HostId(BETA, 1), 5, Resources.of(5, 500), 0));
    // The host has accepted two of the three tasks when it sends the next offer, so six slots are
    // free.
    offers.accept(invitation(1, 2, 42, 6), 100);
    assertThat(offers.credits(100).get(BETA).slots()).isEqualTo(5);
    offers.accept(invitation(1, 3, 43, 5), 200);
    assertThat(offers.credits(200).get(BETA).slots()).isEqualTo(5);
  }

  @Test
  void unconfirmedPlacementsExpire() {
    offers.accept(invitation(1, 1, 0, 8), 0);
    offers.recordPlacement(BETA, Resources.NONE, 3, 0);
    assertThat(offers.credits(2_000).get(BETA).slots()).isEqualTo(5);
    assertThat(offers.credits(2_001).get(BETA).slots()).isEqualTo(8);
  }

  @Test
  void offerIsValidUntilReplacedOrExpired() {
    assertThat(offers.accept(invitation(1, 5, 0, 8), 0)).isTrue();
    assertThat(offers.accept(invitation(1, 4, 0, 1), 1)).as("out of order").isFalse();
    assertThat(offers.credits(10_000)).containsKey(BETA);
    assertThat(offers.credits(10_001)).isEmpty();
  }

  @Test
  void unreachableHostMustSendNewOffer() {
    offers.accept(invitation(1, 5, 0, 8), 0);
    offers.markUnresponsive(BETA);
    assertThat(offers.credits(1)).isEmpty();
    assertThat(offers.accept(invitation(1, 4, 0, 8), 2))
        .as("sent before the host became unreachable")
        .isFalse();
    offers.credits(20_000);
    assertThat(offers.isUnresponsive(BETA)).as("even after the offer has expired").isTrue();
    offers.accept(invitation(1, 6, 0, 8), 20_000);
    assertThat(offers.isUnresponsive(BETA)).isFalse();
    assertThat(offers.credits(20_000).get(BETA).slots()).isEqualTo(8);
  }

  @Test
  void tracksUnreachableHostWithoutPriorOffer() {
    offers.markUnresponsive(BETA);
    assertThat(offers.credits(0)).isEmpty();
    assertThat(offers.isUnresponsive(BETA)).isTrue();
    assertThat(offers.accept(invitation(1, 1, 0, 8), 1)).isTrue();
    assertThat(offers.isUnresponsive(BETA)).isFalse();
  }

  @Test
  void newHostSessionResetsCounters() {
    offers.accept(invitation(1, 900, 500, 8), 0);
    offers.recordPlacement(BETA, Resources.NONE, 8, 0);
    assertThat(offers.accept(invitation(2, 1, 0, 8), 1)).isTrue();
    assertThat(offers.credits(1).get(BETA).slots()).isEqualTo(8);
    assertThat(offers.accept(invitation(1, 901, 508, 0), 2))
        .as("from the previous session")
        .isFalse();
    offers.retain(name -> !name.equals(BETA));
    assertThat(offers.credits(2)).isEmpty();
  }

  @Test
  void inFlightStartsUseSlotsBeforePrefetchCredit() {
    Invitation offerWithPrefetch =
        new Invitation(new HostId(BETA, 1), 1, 0, Resources.of(2, 1_000), 2, 3);
    offers.accept(offerWithPrefetch, 0);
    offers.recordPlacement(BETA, Resources.NONE, 4, 0);
    Credit remaining = offers.credits(0).get(BETA);
    assertThat(remaining.slots()).isZero();
    assertThat(remaining.prefetchSlots()).isEqualTo(1);
    offers.recordPlacement(BETA, Resources.NONE, 4, 0);
    assertThat(offers.credits(0).get(BETA).prefetchSlots()).isZero();
  }
}
