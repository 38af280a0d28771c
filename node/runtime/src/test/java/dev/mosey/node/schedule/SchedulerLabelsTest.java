package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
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
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start().withMembers(0, 0, 0);
    fixture.offerCapacity(BETA, 1, 0, 4);
    fixture.offerCapacity(GAMMA, 1, 0, 4);
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void enqueueJob(NodeName... excludedNodes) {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, 1), SPEC, List.of(new Run(0, 1)), 2, 50, 0, 0, Set.of(excludedNodes));
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 2, Set.of()));
  }

  private void addLabelToGamma() {
    fixture.nodeResources.put(GAMMA, Resources.NONE.withLabels(List.of("ssd"), Resources.PLENTY));
  }

  @Test
  void jobWaitsForNodeWithRequiredLabel() {
    enqueueJob();
    assertThat(fixture.drainPlacements()).isEmpty();
    Optional<String> reason = fixture.read(view -> view.explainUnschedulable(SPEC));
    assertThat(reason)
        .contains("alpha: " + NodeReasons.missingLabel("ssd").text() + " (same for beta, gamma)");
    addLabelToGamma();
    reason = fixture.read(view -> view.explainUnschedulable(SPEC));
    assertThat(reason).isEmpty();
    fixture.offerCapacity(BETA, 2, 0, 4);
    assertThat(fixture.drainPlacements())
        .extracting(Assignment::host)
        .extracting(host -> host.node())
        .containsExactly(GAMMA);
  }

  @Test
  void refusesLiveMigrationToIncompatibleNode() {
    fixture.nodeResources.put(
        ALPHA,
        Resources.of(new MachineCompatibility(7, "debian-glibc-2.36", "a", 0).toResources()));
    fixture.nodeResources.put(
        BETA, Resources.of(new MachineCompatibility(7, "debian-glibc-2.41", "a", 0).toResources()));
    fixture.nodeResources.put(
        GAMMA,
        Resources.of(new MachineCompatibility(7, "debian-glibc-2.36", "b", 0).toResources()));
    fixture.publishGuests(
        GuestSamples.of(
            List.of(GuestSamples.guest(1, GuestActivity.RUNNING, MoveMode.LIVE, 0)), 4));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), BETA, "hand", replyProbe.ref()));
    assertThat(replyProbe.receiveMessage().failure())
        .isEqualTo("beta has a different C library (debian-glibc-2.41)");
    fixture.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), null, "out", replyProbe.ref()));
    assertThat(fixture.drainSingleMove().target())
        .as("another build of the same C library is compatible")
        .isEqualTo(GAMMA);
  }

  @Test
  void reportsNoHostLeftWhenAllLabeledNodesRejectJob() {
    addLabelToGamma();
    enqueueJob(GAMMA);
    assertThat(fixture.drainHomeCommands()).contains(new BooksCommand.NoHostLeft(1, Set.of(GAMMA)));
  }
}
