package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.id.HostId;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A machine becomes unreachable, and another machine or a clone takes its node name before the
 * lease expires.
 */
class NamesakeTest {
  private static final HostId LATER = new HostId(BETA.node(), BETA.session() + 7);
  private static final String FIRST = "first";
  private static final String SECOND = "second";

  private final HomeMachineFixture home = new HomeMachineFixture();
  private long number;

  @BeforeEach
  void theFirstMachineRunsAJob() {
    number = home.submit(HomeSamples.job().spec());
    home.place(number, BETA, 0);
    home.reportFrom(FIRST, BETA, guest(number, 1, running()));
  }

  private boolean waits() {
    return home.machine.books().job(number).waiting().contains(0);
  }

  @Test
  void whatTheFirstRunsIsGivenOutWhenItsLeaseIsOverAndNotBecauseTheSecondLacksIt() {
    long until = home.millis + HomeMachineFixture.LEASE + HomeMachineFixture.LEASE / 100;
    while (home.millis < until - 1) {
      home.millis = Math.min(until - 1, home.millis + 1_000);
      assertThat(home.reportFrom(SECOND, LATER)).isEmpty();
      assertThat(home.orders(LATER)).isEmpty();
      assertThat(home.events(new BooksCommand.Tick())).isEmpty();
    }
    home.millis = until;
    home.reportFrom(SECOND, LATER);
    assertThat(home.events(new BooksCommand.Tick()))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> assertThat(event.proof()).isEqualTo(Proof.LEASE_LAPSED));
  }

  @Test
  void theSecondAnswersForWhatItWasGivenItself() {
    home.reportFrom(SECOND, LATER);
    long own = home.submit(HomeSamples.job().spec());
    home.place(own, LATER, 0);
    home.reportFrom(SECOND, LATER, guest(own, 1, running()));

    home.reportFrom(SECOND, new HostId(BETA.node(), LATER.session() + 1));
    assertThat(home.machine.books().job(own).waiting().contains(0)).isTrue();
    assertThat(waits()).isFalse();
  }

  @Test
  void anEndThatTheSecondHasOnItsDiskIsTrue() {
    home.reportFrom(SECOND, LATER, guest(number, 1, ended(0)));
    assertThat(home.machine.books().job(number).isEnded()).isTrue();
  }

  @Test
  void theSameMachineProvesItAtOnce() {
    home.reportFrom(FIRST, LATER);
    assertThat(waits()).isTrue();
  }

  @Test
  void whoDoesNotSayWhichMachineItIsIsTheSame() {
    home.reportFrom(null, LATER);
    assertThat(waits()).isTrue();
  }

  @Test
  void aCopyThatWasStartedAsOftenIsNotReadInPlaceOfTheFirst() {
    assertThat(home.reportFrom(SECOND, BETA, guest(number, 1, ended(0)))).isEmpty();
    assertThat(home.orders(BETA)).isEmpty();
    home.millis += HomeMachineFixture.LEASE + HomeMachineFixture.LEASE / 100;
    home.reportFrom(SECOND, BETA);
    assertThat(home.events(new BooksCommand.Tick())).hasSize(1);
  }
}
