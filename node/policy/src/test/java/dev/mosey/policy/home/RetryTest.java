package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A failed task is retried after a backoff, preferably on another node. */
class RetryTest {
  private static final BooksLimits.Retry RULES = BooksLimits.USUAL.retry();

  private final HomeMachineFixture home = new HomeMachineFixture();

  private QueueHead head() {
    List<QueueHead> heads = home.machine.view().heads(1, Map.of(), home.now());
    return heads.isEmpty() ? null : heads.getFirst();
  }

  private void failsAt(HostId host, long number) {
    home.place(number, host, 0);
    TaskState element = home.element(number, 0);
    assertThat(element.isPlaced()).isTrue();
    home.report(host, guest(number, element.incarnation(), ended(3)));
  }

  private PendingReason why(long number) {
    Job job = home.machine.books().job(number);
    return home.machine.view().why(job, 0, Map.of(), home.now());
  }

  @Test
  void itRestsBeforeItIsTriedAgainAndSaysSo() {
    long number = home.submit(HomeSamples.job().retries(1).spec());
    failsAt(BETA, number);
    assertThat(head()).isNull();
    PendingReason why = why(number);
    assertThat(why.reason())
        .isEqualTo(
            PendingReasons.retryDelay(
                InterruptionReasons.failed(BETA.node(), Exit.code(3)).text(),
                home.now().epochMillis() + RULES.pauseMillis()));
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0).isPlaced()).isFalse();
    home.millis += RULES.pauseMillis();
    home.run(new BooksCommand.Tick());
    assertThat(home.effects).contains(new HomeEffect.QueueChanged());
    assertThat(head().id().number()).isEqualTo(number);
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0).isPlaced()).isTrue();
  }

  @Test
  void whatNoNodeCouldBringBackIsTriedAgainSoonAndSaysWhen() {
    long number = home.submit(HomeSamples.job().spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, HomeMachineFixture.left(HomeSamples.image(7, BETA.node()))));
    long asked = home.now().epochMillis();
    for (HostId host : List.of(BETA, GAMMA)) {
      home.place(number, host, 0);
      GuestState refused = new GuestState.Refused(RefusalCode.NO_DIRECTORY, "it is not there");
      home.report(host, guest(number, home.element(number, 0).incarnation(), refused));
    }
    assertThat(head().avoid()).containsExactlyInAnyOrder(BETA.node(), GAMMA.node());
    assertThat(why(number).refused())
        .containsEntry(BETA.node(), new Reason(Cause.NO_DIRECTORY, "it is not there"));
    assertThat(why(number).retryAtMillis()).isEqualTo(asked + RULES.elsewhereMillis());
    home.millis += RULES.elsewhereMillis();
    assertThat(head().avoid()).isEmpty();
    assertThat(why(number).retryAtMillis()).isZero();
  }

  @Test
  void aNodeThatLacksAUserIsSparedAllOfThatUsersJobs() {
    long first = home.submit(HomeSamples.job().spec());
    long second = home.submit(HomeSamples.job().spec());
    home.place(first, BETA, 0);
    GuestState refused = new GuestState.Refused(RefusalCode.NO_USER, "it has no user ann");
    home.report(BETA, guest(first, 1, refused));
    assertThat(why(second).refused())
        .containsEntry(BETA.node(), new Reason(Cause.NO_USER, "it has no user ann"));
    assertThat(head().avoid()).containsExactly(BETA.node());
    home.run(new BooksCommand.Cancel(first, null, "ann"));
    assertThat(head().id().number()).isEqualTo(second);
    assertThat(head().avoid()).containsExactly(BETA.node());
    home.millis += BooksLimits.USUAL.refusalMillis();
    assertThat(head().avoid()).as("the account may have been created since").isEmpty();
  }

  @Test
  void eachFailureDoublesTheRestUpToABound() {
    long number = home.submit(HomeSamples.job().retries(20).spec());
    long rest = RULES.pauseMillis();
    for (int i = 0; i < 20; i++) {
      failsAt(BETA, number);
      assertThat(home.element(number, 0).notBeforeMillis())
          .isEqualTo(home.now().epochMillis() + rest);
      home.millis += rest - 1;
      assertThat(head()).as("failure %d", i).isNull();
      home.millis += 1;
      assertThat(head()).isNotNull();
      rest = Math.min(2 * rest, RULES.pauseMaxMillis());
    }
    assertThat(rest).isEqualTo(RULES.pauseMaxMillis());
  }

  @Test
  void theRestIsKeptOverARestartOfTheHome() {
    long number = home.submit(HomeSamples.job().retries(1).spec());
    failsAt(BETA, number);
    home.restart();
    assertThat(head()).isNull();
    home.millis += RULES.pauseMillis();
    assertThat(head()).isNotNull();
    assertThat(head().shun()).containsExactly(BETA.node());
  }

  @Test
  void itShunsEveryNodeOnWhichItFailedForAWhile() {
    long number = home.submit(HomeSamples.job().retries(3).spec());
    failsAt(BETA, number);
    home.millis += RULES.pauseMillis();
    assertThat(head().shun()).containsExactly(BETA.node());
    assertThat(why(number).refused()).containsEntry(BETA.node(), NodeReasons.TASK_FAILED_THERE);
    failsAt(GAMMA, number);
    home.millis += 2 * RULES.pauseMillis();
    assertThat(head().shun()).containsExactlyInAnyOrder(BETA.node(), GAMMA.node());
    home.millis += RULES.elsewhereMillis();
    assertThat(head().shun()).as("any node is acceptable after the timeout").isEmpty();
    home.run(new BooksCommand.Tick());
    assertThat(home.effects)
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
  }

  @Test
  void ofAnArrayOnlyWhatFailedRestsAndShuns() {
    long number = home.submit(HomeSamples.job().array("0-3").retries(1).spec());
    home.place(number, BETA, 1);
    ProcessId process = new ProcessId(HOME, number, 1);
    home.report(BETA, Report.Guest.of(process, 1, ended(3)));
    List<Run> others = List.of(Run.of(0), new Run(2, 3));
    assertThat(head().tasks()).isEqualTo(others);
    assertThat(head().shun()).isEmpty();
    home.millis += RULES.pauseMillis();
    List<QueueHead> heads = home.machine.view().heads(5, Map.of(), home.now());
    assertThat(heads).extracting(QueueHead::tasks).containsExactly(List.of(Run.of(1)), others);
    assertThat(heads).extracting(QueueHead::count).containsExactly(1, 3);
    assertThat(heads)
        .as("the other tasks avoid no node")
        .extracting(QueueHead::shun)
        .containsExactly(Set.of(BETA.node()), Set.of());
  }

  @Test
  void aLossIsNoFailureAndNeedsNoRest() {
    long number = home.submit(HomeSamples.job().retries(1).spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, HomeMachineFixture.running()));
    home.millis += 2 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
    assertThat(head().shun()).isEmpty();
  }

  @Test
  void aFailureThatIsHeardOfOnlyAfterTheLeaseHasLapsedIsOneAsAnyOther() {
    long number = home.submit(HomeSamples.job().retries(1).spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, HomeMachineFixture.running()));
    home.millis += 2 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
    home.report(BETA, guest(number, 1, ended(3)));
    assertThat(home.machine.books().job(number).isEnded()).isFalse();
    assertThat(home.element(number, 0).cause()).isEqualTo(Cause.FAILED);
    home.millis += RULES.pauseMillis();
    assertThat(head().shun()).containsExactly(BETA.node());
    failsAt(GAMMA, number);
    assertThat(home.machine.books().job(number).ending(0).outcome()).isEqualTo(Outcome.FAILED);
  }

  private void starvesAt(HostId host, long number) {
    endsAt(host, number, Exit.signal(9).because(Exit.OUT_OF_MEMORY));
  }

  private void endsAt(HostId host, long number, Exit exit) {
    home.millis += RULES.pauseMillis();
    home.place(number, host, 0);
    int incarnation = home.element(number, 0).incarnation();
    home.report(
        host, guest(number, incarnation, new GuestState.Ended(exit, OutputEnds.NONE, 1, 2)));
  }

  @Test
  void whoseHostRanOutOfMemoryRunsElsewhereFromItsCheckpointAndNotForEver() {
    long number = home.submit(HomeSamples.job().spec());
    home.place(number, BETA, 0);
    Image image = HomeSamples.image(1, HOME);
    home.run(new BooksCommand.ImageKept(HomeMachineFixture.id(number), 1, image));
    starvesAt(BETA, number);
    assertThat(home.element(number, 0).cause()).isEqualTo(Cause.OUT_OF_MEMORY);
    assertThat(home.element(number, 0).image()).isEqualTo(image);
    home.millis += RULES.pauseMillis();
    assertThat(head().shun()).containsExactly(BETA.node());
    starvesAt(GAMMA, number);
    RecordedExit ending = home.machine.books().job(number).ending(0);
    assertThat(ending.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(ending.exit().why()).isEqualTo("out of memory");
  }

  @Test
  void whoEndsInsteadOfSavingItselfGoesOnFromItsCheckpointAndNotForEver() {
    long number = home.submit(HomeSamples.job().spec());
    home.place(number, BETA, 0);
    Image image = HomeSamples.image(1, HOME);
    home.run(new BooksCommand.ImageKept(HomeMachineFixture.id(number), 1, image));
    endsAt(BETA, number, Exit.code(0).because(Exit.NOT_SAVED));
    assertThat(home.element(number, 0).image()).isEqualTo(image);
    for (int i = 0; i < ReportReconciler.UNSAVED_MAX; i++) {
      home.millis += RULES.pauseMaxMillis() + RULES.elsewhereMillis();
      assertThat(head()).isNotNull();
      endsAt(GAMMA, number, Exit.code(0).because(Exit.NOT_SAVED));
    }
    assertThat(home.machine.books().job(number).ending(0).outcome()).isEqualTo(Outcome.FAILED);
  }

  @Test
  void whatMayRunOnceOnlyIsNotTriedAgainForWantOfMemory() {
    long number = home.submit(HomeSamples.job().nodeLoss(NodeLoss.FAIL).spec());
    starvesAt(BETA, number);
    assertThat(home.machine.books().job(number).isEnded()).isTrue();
  }

  @Test
  void runStartsItWithoutRest() {
    long number = home.submit(HomeSamples.job().retries(1).spec());
    failsAt(BETA, number);
    home.run(new BooksCommand.RunNow(number));
    assertThat(head().now()).isTrue();
  }

  @Test
  void whatAMosrunHasRunIsNotTriedAgainWithoutIt() {
    long number = home.submit(HomeSamples.job().attached().spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, ended(3)));
    BooksReply said = home.run(new BooksCommand.Retry(number, null, false));
    assertThat(said)
        .isInstanceOfSatisfying(
            BooksReply.Refused.class,
            refused -> assertThat(refused.hint()).isEqualTo("run the mosrun command again"));
    assertThat(home.machine.books().job(number).isEnded()).isTrue();
  }
}
