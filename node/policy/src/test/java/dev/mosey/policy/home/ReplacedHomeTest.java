package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A new home reuses the name of a lost home, and a host still follows the lost home's job records.
 */
class ReplacedHomeTest {
  private static final BooksId LOST_BOOKS = new BooksId(HOME, "lost", 1, 7);

  private final HomeMachineFixture home = new HomeMachineFixture();
  private long jobNumber;
  private long seq;

  @BeforeEach
  void placeJobOnBeta() {
    jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
  }

  private void report(BooksId booksId, Report.Guest... guests) {
    Report report = new Report(BETA, ++seq, booksId, List.of(guests));
    home.run(new BooksCommand.HostReport(report));
  }

  private String exclusionReason() {
    return home.machine()
        .links()
        .circuitBreaker()
        .blockedHosts(home.now().bootMillis())
        .get(BETA.node());
  }

  @Test
  void ignoresReportForSameJobNumberOfLostHome() {
    report(LOST_BOOKS, guest(jobNumber, 1, exited(0)));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isFalse();
    report(LOST_BOOKS.forgotten(), guest(jobNumber, 1, exited(0)));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isFalse();
    report(home.machine().books().id(), guest(jobNumber, 1, exited(0)));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isTrue();
  }

  @Test
  void excludesHostUntilLostHomeIsForgotten() {
    report(LOST_BOOKS);
    assertThat(exclusionReason()).contains("mosctl forget " + HOME);
    report(LOST_BOOKS.forgotten());
    assertThat(exclusionReason()).isNull();
    assertThat(home.orders(BETA)).as("the orders announce the new job records").isNotEmpty();
  }
}
