package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests placement and migration against the labels and properties that cluster members publish. */
class SchedulerLabelsTest {
  private static final JobSpec SPEC =
      GuestSamples.spec(MoveMode.NEVER, Resources.NONE.withLabels(List.of("ssd"), 1));

  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start().members(0, 0, 0);
    bench.invite(BETA, 1, 0, 4);
    bench.invite(GAMMA, 1, 0, 4);
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private void waits(NodeName... avoid) {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, 1), SPEC, List.of(new Run(0, 1)), 2, 50, 0, 0, Set.of(avoid));
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 2, Set.of()));
  }

  private void gammaBearsIt() {
    bench.has.put(GAMMA, Resources.NONE.withLabels(List.of("ssd"), Resources.PLENTY));
  }

  @Test
  void itWaitsForANodeThatBearsIt() {
    waits();
    assertThat(bench.placed()).isEmpty();
    Optional<String> why = bench.read(view -> view.hopeless(SPEC));
    assertThat(why)
        .contains("alpha: " + NodeReasons.missingLabel("ssd").text() + " (same for beta, gamma)");
    gammaBearsIt();
    why = bench.read(view -> view.hopeless(SPEC));
    assertThat(why).isEmpty();
    bench.invite(BETA, 2, 0, 4);
    assertThat(bench.placed())
        .extracting(Assignment::host)
        .extracting(host -> host.node())
        .containsExactly(GAMMA);
  }

  @Test
  void aLiveProgramIsNotSentWhereItCouldNotGoOn() {
    bench.has.put(
        ALPHA, Resources.of(new MachineCompatibility(7, "debian-glibc-2.36", "a", 0).published()));
    bench.has.put(
        BETA, Resources.of(new MachineCompatibility(7, "debian-glibc-2.41", "a", 0).published()));
    bench.has.put(
        GAMMA, Resources.of(new MachineCompatibility(7, "debian-glibc-2.36", "b", 0).published()));
    bench.guests(
        GuestSamples.of(List.of(GuestSamples.guest(1, Phase.RUNNING, MoveMode.LIVE, 0)), 4));
    TestProbe<MoveOutcome> answer = bench.kit.createTestProbe();
    bench.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), BETA, "hand", answer.ref()));
    assertThat(answer.receiveMessage().failed())
        .isEqualTo("beta has a different C library (debian-glibc-2.41)");
    bench.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), null, "out", answer.ref()));
    assertThat(bench.move().target())
        .as("another build of the same C library is compatible")
        .isEqualTo(GAMMA);
  }

  @Test
  void whenAllWhoBearItTurnItAwayNobodyElseIsWaitedFor() {
    gammaBearsIt();
    waits(GAMMA);
    assertThat(bench.home()).contains(new BooksCommand.NoHostLeft(1, Set.of(GAMMA)));
  }
}
