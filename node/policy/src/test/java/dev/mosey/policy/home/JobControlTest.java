package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class JobControlTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private Job job(long number) {
    return home.machine().books().job(number);
  }

  private BooksReply cancel(long job, Set<TaskFilter.State> states, NodeName... hosts) {
    return home.run(
        new BooksCommand.Cancel(job, null, "ann", false, new TaskFilter(states, Set.of(hosts))));
  }

  private long start(JobSpec spec) {
    long job = home.submit(spec);
    home.place(job, BETA, 0);
    home.report(BETA, guest(job, 1, running()));
    return job;
  }

  @Test
  void cancelAppliesFiltersToEachTask() {
    long job = home.submit(JobFixtures.job().array("1-6").spec());
    home.place(job, BETA, 0, 1);
    home.place(job, GAMMA, 2);
    assertThat(cancel(job, Set.of(TaskFilter.State.SUSPENDED))).isEqualTo(new BooksReply.Done(0));
    assertThat(cancel(job, Set.of(), GAMMA.node())).isEqualTo(new BooksReply.Done(1));
    assertThat(cancel(job, Set.of(TaskFilter.State.PENDING))).isEqualTo(new BooksReply.Done(3));
    assertThat(job(job).taskStates())
        .filteredOn(TaskState::cancelled)
        .extracting(TaskState::position)
        .containsExactly(2);
  }

  @Test
  void holdsAndReleasesSingleTasks() {
    long job = home.submit(JobFixtures.job().array("1-4").spec());
    home.place(job, BETA, 0);
    assertThat(home.run(new BooksCommand.Hold(job, List.of(new Run(0, 1)))))
        .isEqualTo(new BooksReply.Done(1));
    home.restart();
    assertThat(job(job).ready().ranges()).containsExactly(new Run(2, 3));
    assertThat(home.machine().view().blockedBy(job(job), 1, home.now()))
        .isEqualTo(PendingReasons.HELD);
    assertThat(home.run(new BooksCommand.Hold(job))).isEqualTo(new BooksReply.Done(2));
    home.run(new BooksCommand.Release(job, List.of(Run.of(3))));
    home.place(job, BETA, 1, 2, 3);
    assertThat(job(job).waiting().ranges()).containsExactly(new Run(1, 2));
    assertThat(home.run(new BooksCommand.Release(job))).isEqualTo(new BooksReply.Done(2));
    assertThat(home.run(new BooksCommand.Release(job))).isEqualTo(new BooksReply.Done(0));
  }

  private static Report.Guest acknowledging(
      long job, int attempt, GuestState state, String signal) {
    return new Report.Guest(
        HomeMachineFixture.id(job), attempt, state, 0, 0, null, 0, null, 0, null, signal, null);
  }

  @Test
  void unacknowledgedSignalsFollowMigrationInOrder() {
    long job = start(JobFixtures.job().spec());
    List.of("a", "b", "c").forEach(id -> home.run(new BooksCommand.Signal(job, null, 10, id)));
    home.advance(BooksLimits.DEFAULTS.orderResendMillis());
    home.report(BETA, acknowledging(job, 1, HomeMachineFixture.moveRequested(1, GAMMA, null), "a"));
    assertThat(home.orders(GAMMA))
        .filteredOn(Order.Signal.class::isInstance)
        .containsExactly(new Order.Signal(HomeMachineFixture.id(job), 2, 10, "b"));
    home.report(GAMMA, acknowledging(job, 2, running(), "b"));
    assertThat(home.orders(GAMMA))
        .filteredOn(Order.Signal.class::isInstance)
        .containsExactly(new Order.Signal(HomeMachineFixture.id(job), 2, 10, "c"));
  }

  @Test
  void signalForOlderHostIsNotRepeatedOnTarget() {
    long job = start(JobFixtures.job().spec());
    home.run(new BooksCommand.Signal(job, null, 10, "a"));
    home.report(BETA, guest(job, 1, HomeMachineFixture.moveRequested(1, GAMMA, null)));
    assertThat(home.orders(GAMMA)).singleElement().isInstanceOf(Order.Start.class);
  }

  @Test
  void refusesSignalsBeyondBacklogLimit() {
    long job = start(JobFixtures.job().spec());
    for (int i = 0; i < PendingOrders.SIGNALS_MAX; i++) {
      assertThat(home.run(new BooksCommand.Signal(job, null, 10, "r" + i)))
          .isEqualTo(new BooksReply.Done(1));
    }
    assertThat(home.run(new BooksCommand.Signal(job, null, 10, "last")))
        .isInstanceOf(BooksReply.Refused.class);
  }

  @Test
  void cancellingSignalPrecedesStopAndOverridesExitStatus() {
    long job = start(JobFixtures.job().spec());
    home.run(
        new BooksCommand.Signal(job, null, 2, "r", TaskFilter.ANY, SignalTarget.ALL, null, "ann"));
    assertThat(home.orders(BETA))
        .hasAtLeastOneElementOfType(Order.Signal.class)
        .doesNotHaveAnyElementsOfTypes(Order.Stop.class);
    home.advance(BooksLimits.DEFAULTS.orderResendMillis());
    home.report(BETA, guest(job, 1, running()));
    assertThat(home.orders(BETA)).hasAtLeastOneElementOfType(Order.Stop.class);
    home.report(BETA, guest(job, 1, exited(0)));
    assertThat(job(job).exitOf(0).outcome()).isEqualTo(Outcome.CANCELLED);
  }

  @Test
  void stepSignalUsesOrderThatOlderHostsDrop() {
    long job = start(JobFixtures.job().spec());
    home.run(
        new BooksCommand.Signal(job, null, 9, "r", TaskFilter.ANY, SignalTarget.STEPS, 0, null));
    assertThat(home.orders(BETA))
        .hasAtLeastOneElementOfType(Order.SignalSteps.class)
        .doesNotHaveAnyElementsOfTypes(Order.Signal.class);
  }

  @Test
  void mistypedCommandFailsAlthoughOtherNodesLackDirectory() {
    long job = home.submit(JobFixtures.job().command("./typo").spec());
    home.place(job, GAMMA, 0);
    home.report(GAMMA, guest(job, 1, new GuestState.Refused(RefusalCode.NO_DIRECTORY, "no /x")));
    home.run(new BooksCommand.NoHostLeft(job, Set.of(GAMMA.node())));
    home.place(job, BETA, 0);
    home.report(
        BETA, guest(job, 2, new GuestState.Refused(RefusalCode.NO_COMMAND, "No such file")));
    assertThat(home.task(job, 0).why()).contains("./typo");
    home.run(new BooksCommand.NoHostLeft(job, Set.of(BETA.node(), GAMMA.node())));
    assertThat(job(job).exitOf(0).exit())
        .isEqualTo(
            Exit.code(127).withReason(ExitReasons.commandNotFound("./typo", List.of(BETA.node()))));
  }

  @Test
  void restartedTaskKeepsOldReasonOnlyInItsAttempts() {
    long job = start(JobFixtures.job().spec());
    home.report(BETA, guest(job, 1, HomeMachineFixture.leftHost(null)));
    home.place(job, GAMMA, 0);
    assertThat(home.task(job, 0).reason()).isNull();
    assertThat(home.task(job, 0).attempts())
        .extracting(TaskState.Attempt::why)
        .containsExactly("left");
  }

  @Test
  void exitNamesTimeLimit() {
    long job = start(JobFixtures.job().timeLimit(30_000).spec());
    home.report(
        BETA,
        guest(
            job,
            1,
            new GuestState.Ended(
                Exit.signal(15).withReason(ExitReasons.TIME_LIMIT), OutputEnds.NONE, 1, 2)));
    assertThat(job(job).exitOf(0).exit().reason()).isEqualTo(ExitReasons.timeLimit(30_000));
  }

  @Test
  void runTimeIgnoresClockJump() {
    long job = start(JobFixtures.job().spec());
    ClockReading later =
        new ClockReading(home.now().epochMillis() + 14_400_000, home.nowMillis() + 15_000);
    assertThat(home.machine().view().runMillis(job(job), 0, later)).isEqualTo(15_000);
  }

  @Test
  void countsPendingTasksByCause() {
    home.place(home.submit(JobFixtures.job().array("1-178%3").spec()), BETA, 0, 1);
    home.submit(JobFixtures.job().beginAt(Long.MAX_VALUE).spec());
    assertThat(home.machine().view().pendingByCause(home.now()))
        .isEqualTo(Map.of(Cause.QUEUED, 1L, Cause.ARRAY_LIMIT, 175L, Cause.BEGIN_TIME, 1L));
  }

  @Test
  void holdsOfLargeArrayStayRanges() {
    long job = home.submit(JobFixtures.job().array("1-100000").spec());
    home.run(new BooksCommand.Hold(job));
    home.run(new BooksCommand.Release(job, List.of(Run.of(0))));
    home.run(new BooksCommand.Release(job, List.of(Run.of(1))));
    home.run(new BooksCommand.Cancel(job, List.of(new Run(2, 9)), "ann"));
    home.run(new BooksCommand.Cancel(job, List.of(Run.of(10)), "ann"));
    home.restart();
    Books books = home.machine().books();
    for (Books copy :
        List.of(books, books.copy(), Books.restore(books.snapshot(), BooksLimits.DEFAULTS))) {
      assertThat(copy.job(job).taskStates().size()).isLessThan(2);
      assertThat(copy.job(job).ready().ranges()).containsExactly(new Run(0, 1));
      assertThat(copy.job(job).heldTasks().ranges()).containsExactly(new Run(11, 99_999));
    }
  }
}
