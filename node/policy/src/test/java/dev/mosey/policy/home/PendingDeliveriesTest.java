package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The home records a task's exit only after the task's output files have been delivered. */
class PendingDeliveriesTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private long first;
  private long second;

  @BeforeEach
  void aJobWhoseOutputGoesToAFileHasEnded() {
    first = home.submit(HomeSamples.job().stdoutFile("/home/ann/out").spec());
    After after = new After(After.Kind.OK, new JobId(HOME, first));
    second = home.submit(HomeSamples.job().after(after).spec());
    home.place(first, BETA, 0);
    home.report(BETA, HomeMachineFixture.guest(first, 1, ended(0)));
  }

  private Job job(long number) {
    return home.machine.books().job(number);
  }

  private void delivered(String failure) {
    home.run(new BooksCommand.Delivered(HomeMachineFixture.id(first), 1, failure, false));
  }

  @Test
  void whoHangsOnItBeginsWhenItsFilesAreThere() {
    assertThat(home.effects).hasAtLeastOneElementOfType(HomeEffect.Deliver.class);
    assertThat(job(first).isEnded()).isFalse();
    assertThat(job(second).ready().contains(0)).isFalse();
    home.effects.clear();
    home.report(BETA, HomeMachineFixture.guest(first, 1, ended(0)));
    assertThat(home.effects).doesNotHaveAnyElementsOfTypes(HomeEffect.Deliver.class);
    delivered(null);
    assertThat(job(first).ending(0).outcome()).isEqualTo(Outcome.DONE);
    assertThat(job(second).ready().contains(0)).isTrue();
  }

  @Test
  void aTaskThatIsCancelledDuringTheDeliveryEndsAsCancelled() {
    home.run(new BooksCommand.Cancel(first, null, "ann", false));

    delivered(null);

    assertThat(job(first).ending(0).outcome()).isEqualTo(Outcome.CANCELLED);
    assertThat(job(second).ready().contains(0)).isFalse();
  }

  @Test
  void aTaskThatIsToldToRestartDuringTheDeliveryRunsAgain() {
    home.run(new BooksCommand.Retry(first, null, false, true));

    delivered(null);

    assertThat(job(first).isEnded()).isFalse();
    assertThat(job(first).waiting().contains(0)).isTrue();
    assertThat(job(second).ready().contains(0)).isFalse();
  }

  @Test
  void whatCanNotBeDeliveredIsNoGoodEnd() {
    delivered("there is no such directory");
    assertThat(job(first).ending(0).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(job(first).ending(0).exit().shellStatus()).isEqualTo(125);
    assertThat(job(second).ending(0).exit().why()).endsWith("(there is no such directory)");
  }

  @Test
  void itIsNotLostAnyMoreWhateverBecomesOfItsHost() {
    home.millis += 3 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
    assertThat(home.element(first, 0).isPlaced()).isTrue();
    delivered(null);
    assertThat(job(first).ending(0).outcome()).isEqualTo(Outcome.DONE);
  }

  @Test
  void afterARestartItIsToldAndDeliveredAgain() {
    home.restart();
    delivered(null);
    assertThat(job(first).isEnded()).isFalse();
    home.report(BETA, HomeMachineFixture.guest(first, 1, ended(0)));
    assertThat(home.effects).hasAtLeastOneElementOfType(HomeEffect.Deliver.class);
    delivered(null);
    assertThat(job(first).ending(0).outcome()).isEqualTo(Outcome.DONE);
  }
}
