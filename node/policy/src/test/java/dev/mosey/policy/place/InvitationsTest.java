package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlaceSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.place.HeldOffers.Credit;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Invitation;
import org.junit.jupiter.api.Test;

/** Tests how a home tracks the capacity offers that it has received. */
class InvitationsTest {
  private final HeldOffers credits = new HeldOffers(10_000, 2_000);

  private static Invitation invitation(long session, long seq, long placed, int slots) {
    return new Invitation(
        new HostId(BETA, session), seq, placed, Resources.of(slots, 100 * slots), slots, 0);
  }

  @Test
  void startsUnderWayAreNeitherCountedTwiceNorForgotten() {
    credits.accept(invitation(1, 1, 40, 8), 0);
    credits.used(BETA, Resources.of(1, 100), 3, 0);
    assertThat(credits.now(0).get(BETA))
        .isEqualTo(new Credit(new HostId(BETA, 1), 5, Resources.of(5, 500), 0));
    // The host has accepted two of the three tasks when it sends the next offer, so six slots are
    // free.
    credits.accept(invitation(1, 2, 42, 6), 100);
    assertThat(credits.now(100).get(BETA).slots()).isEqualTo(5);
    credits.accept(invitation(1, 3, 43, 5), 200);
    assertThat(credits.now(200).get(BETA).slots()).isEqualTo(5);
  }

  @Test
  void whatTheHomeDeclinedToPlaceCountsNoMoreAfterAWhile() {
    credits.accept(invitation(1, 1, 0, 8), 0);
    credits.used(BETA, Resources.NONE, 3, 0);
    assertThat(credits.now(2_000).get(BETA).slots()).isEqualTo(5);
    assertThat(credits.now(2_001).get(BETA).slots()).isEqualTo(8);
  }

  @Test
  void anInvitationStandsUntilReplacedOrTooOld() {
    assertThat(credits.accept(invitation(1, 5, 0, 8), 0)).isTrue();
    assertThat(credits.accept(invitation(1, 4, 0, 1), 1)).as("out of order").isFalse();
    assertThat(credits.now(10_000)).containsKey(BETA);
    assertThat(credits.now(10_001)).isEmpty();
  }

  @Test
  void whoFellSilentHasToInviteAgain() {
    credits.accept(invitation(1, 5, 0, 8), 0);
    credits.fellSilent(BETA);
    assertThat(credits.now(1)).isEmpty();
    assertThat(credits.accept(invitation(1, 4, 0, 8), 2))
        .as("sent before the host became unreachable")
        .isFalse();
    credits.now(20_000);
    assertThat(credits.isSilent(BETA)).as("even after the offer has expired").isTrue();
    credits.accept(invitation(1, 6, 0, 8), 20_000);
    assertThat(credits.isSilent(BETA)).isFalse();
    assertThat(credits.now(20_000).get(BETA).slots()).isEqualTo(8);
  }

  @Test
  void whoFellSilentBeforeItInvitedIsKnownToo() {
    credits.fellSilent(BETA);
    assertThat(credits.now(0)).isEmpty();
    assertThat(credits.isSilent(BETA)).isTrue();
    assertThat(credits.accept(invitation(1, 1, 0, 8), 1)).isTrue();
    assertThat(credits.isSilent(BETA)).isFalse();
  }

  @Test
  void aNewSessionOfTheHostBeginsAnew() {
    credits.accept(invitation(1, 900, 500, 8), 0);
    credits.used(BETA, Resources.NONE, 8, 0);
    assertThat(credits.accept(invitation(2, 1, 0, 8), 1)).isTrue();
    assertThat(credits.now(1).get(BETA).slots()).isEqualTo(8);
    assertThat(credits.accept(invitation(1, 901, 508, 0), 2))
        .as("from the previous session")
        .isFalse();
    credits.retain(name -> !name.equals(BETA));
    assertThat(credits.now(2)).isEmpty();
  }

  @Test
  void whatIsUnderWayUsesSlotsFirstAndThenWhatMayWait() {
    Invitation both = new Invitation(new HostId(BETA, 1), 1, 0, Resources.of(2, 1_000), 2, 3);
    credits.accept(both, 0);
    credits.used(BETA, Resources.NONE, 4, 0);
    Credit left = credits.now(0).get(BETA);
    assertThat(left.slots()).isZero();
    assertThat(left.ahead()).isEqualTo(1);
    credits.used(BETA, Resources.NONE, 4, 0);
    assertThat(credits.now(0).get(BETA).ahead()).isZero();
  }
}
