package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how the home handles tasks that are frozen by a user or by their host. */
class HomeFreezingTest {
  private static final Image IMAGE = JobFixtures.image(1, BETA.node());

  private final HomeMachineFixture home = new HomeMachineFixture();

  private State state(long jobNumber) {
    return home.machine().view().state(home.machine().books().job(jobNumber), 0, home.now());
  }

  private long startJob(MoveMode moveMode) {
    long jobNumber = home.submit(JobFixtures.job().moveMode(moveMode).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    return jobNumber;
  }

  private static GuestState frozenState(FrozenBy frozenBy) {
    return new GuestState.Left(IMAGE, OutputEnds.NONE, "frozen", false, frozenBy);
  }

  private BooksReply freeze(long jobNumber) {
    return home.run(new BooksCommand.Freeze(jobNumber, null));
  }

  private BooksReply thaw(long jobNumber) {
    return home.run(new BooksCommand.Thaw(jobNumber, null));
  }

  @Test
  void ordersFreezeAndKeepsImageUntilThaw() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    freeze(jobNumber);
    assertThat(home.orders(BETA)).contains(new Order.Freeze(id(jobNumber), 1, true));
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA))
        .as("the order is repeated")
        .contains(new Order.Freeze(id(jobNumber), 1, true));
    home.report(BETA, guest(jobNumber, 1, frozenState(FrozenBy.HAND)));
    assertThat(state(jobNumber)).isEqualTo(State.FROZEN);
    assertThat(home.task(jobNumber, 0).restarts()).isZero();
    assertThat(home.place(jobNumber, GAMMA, 0))
        .isEqualTo(new BooksReply.Placed(java.util.List.of()));
    Job job = home.machine().books().job(jobNumber);
    assertThat(home.machine().view().countByState(job, home.now()))
        .isEqualTo(Map.of(State.FROZEN, 1));
    assertThat(home.machine().view().pendingReason(job, 0, Map.of(), home.now()).cause())
        .isEqualTo(Cause.FROZEN);
    thaw(jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(IMAGE);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(2);
  }

  @Test
  void suspendsAndResumesNonMigratableTaskInPlace() {
    long jobNumber = startJob(MoveMode.NEVER);
    freeze(jobNumber);
    home.report(BETA, guest(jobNumber, 1, new GuestState.Running(1, null, true)));
    assertThat(state(jobNumber)).isEqualTo(State.FROZEN);
    assertThat(home.orders(BETA)).noneMatch(Order.Freeze.class::isInstance);
    thaw(jobNumber);
    assertThat(home.orders(BETA)).contains(new Order.Freeze(id(jobNumber), 1, false));
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(state(jobNumber)).isEqualTo(State.RUNNING);
  }

  @Test
  void freezeRequestSurvivesHostLossAndHomeRestart() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    freeze(jobNumber);
    home.restart();
    home.advance(3 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(state(jobNumber)).isEqualTo(State.FROZEN);
    home.place(jobNumber, GAMMA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.FROZEN);
    home.run(new BooksCommand.Release(jobNumber));
    assertThat(state(jobNumber)).as("a release also thaws the task").isEqualTo(State.WAITING);
  }

  @Test
  void requeuesTaskThawedBeforeFreezeCompletes() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    freeze(jobNumber);
    thaw(jobNumber);
    home.report(BETA, guest(jobNumber, 1, frozenState(FrozenBy.HAND)));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(IMAGE);
  }

  @Test
  void abortsMigrationOfTaskBeingFrozen() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    freeze(jobNumber);
    assertThat(
            home.report(
                BETA, guest(jobNumber, 1, HomeMachineFixture.moveRequested(1, GAMMA, IMAGE))))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.MoveAborted.class,
            event -> assertThat(event.why()).isEqualTo("the task is being frozen"));
  }

  @Test
  void resumesHostFrozenTaskAfterExponentialBackoff() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    home.report(BETA, guest(jobNumber, 1, frozenState(FrozenBy.LOAD)));
    assertThat(state(jobNumber)).isEqualTo(State.FROZEN);
    assertThat(home.task(jobNumber, 0).frozen()).isEqualTo(FrozenBy.LOAD);
    home.place(jobNumber, GAMMA, 0);
    assertThat(state(jobNumber)).as("backing off").isEqualTo(State.FROZEN);
    long backoffMillis = BooksLimits.DEFAULTS.retry().backoffMillis();
    advanceAndTick(backoffMillis);
    home.place(jobNumber, GAMMA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);
    assertThat(home.task(jobNumber, 0).frozen()).isNull();
    home.report(GAMMA, guest(jobNumber, 2, frozenState(FrozenBy.LOAD)));
    advanceAndTick(2 * backoffMillis - 1);
    home.place(jobNumber, BETA, 0);
    assertThat(state(jobNumber)).as("twice as long").isEqualTo(State.FROZEN);
    advanceAndTick(1);
    home.place(jobNumber, BETA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);
  }

  private void advanceAndTick(long millis) {
    home.advance(millis);
    home.run(new BooksCommand.Tick());
  }

  @Test
  void cancelsFrozenTask() {
    long jobNumber = startJob(MoveMode.CHECKPOINT);
    freeze(jobNumber);
    home.report(BETA, guest(jobNumber, 1, frozenState(FrozenBy.HAND)));
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    assertThat(state(jobNumber)).isEqualTo(State.CANCELLED);
  }

  @Test
  void rejectsInvalidFreezeThawAndCheckpointRequests() {
    long pendingJob = home.submit(JobFixtures.job().spec());
    assertThat(refusalCode(freeze(pendingJob))).isEqualTo("not-running");
    assertThat(refusalCode(thaw(pendingJob))).isEqualTo("not-frozen");
    assertThat(refusalCode(freeze(99))).isEqualTo("not-found");
    long nonMigratableJob = startJob(MoveMode.NEVER);
    assertThat(refusalCode(home.run(new BooksCommand.Checkpoint(nonMigratableJob, null, "r"))))
        .isEqualTo("cant-save");
  }

  private static String refusalCode(BooksReply reply) {
    return ((BooksReply.Refused) reply).code();
  }
}
