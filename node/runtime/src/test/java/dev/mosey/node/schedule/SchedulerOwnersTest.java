package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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
class SchedulerOwnersTest {
  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory, FreezeRules.NEVER).start();
    say("45 go come");
    bench.host(); // discard the initial mode notification
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private void say(String rule) {
    Map<String, String> values = Map.of("cluster.bio", "beta,gamma", "partner.main.bio", rule);
    bench.scheduler.tell(new Scheduler.TunesChanged(new TuneSet(1, ALPHA, values)));
  }

  /** Fills the node with one guest from beta and one local task. */
  private void full(MoveMode mode) {
    List<ProcessHost.GuestView> guests = new ArrayList<>();
    guests.add(guest(BETA, 1, mode));
    guests.add(guest(ALPHA, 2, MoveMode.CHECKPOINT));
    bench.guests(new ProcessHost.Guests(guests, Resources.NONE, 0, 0, Map.of(ALPHA, 1L, BETA, 1L)));
  }

  private static ProcessHost.GuestView guest(NodeName home, int number, MoveMode mode) {
    return new ProcessHost.GuestView(
        new ProcessId(home, number, ProcessId.SINGLE),
        1,
        GuestSamples.spec(mode, Resources.of(1, 1)),
        Phase.RUNNING,
        SchedulerFixture.WALL,
        0,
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
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 1, Set.of()));
    return bench.placed();
  }

  private List<Invitation> invitations(NodeName home) {
    return bench.sent().stream()
        .filter(sent -> sent.to().equals(home) && sent.message() instanceof Invitation)
        .map(sent -> (Invitation) sent.message())
        .toList();
  }

  @Test
  void aPartnersGuestLeavesForTheNodesOwnWorkToWhereThereIsRoom() {
    bench.waiting(ALPHA, 1).members(1, 1, 1);
    full(MoveMode.CHECKPOINT);
    bench.pass(1_200);
    List<ProcessHost.Command> told = bench.host();
    assertThat(told).hasSize(1);
    assertThat(told.getFirst())
        .isInstanceOfSatisfying(
            ProcessHost.MoveOut.class,
            out -> {
              assertThat(out.id().home()).isEqualTo(BETA);
              assertThat(out.reason()).isEqualTo("owner");
            });
    bench.pass(3_000);
    assertThat(bench.host()).as("one pending task preempts only one guest").isEmpty();
  }

  @Test
  void itWaitsFrozenWhereNoOtherNodeHasRoom() {
    bench.slots(0).waiting(ALPHA, 1).members(1, 1, 1);
    full(MoveMode.CHECKPOINT);
    bench.pass(1_200);
    assertThat(bench.host())
        .containsExactly(
            new ProcessHost.Freeze(new ProcessId(BETA, 1, ProcessId.SINGLE), FrozenBy.OWNER));
  }

  @Test
  void whatWouldLoseItsWorkStays() {
    for (MoveMode mode : List.of(MoveMode.NEVER, MoveMode.RESTART)) {
      bench.slots(0).waiting(ALPHA, 1).members(1, 1, 1);
      full(mode);
      bench.pass(3_000);
      assertThat(bench.host()).isEmpty();
    }
  }

  @Test
  void nobodyLeavesForAPartner() {
    bench.waiting(BETA, 5).members(1, 1, 1);
    full(MoveMode.CHECKPOINT);
    bench.pass(3_000);
    assertThat(bench.host()).isEmpty();
  }

  @Test
  void whatIsFreeIsNotOfferedToAPartnerWhileOwnWorkWaits() {
    bench.waiting(ALPHA, 1).members(1, 1, 1);
    bench.guests(GuestSamples.running(1, 3, SchedulerFixture.WALL));
    bench.pass(1_200);
    bench.sent();
    bench.pass(2_500);
    assertThat(invitations(GAMMA)).allMatch(invitation -> invitation.slots() == 0);
    bench.waiting(ALPHA, 0).loads(1, 1, 1);
    bench.pass(4_500);
    assertThat(invitations(GAMMA)).anyMatch(invitation -> invitation.slots() > 0);
  }

  @Test
  void whoMustNotComeIsNotInvited() {
    say("45 go no-come");
    bench.members(1, 1, 1);
    bench.guests(GuestSamples.running(1, 3, SchedulerFixture.WALL));
    bench.pass(4_500);
    assertThat(invitations(BETA)).allMatch(invitation -> invitation.slots() == 0);
    bench.enquire(BETA);
    assertThat(invitations(BETA)).hasSize(1).allMatch(invitation -> invitation.slots() == 0);
  }

  @Test
  void nothingIsPlacedWhereItMustNotGo() {
    say("45 no-go come");
    bench.members(1, 1, 1);
    bench.invite(BETA, 1, 0, 4);
    assertThat(place(1)).isEmpty();
    say("45 go come");
    assertThat(place(2)).isNotEmpty().allMatch(task -> task.host().node().equals(BETA));
  }
}
