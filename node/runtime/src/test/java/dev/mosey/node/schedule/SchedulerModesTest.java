package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Invitation;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the node modes that {@code mosctl} sets. */
class SchedulerModesTest {
  private static final long LONG_AGO = WALL_START_MILLIS - 600_000;

  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private static QueueHead head(long job, int tasks) {
    return new QueueHead(
        new JobId(ALPHA, job),
        GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
        List.of(new Run(0, tasks - 1)),
        tasks,
        50,
        0,
        0,
        Set.of());
  }

  private void setQueue(QueueHead... heads) {
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(heads), 100, Set.of()));
  }

  @Test
  void blockedNodeAcceptsNoTasksAndStaysBlockedAfterRestart() {
    fixture.withMembers(0, 0, 0);
    assertThat(fixture.drainModes()).containsExactly(Mode.OPEN);
    TestProbe<Scheduler.ModeSet> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.SetMode(Mode.BLOCKED, null, null, null, replyProbe.ref()));
    assertThat(replyProbe.receiveMessage().description()).isEqualTo("alpha is blocked");
    assertThat(fixture.drainModes()).containsExactly(Mode.BLOCKED);
    assertThat(fixture.drainHostCommands()).endsWith(new ProcessHost.ModeChanged(Mode.BLOCKED));
    fixture.publishGuests(GuestSamples.running(0, 4, LONG_AGO));
    setQueue(head(1, 2));
    assertThat(fixture.drainPlacements()).isEmpty();
    fixture.testKit.stop(fixture.scheduler);
    fixture.start();
    assertThat(fixture.drainModes()).containsExactly(Mode.BLOCKED);
  }

  @Test
  void isolatedNodeAcceptsNoGuestsAndRunsOwnJobsLocally() {
    fixture.withMembers(0, 0, 0);
    setMode(Mode.ISOLATED, null);
    fixture.publishGuests(GuestSamples.running(0, 4, LONG_AGO));
    fixture.advanceTime(100);
    assertThat(fixture.drainSentMessages())
        .allMatch(outgoing ->
            outgoing.to().equals(ALPHA) || ((Invitation) outgoing.message()).slots() == 0);
    fixture.offerCapacity(BETA, 1, 0, 4);
    fixture.offerCapacity(ALPHA, 1, 0, 4);
    setQueue(head(1, 6));
    assertThat(fixture.drainPlacements())
        .hasSize(1)
        .allMatch(assignment -> assignment.host().node().equals(ALPHA));
    fixture.publishGuests(GuestSamples.running(8, 0, LONG_AGO));
    fixture.publishLoads(8, 0, 0);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).isEmpty();
    fixture.testKit.stop(fixture.scheduler);
    fixture.start();
    assertThat(fixture.drainModes()).endsWith(Mode.ISOLATED);
  }

  @Test
  void doesNotMigrateLocalTasksWhilePinned() {
    fixture.withMembers(24, 0, 0);
    fixture.publishGuests(GuestSamples.running(24, 0, LONG_AGO));
    setMode(null, true);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).isEmpty();
    setMode(null, false);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).isNotEmpty();
  }

  private void setMode(Mode mode, Boolean pinLocalTasks) {
    TestProbe<Scheduler.ModeSet> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(
        new Scheduler.SetMode(mode, null, null, pinLocalTasks, replyProbe.ref()));
    replyProbe.receiveMessage();
  }

  @Test
  void survivesFailingQuery() {
    fixture.scheduler.tell(
        new Scheduler.Read<>(
            view -> {
              throw new IllegalStateException("a bug");
            },
            fixture.testKit.system().ignoreRef()));
    setMode(Mode.BLOCKED, null);
    assertThat(fixture.drainModes()).endsWith(Mode.BLOCKED);
  }
}
