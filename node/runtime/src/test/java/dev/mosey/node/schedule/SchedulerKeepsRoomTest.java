package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.RoomWish;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests reserving capacity for the first queued job that fits on no node. */
class SchedulerKeepsRoomTest {
  private static final Resources FOUR = Resources.of(4, 1);

  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start().slots(4).members(3, 1, 0);
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private void hear(Enquiry enquiry) {
    bench.scheduler.tell(new Scheduler.Received(new Envelope(new HostId(BETA, 1), ALPHA, enquiry)));
  }

  private Invitation lastTo(NodeName node) {
    bench.pass(100);
    return bench.sent().stream()
        .filter(sent -> sent.to().equals(node) && sent.message() instanceof Invitation)
        .map(sent -> (Invitation) sent.message())
        .reduce((before, last) -> last)
        .orElseThrow();
  }

  @Test
  void whatIsKeptForOneHomeIsNotOfferedToAnother() {
    bench.guests(GuestSamples.running(3, 1, WALL));
    assertThat(lastTo(GAMMA).slots()).isEqualTo(1);
    JobId job = new JobId(BETA, 7);
    hear(new Enquiry(new RoomWish(job, FOUR, 50, 60_000)));
    Invitation others = lastTo(GAMMA);
    assertThat(others.slots()).isZero();
    assertThat(others.kept().job()).isEqualTo(job);
    assertThat(others.kept().slots()).isEqualTo(1);
    hear(new Enquiry());
    assertThat(lastTo(GAMMA).slots()).isEqualTo(1);
  }

  @Test
  void aWishThatIsNotRepeatedLapses() {
    bench.guests(GuestSamples.running(3, 1, WALL));
    hear(new Enquiry(new RoomWish(new JobId(BETA, 7), FOUR, 50, 60_000)));
    assertThat(lastTo(GAMMA).slots()).isZero();
    bench.pass(13_000);
    assertThat(lastTo(GAMMA).slots()).isEqualTo(1);
  }

  @Test
  void theHostHearsForWhatRoomIsKeptAndWhenNoMore() {
    bench.guests(GuestSamples.running(3, 1, WALL));
    RoomWish wish = new RoomWish(new JobId(BETA, 7), FOUR, 50, 60_000);
    hear(new Enquiry(wish));
    bench.pass(3_000);
    hear(new Enquiry(wish));
    bench.pass(13_000);
    assertThat(bench.host())
        .filteredOn(ProcessHost.KeepRoom.class::isInstance)
        .containsExactly(
            new ProcessHost.KeepRoom(new RoomWish(wish.job(), FOUR, 50, 0)),
            new ProcessHost.KeepRoom(null));
  }

  @Test
  void whatIsOnItsWayToHereHasNotEndedYet() {
    JobSpec hour = GuestSamples.spec(MoveMode.NEVER, Resources.of(3, 1), 3_600_000);
    bench.guests(
        GuestSamples.of(
            List.of(new GuestView(GuestSamples.id(1), 1, hour, Phase.ARRIVING, 0, 0, 0, 0)), 1));
    hear(new Enquiry(new RoomWish(new JobId(BETA, 7), FOUR, 50, 60_000)));
    assertThat(lastTo(GAMMA).kept().startsInMillis()).isEqualTo(3_600_000);
  }

  @Test
  void whoDeclinesTheBalancerIsStillAskedToTakeWhatMustLeave() {
    bench.scheduler.tell(new Scheduler.MembersChanged(Set.of(ALPHA, BETA), Set.of()));
    bench.loads(3, 0, 0);
    bench.guests(GuestSamples.running(2, 0, WALL - 600_000));
    bench.pass(1_000);
    MoveOut move = bench.move();
    assertThat(move.target()).isEqualTo(BETA);
    HostId beta = new HostId(BETA, 1);
    move.replyTo().tell(new MoveOutcome(move.id(), beta, "beta keeps its room", 0, 0));
    bench.loads(3, 0, 0);
    bench.pass(1_000);
    assertThat(bench.moves()).isEmpty();
    assertThat(bench.read(view -> view.stay(GuestSamples.id(2))).orElseThrow().reason())
        .isEqualTo(StayReason.NO_ROOM);
    bench.scheduler.tell(
        new Scheduler.Evacuate(
            "drain", id -> true, bench.kit.<Scheduler.Evacuated>createTestProbe().ref()));
    assertThat(bench.moves()).hasSize(2).allMatch(each -> each.target().equals(BETA));
  }

  private void queue(Resources... requests) {
    List<QueueHead> heads =
        IntStream.range(0, requests.length)
            .mapToObj(
                i ->
                    new QueueHead(
                        new JobId(ALPHA, i + 1),
                        GuestSamples.spec(MoveMode.NEVER, requests[i]),
                        List.of(Run.of(0)),
                        1,
                        50,
                        i,
                        WALL,
                        Set.of(ALPHA, GAMMA)))
            .toList();
    bench.scheduler.tell(new Scheduler.QueueChanged(heads, heads.size(), Set.of()));
  }

  private List<Enquiry> asked() {
    return bench.sent().stream()
        .filter(sent -> sent.to().equals(BETA) && sent.message() instanceof Enquiry)
        .map(sent -> (Enquiry) sent.message())
        .toList();
  }

  @Test
  void aHomeWishesRoomForItsFirstThatFitsNowhereUntilThatIsGone() {
    bench.invite(BETA, 1, 0, 1);
    queue(FOUR, FOUR);
    List<Enquiry> asked = asked();
    assertThat(asked).hasSize(1);
    assertThat(asked.getFirst().wish().job()).isEqualTo(new JobId(ALPHA, 1));
    queue();
    assertThat(asked()).containsExactly(new Enquiry());
  }

  @Test
  void whatAnyFreeSlotIsEnoughForNeedsNoRoomKept() {
    queue(Resources.NONE);
    assertThat(asked()).isEmpty();
  }
}
