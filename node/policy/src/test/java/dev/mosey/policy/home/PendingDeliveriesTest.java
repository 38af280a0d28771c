package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The home records a task's exit only after the task's output files have been delivered. */
class PendingDeliveriesTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private long producerJob;
  private long dependentJob;

  @BeforeEach
  void finishJobWithOutputFile() {
    producerJob = home.submit(JobFixtures.job().stdoutFile("/home/ann/out").spec());
    After dependency = new After(After.Kind.OK, new JobId(HOME, producerJob));
    dependentJob = home.submit(JobFixtures.job().after(dependency).spec());
    home.place(producerJob, BETA, 0);
    home.report(BETA, HomeMachineFixture.guest(producerJob, 1, exited(0)));
  }

  private Job job(long jobNumber) {
    return home.machine().books().job(jobNumber);
  }

  private void completeDelivery(String failure) {
    home.run(new BooksCommand.Delivered(HomeMachineFixture.id(producerJob), 1, failure, false));
  }

  @Test
  void dependentJobBecomesReadyAfterDelivery() {
    assertThat(home.effects()).hasAtLeastOneElementOfType(HomeEffect.Deliver.class);
    assertThat(job(producerJob).isEnded()).isFalse();
    assertThat(job(dependentJob).ready().contains(0)).isFalse();
    home.effects().clear();
    home.report(BETA, HomeMachineFixture.guest(producerJob, 1, exited(0)));
    assertThat(home.effects()).doesNotHaveAnyElementsOfTypes(HomeEffect.Deliver.class);
    completeDelivery(null);
    assertThat(job(producerJob).exitOf(0).outcome()).isEqualTo(Outcome.DONE);
    assertThat(job(dependentJob).ready().contains(0)).isTrue();
  }

  @Test
  void cancelDuringDeliveryCancelsTask() {
    home.run(new BooksCommand.Cancel(producerJob, null, "ann", false));

    completeDelivery(null);

    assertThat(job(producerJob).exitOf(0).outcome()).isEqualTo(Outcome.CANCELLED);
    assertThat(job(dependentJob).ready().contains(0)).isFalse();
  }

  @Test
  void restartDuringDeliveryRequeuesTask() {
    home.run(new BooksCommand.Retry(producerJob, null, false, true));

    completeDelivery(null);

    assertThat(job(producerJob).isEnded()).isFalse();
    assertThat(job(producerJob).waiting().contains(0)).isTrue();
    assertThat(job(dependentJob).ready().contains(0)).isFalse();
  }

  @Test
  void failedDeliveryFailsTask() {
    completeDelivery("there is no such directory");
    assertThat(job(producerJob).exitOf(0).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(job(producerJob).exitOf(0).exit().shellStatus()).isEqualTo(125);
    assertThat(job(dependentJob).exitOf(0).exit().why()).endsWith("(there is no such directory)");
  }

  @Test
  void leaseExpiryDuringDeliveryDoesNotRequeue() {
    home.advance(3 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(home.task(producerJob, 0).isPlaced()).isTrue();
    completeDelivery(null);
    assertThat(job(producerJob).exitOf(0).outcome()).isEqualTo(Outcome.DONE);
  }

  @Test
  void repeatsDeliveryAfterHomeRestart() {
    home.restart();
    completeDelivery(null);
    assertThat(job(producerJob).isEnded()).isFalse();
    home.report(BETA, HomeMachineFixture.guest(producerJob, 1, exited(0)));
    assertThat(home.effects()).hasAtLeastOneElementOfType(HomeEffect.Deliver.class);
    completeDelivery(null);
    assertThat(job(producerJob).exitOf(0).outcome()).isEqualTo(Outcome.DONE);
  }

  @Test
  void taskIsCompletingUntilDelivery() {
    assertThat(home.machine().view().completingCount(job(producerJob), home.now())).isOne();
    completeDelivery(null);
    home.place(dependentJob, BETA, 0);
    home.report(BETA, HomeMachineFixture.guest(dependentJob, 1, HomeMachineFixture.running()));
    assertThat(home.machine().view().completingCount(job(producerJob), home.now())).isZero();
    assertThat(home.machine().view().completingCount(job(dependentJob), home.now())).isZero();
  }
}
