package dev.mosey.policy.home;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * If the home can no longer read an input of a job, the pending tasks fail with a reason that names
 * the input.
 */
class LostInputsPolicyTest {
  private static final Blob[] INPUTS =
      IntStream.range(0, 6)
          .mapToObj(inputIndex -> new Blob("%064x".formatted(inputIndex + 1), 10))
          .toArray(Blob[]::new);

  private static final GuestState REFUSED =
      new GuestState.Refused(RefusalCode.NO_IMAGE, "other bytes came");

  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long jobNumber = home.submit(JobFixtures.job().array("1-3").inputs(INPUTS).spec());

  private Report.Guest guest(int taskIndex, GuestState state) {
    int incarnation = home.task(jobNumber, taskIndex - 1).incarnation();
    return Report.Guest.of(
        new ProcessId(JobFixtures.HOME, jobNumber, taskIndex), incarnation, state);
  }

  private void placeAndRefuse(HostId host, int taskIndex) {
    home.place(jobNumber, host, taskIndex - 1);
    home.report(host, guest(taskIndex, REFUSED));
  }

  private void loseInput(int inputIndex) {
    home.run(new BooksCommand.InputLost(jobNumber, INPUTS[inputIndex]));
  }

  private RecordedExit recordedExit(int taskIndex) {
    return home.machine().books().job(jobNumber).exitOf(taskIndex - 1);
  }

  @Test
  void verifiesInputsOnceForMultipleRefusals() {
    home.place(jobNumber, BETA, 0, 1);
    home.report(BETA, guest(1, REFUSED), guest(2, REFUSED));
    List<Blob> hostInputs = List.of(INPUTS).subList(1, 6);
    assertThat(home.effects().stream().filter(HomeEffect.CheckInputs.class::isInstance))
        .containsExactly(new HomeEffect.CheckInputs(jobNumber, hostInputs));
    assertThat(recordedExit(1)).as("the inputs may be intact").isNull();
  }

  @ParameterizedTest
  @CsvSource({
    "0, list (--each-line)",
    "1, environment",
    "2, standard input",
    "3, jar",
    "4, script",
    "5, input files (--in)"
  })
  void failsPendingTasksAndNamesLostInput(int inputIndex, String inputName) {
    loseInput(inputIndex);
    for (int taskIndex = 1; taskIndex <= 3; taskIndex++) {
      assertThat(recordedExit(taskIndex).outcome()).isEqualTo(Outcome.FAILED);
      assertThat(recordedExit(taskIndex).exit())
          .returns(125, Exit::code)
          .returns(Cause.INPUT_LOST, Exit::cause);
      assertThat(recordedExit(taskIndex).exit().why()).contains(inputName);
    }
  }

  @Test
  void keepsRunningTasksAndFailsRefusedTasks() {
    home.place(jobNumber, BETA, 0, 1);
    home.report(BETA, guest(1, HomeMachineFixture.running()));
    loseInput(2);
    assertThat(recordedExit(3)).isNotNull();
    home.report(BETA, guest(1, HomeMachineFixture.running()), guest(2, REFUSED));
    assertThat(recordedExit(2).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(home.effects()).noneMatch(HomeEffect.CheckInputs.class::isInstance);
    home.report(BETA, guest(1, HomeMachineFixture.exited(0)));
    assertThat(recordedExit(1).outcome()).isEqualTo(Outcome.DONE);
  }

  /** The home reports the loss again each time that it fails to build an order. */
  @Test
  void notifiesHostsOnlyOnFirstLossReport() {
    home.place(jobNumber, BETA, 0);
    loseInput(0);
    assertThat(home.orders(BETA)).isNotEmpty();
    loseInput(0);
    assertThat(home.orders(BETA)).isEmpty();
  }

  @Test
  void retryRequeuesFailedTasks() {
    home.place(jobNumber, GAMMA, 0);
    home.report(GAMMA, guest(1, HomeMachineFixture.running()));
    loseInput(3);
    home.run(new BooksCommand.Retry(jobNumber, null, true));
    assertThat(home.machine().books().job(jobNumber).waiting().size()).isEqualTo(2);
  }

  @Test
  void clearsHostRefusalsWhenInputIsLost() {
    placeAndRefuse(BETA, 1);
    placeAndRefuse(BETA, 1);
    assertThat(home.machine().links().refusals(home.machine().books().job(jobNumber), home.now()))
        .containsKey(BETA.node());
    home.place(jobNumber, GAMMA, 1);
    home.report(GAMMA, guest(2, HomeMachineFixture.running()));
    loseInput(4);
    assertThat(home.machine().links().refusals(home.machine().books().job(jobNumber), home.now()))
        .isEmpty();
  }

  @Test
  void cancelsDependentJobs() {
    After dependency = new After(After.Kind.OK, new JobId(JobFixtures.HOME, jobNumber));
    long dependentJob = home.submit(JobFixtures.job().after(dependency).spec());
    loseInput(0);
    assertThat(home.machine().books().job(dependentJob).exitOf(0).outcome())
        .isEqualTo(Outcome.CANCELLED);
    assertThat(home.machine().view().heads(9, Map.of(), home.now())).isEmpty();
  }
}
