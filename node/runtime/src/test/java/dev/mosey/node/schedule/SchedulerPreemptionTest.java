package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Invitation;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests preemption and access between partner clusters. Alpha is the only node of cluster main;
 * beta and gamma form cluster bio, a partner with priority 45.
 */
class SchedulerPreemptionTest {
  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory, FreezeRules.NEVER).start();
    setPartnerRule("45 go come");
    fixture.drainHostCommands(); // discard the initial mode notification
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void setPartnerRule(String rule) {
    Map<String, String> values = Map.of("cluster.bio", "beta,gamma", "partner.main.bio", rule);
    fixture.scheduler.tell(new Scheduler.TunesChanged(new TuneSet(1, ALPHA, values)));
  }

  /** Fills the node with one guest from beta and one local task. */
  private void fillNode(MoveMode mode) {
    List<GuestView> guests = new ArrayList<>();
    guests.add(guest(BETA, 1, mode));
    guests.add(guest(ALPHA, 2, MoveMode.CHECKPOINT));
    fixture.publishGuests(new Guests(guests, Resources.NONE, 0, 0, Map.of(ALPHA, 1L, BETA, 1L)));
  }

  private static GuestView guest(NodeName home, int number, MoveMode mode) {
    return new GuestView(
        new ProcessId(home, number, ProcessId.SINGLE),
        1,
        GuestSamples.spec(mode, Resources.of(1, 1)),
        GuestActivity.RUNNING,
        SchedulerFixture.WALL_START_MILLIS,
        GuestSamples.using(0),
        1 << 20,
        1 << 16);
  }

  /** Queues a new job on alpha and returns its placements. */
  private List<Assignment> place(int job) {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, job),
            GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
            List.of(new Run(0, 0)),
            1,
            50,
            0,
            0,
            Set.of());
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 1, Set.of()));
    return fixture.drainPlacements();
  }

  private List<Invitation> offersTo(NodeName home) {
    return fixture.drainSentMessages().stream()
        .filter(outgoing -> outgoing.to().equals(home) && outgoing.message() instanceof Invitation)
        .map(outgoing -> (Invitation) outgoing.message())
        .toList();
  }

  @Test
  void migratesPartnerGuestAwayForPendingLocalJob() {
    fixture.withPendingTasks(ALPHA, 1).withMembers(1, 1, 1);
    fillNode(MoveMode.CHECKPOINT);
    fixture.advanceTime(1_200);
    List<ProcessHost.Command> commands = fixture.drainHostCommands();
    assertThat(commands).hasSize(1);
    assertThat(commands.getFirst())
        .isInstanceOfSatisfying(
            ProcessHost.MoveOut.class,
            move -> {
              assertThat(move.id().home()).isEqualTo(BETA);
              assertThat(move.reason()).isEqualTo("owner");
            });
    fixture.advanceTime(3_000);
    assertThat(fixture.drainHostCommands())
        .as("one pending task preempts only one guest")
        .isEmpty();
  }

  @Test
  void freezesPartnerGuestWhenNoOtherNodeHasCapacity() {
    fixture.withSlots(0).withPendingTasks(ALPHA, 1).withMembers(1, 1, 1);
    fillNode(MoveMode.CHECKPOINT);
    fixture.advanceTime(1_200);
    assertThat(fixture.drainHostCommands())
        .containsExactly(
            new ProcessHost.Freeze(new ProcessId(BETA, 1, ProcessId.SINGLE), FrozenBy.OWNER));
  }

  @Test
  void doesNotPreemptGuestThatWouldLoseProgress() {
    for (MoveMode mode : List.of(MoveMode.NEVER, MoveMode.RESTART)) {
      fixture.withSlots(0).withPendingTasks(ALPHA, 1).withMembers(1, 1, 1);
      fillNode(mode);
      fixture.advanceTime(3_000);
      assertThat(fixture.drainHostCommands()).isEmpty();
    }
  }

  @Test
  void doesNotPreemptForPartnerJobs() {
    fixture.withPendingTasks(BETA, 5).withMembers(1, 1, 1);
    fillNode(MoveMode.CHECKPOINT);
    fixture.advanceTime(3_000);
    assertThat(fixture.drainHostCommands()).isEmpty();
  }

  @Test
  void offersNoCapacityToPartnerWhileLocalJobsArePending() {
    fixture.withPendingTasks(ALPHA, 1).withMembers(1, 1, 1);
    fixture.publishGuests(GuestSamples.running(1, 3, SchedulerFixture.WALL_START_MILLIS));
    fixture.advanceTime(1_200);
    fixture.drainSentMessages();
    fixture.advanceTime(2_500);
    assertThat(offersTo(GAMMA)).allMatch(invitation -> invitation.slots() == 0);
    fixture.withPendingTasks(ALPHA, 0).publishLoads(1, 1, 1);
    fixture.advanceTime(4_500);
    assertThat(offersTo(GAMMA)).anyMatch(invitation -> invitation.slots() > 0);
  }

  @Test
  void offersNoCapacityWhenPartnerRuleForbidsIncomingTasks() {
    setPartnerRule("45 go no-come");
    fixture.withMembers(1, 1, 1);
    fixture.publishGuests(GuestSamples.running(1, 3, SchedulerFixture.WALL_START_MILLIS));
    fixture.advanceTime(4_500);
    assertThat(offersTo(BETA)).allMatch(invitation -> invitation.slots() == 0);
    fixture.probeFrom(BETA);
    assertThat(offersTo(BETA)).hasSize(1).allMatch(invitation -> invitation.slots() == 0);
  }

  @Test
  void placesNothingWhenPartnerRuleForbidsOutgoingTasks() {
    setPartnerRule("45 no-go come");
    fixture.withMembers(1, 1, 1);
    fixture.offerCapacity(BETA, 1, 0, 4);
    assertThat(place(1)).isEmpty();
    setPartnerRule("45 go come");
    assertThat(place(2)).isNotEmpty().allMatch(assignment -> assignment.host().node().equals(BETA));
  }
}
