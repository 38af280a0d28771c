package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.QueueHead;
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
class SchedulerSwitchesTest {
  private static final long LONG_AGO = WALL - 600_000;

  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    bench.close();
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

  private void queue(QueueHead... heads) {
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(heads), 100, Set.of()));
  }

  @Test
  void aBlockedNodeInvitesNobodyAndStaysBlockedAfterARestart() {
    bench.members(0, 0, 0);
    assertThat(bench.modes()).containsExactly(Mode.OPEN);
    TestProbe<String> answer = bench.kit.createTestProbe();
    bench.scheduler.tell(new Scheduler.SetMode(Mode.BLOCKED, null, null, answer.ref()));
    assertThat(answer.receiveMessage()).isEqualTo("alpha is blocked");
    assertThat(bench.modes()).containsExactly(Mode.BLOCKED);
    assertThat(bench.host()).endsWith(new ProcessHost.ModeChanged(Mode.BLOCKED));
    bench.guests(GuestSamples.running(0, 4, LONG_AGO));
    queue(head(1, 2));
    assertThat(bench.placed()).isEmpty();
    bench.kit.stop(bench.scheduler);
    bench.start();
    assertThat(bench.modes()).containsExactly(Mode.BLOCKED);
  }

  @Test
  void anIsolatedNodeInvitesItselfAloneAndKeepsWhatIsAtHomeThere() {
    bench.members(0, 0, 0);
    set(Mode.ISOLATED, null);
    bench.guests(GuestSamples.running(0, 4, LONG_AGO));
    bench.pass(100);
    assertThat(bench.sent())
        .allMatch(sent -> sent.to().equals(ALPHA) || ((Invitation) sent.message()).slots() == 0);
    bench.invite(BETA, 1, 0, 4);
    bench.invite(ALPHA, 1, 0, 4);
    queue(head(1, 6));
    assertThat(bench.placed()).hasSize(1).allMatch(a -> a.host().node().equals(ALPHA));
    bench.guests(GuestSamples.running(8, 0, LONG_AGO));
    bench.loads(8, 0, 0);
    bench.pass(1_000);
    assertThat(bench.moves()).isEmpty();
    bench.kit.stop(bench.scheduler);
    bench.start();
    assertThat(bench.modes()).endsWith(Mode.ISOLATED);
  }

  @Test
  void whatIsAtHomeStaysWhereTheNodeWasToldSo() {
    bench.members(24, 0, 0);
    bench.guests(GuestSamples.running(24, 0, LONG_AGO));
    set(null, true);
    bench.pass(1_000);
    assertThat(bench.moves()).isEmpty();
    set(null, false);
    bench.pass(1_000);
    assertThat(bench.moves()).isNotEmpty();
  }

  private void set(Mode mode, Boolean ownStay) {
    TestProbe<String> answer = bench.kit.createTestProbe();
    bench.scheduler.tell(new Scheduler.SetMode(mode, null, ownStay, answer.ref()));
    answer.receiveMessage();
  }
}
