package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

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
          .mapToObj(kind -> new Blob("%064x".formatted(kind + 1), 10))
          .toArray(Blob[]::new);

  private static final GuestState REFUSED =
      new GuestState.Refused(RefusalCode.NO_IMAGE, "other bytes came");

  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long number = home.submit(HomeSamples.job().array("1-3").inputs(INPUTS).spec());

  private Report.Guest guest(int task, GuestState state) {
    int incarnation = home.element(number, task - 1).incarnation();
    return Report.Guest.of(new ProcessId(HomeSamples.HOME, number, task), incarnation, state);
  }

  private void refuses(HostId host, int task) {
    home.place(number, host, task - 1);
    home.report(host, guest(task, REFUSED));
  }

  private void isLost(int kind) {
    home.run(new BooksCommand.InputLost(number, INPUTS[kind]));
  }

  private RecordedExit ending(int task) {
    return home.machine.books().job(number).ending(task - 1);
  }

  @Test
  void whatAHostCouldNotGetIsLookedAtOnceHoweverManyTasksItRefuses() {
    home.place(number, BETA, 0, 1);
    home.report(BETA, guest(1, REFUSED), guest(2, REFUSED));
    List<Blob> ofHosts = List.of(INPUTS).subList(1, 6);
    assertThat(home.effects.stream().filter(HomeEffect.CheckInputs.class::isInstance))
        .containsExactly(new HomeEffect.CheckInputs(number, ofHosts));
    assertThat(ending(1)).as("the inputs may be intact").isNull();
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
  void whatWaitsEndsAndNamesWhatIsLost(int kind, String what) {
    isLost(kind);
    for (int task = 1; task <= 3; task++) {
      assertThat(ending(task).outcome()).isEqualTo(Outcome.FAILED);
      assertThat(ending(task).exit())
          .returns(125, Exit::code)
          .returns(Cause.INPUT_LOST, Exit::cause);
      assertThat(ending(task).exit().why()).contains(what);
    }
  }

  @Test
  void whatRunsGoesOnAndWhatIsStillRefusedEndsToo() {
    home.place(number, BETA, 0, 1);
    home.report(BETA, guest(1, HomeMachineFixture.running()));
    isLost(2);
    assertThat(ending(3)).isNotNull();
    home.report(BETA, guest(1, HomeMachineFixture.running()), guest(2, REFUSED));
    assertThat(ending(2).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(home.effects).noneMatch(HomeEffect.CheckInputs.class::isInstance);
    home.report(BETA, guest(1, HomeMachineFixture.ended(0)));
    assertThat(ending(1).outcome()).isEqualTo(Outcome.DONE);
  }

  /** The home reports the loss again each time that it fails to build an order. */
  @Test
  void hostsAreToldAtOnceAndNotAgainForWhatIsKnown() {
    home.place(number, BETA, 0);
    isLost(0);
    assertThat(home.orders(BETA)).isNotEmpty();
    isLost(0);
    assertThat(home.orders(BETA)).isEmpty();
  }

  @Test
  void whoIsTriedAgainIsGivenOutAgain() {
    home.place(number, GAMMA, 0);
    home.report(GAMMA, guest(1, HomeMachineFixture.running()));
    isLost(3);
    home.run(new BooksCommand.Retry(number, null, true));
    assertThat(home.machine.books().job(number).waiting().size()).isEqualTo(2);
  }

  @Test
  void noHostIsBlamedForIt() {
    refuses(BETA, 1);
    refuses(BETA, 1);
    assertThat(home.machine.links().refusals(home.machine.books().job(number), home.now()))
        .containsKey(BETA.node());
    home.place(number, GAMMA, 1);
    home.report(GAMMA, guest(2, HomeMachineFixture.running()));
    isLost(4);
    assertThat(home.machine.links().refusals(home.machine.books().job(number), home.now()))
        .isEmpty();
  }

  @Test
  void whoWaitsForItIsCancelledWithIt() {
    After after = new After(After.Kind.OK, new JobId(HomeSamples.HOME, number));
    long next = home.submit(HomeSamples.job().after(after).spec());
    isLost(0);
    assertThat(home.machine.books().job(next).ending(0).outcome()).isEqualTo(Outcome.CANCELLED);
    assertThat(home.machine.view().heads(9, Map.of(), home.now())).isEmpty();
  }
}
