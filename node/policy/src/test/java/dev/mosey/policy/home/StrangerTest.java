package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A new home reuses the name of a lost home, and a host still follows the lost home's job records.
 */
class StrangerTest {
  private static final BooksId LOST = new BooksId(HOME, "lost", 1, 7);

  private final HomeMachineFixture home = new HomeMachineFixture();
  private long number;
  private long seq;

  @BeforeEach
  void aJobIsPlacedThere() {
    number = home.submit(HomeSamples.job().spec());
    home.place(number, BETA, 0);
  }

  private void reports(BooksId obeyed, Report.Guest... guests) {
    Report report = new Report(BETA, ++seq, obeyed, List.of(guests));
    home.run(new BooksCommand.HostReport(report));
  }

  private String closed() {
    return home.machine.links().trust().closed(home.now().bootMillis()).get(BETA.node());
  }

  @Test
  void itsWordOfAJobOfTheSameNumberIsNotOfThisOne() {
    reports(LOST, guest(number, 1, ended(0)));
    assertThat(home.machine.books().job(number).isEnded()).isFalse();
    reports(LOST.forgotten(), guest(number, 1, ended(0)));
    assertThat(home.machine.books().job(number).isEnded()).isFalse();
    reports(home.machine.books().id(), guest(number, 1, ended(0)));
    assertThat(home.machine.books().job(number).isEnded()).isTrue();
  }

  @Test
  void itGetsNothingUntilItIsToldToForgetThatOne() {
    reports(LOST);
    assertThat(closed()).contains("mosctl forget " + HOME);
    reports(LOST.forgotten());
    assertThat(closed()).isNull();
    assertThat(home.orders(BETA)).as("the orders announce the new job records").isNotEmpty();
  }
}
