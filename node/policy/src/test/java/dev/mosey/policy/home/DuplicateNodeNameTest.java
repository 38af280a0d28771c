package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.id.HostId;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A machine becomes unreachable, and another machine or a clone takes its node name before the
 * lease expires.
 */
class DuplicateNodeNameTest {
  private static final HostId LATER_SESSION = new HostId(BETA.node(), BETA.session() + 7);
  private static final String FIRST_MACHINE = "first";
  private static final String SECOND_MACHINE = "second";

  private final HomeMachineFixture home = new HomeMachineFixture();
  private long jobNumber;

  @BeforeEach
  void startJobOnFirstMachine() {
    jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.reportFrom(FIRST_MACHINE, BETA, guest(jobNumber, 1, running()));
  }

  private boolean isPending() {
    return home.machine().books().job(jobNumber).waiting().contains(0);
  }

  @Test
  void waitsForLeaseExpiryWhenOtherMachineTakesName() {
    long expiryMillis =
        home.nowMillis() + HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100;
    while (home.nowMillis() < expiryMillis - 1) {
      home.advanceTo(Math.min(expiryMillis - 1, home.nowMillis() + 1_000));
      assertThat(home.reportFrom(SECOND_MACHINE, LATER_SESSION)).isEmpty();
      assertThat(home.orders(LATER_SESSION)).isEmpty();
      assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    }
    home.advanceTo(expiryMillis);
    home.reportFrom(SECOND_MACHINE, LATER_SESSION);
    assertThat(home.runForEvents(new BooksCommand.Tick()))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> assertThat(event.proof()).isEqualTo(Proof.LEASE_LAPSED));
  }

  @Test
  void restartOfSecondMachineRequeuesOnlyTasksPlacedThere() {
    home.reportFrom(SECOND_MACHINE, LATER_SESSION);
    long secondMachineJob = home.submit(JobFixtures.job().spec());
    home.place(secondMachineJob, LATER_SESSION, 0);
    home.reportFrom(SECOND_MACHINE, LATER_SESSION, guest(secondMachineJob, 1, running()));

    home.reportFrom(SECOND_MACHINE, new HostId(BETA.node(), LATER_SESSION.session() + 1));
    assertThat(home.machine().books().job(secondMachineJob).waiting().contains(0)).isTrue();
    assertThat(isPending()).isFalse();
  }

  @Test
  void acceptsSpooledExitFromSecondMachine() {
    home.reportFrom(SECOND_MACHINE, LATER_SESSION, guest(jobNumber, 1, exited(0)));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isTrue();
  }

  @Test
  void restartOfSameMachineRequeuesImmediately() {
    home.reportFrom(FIRST_MACHINE, LATER_SESSION);
    assertThat(isPending()).isTrue();
  }

  @Test
  void treatsMissingMachineIdAsSameMachine() {
    home.reportFrom(null, LATER_SESSION);
    assertThat(isPending()).isTrue();
  }

  @Test
  void ignoresCloneWithSameSessionNumber() {
    assertThat(home.reportFrom(SECOND_MACHINE, BETA, guest(jobNumber, 1, exited(0)))).isEmpty();
    assertThat(home.orders(BETA)).isEmpty();
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100);
    home.reportFrom(SECOND_MACHINE, BETA);
    assertThat(home.runForEvents(new BooksCommand.Tick())).hasSize(1);
  }
}
