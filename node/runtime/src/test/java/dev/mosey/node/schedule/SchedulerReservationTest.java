package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.load.CpuUsage;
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
class SchedulerReservationTest {
  private static final Resources FOUR_CORES = Resources.of(4, 1);

  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start().withSlots(4).withMembers(3, 1, 0);
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void receiveFromBeta(Enquiry probe) {
    fixture.scheduler.tell(new Scheduler.Received(new Envelope(new HostId(BETA, 1), ALPHA, probe)));
  }

  private Invitation lastOfferTo(NodeName node) {
    fixture.advanceTime(100);
    return fixture.drainSentMessages().stream()
        .filter(outgoing -> outgoing.to().equals(node) && outgoing.message() instanceof Invitation)
        .map(outgoing -> (Invitation) outgoing.message())
        .reduce((previous, last) -> last)
        .orElseThrow();
  }

  @Test
  void doesNotOfferReservedCapacityToOtherHomes() {
    fixture.publishGuests(GuestSamples.running(3, 1, WALL_START_MILLIS));
    assertThat(lastOfferTo(GAMMA).slots()).isEqualTo(1);
    JobId job = new JobId(BETA, 7);
    receiveFromBeta(new Enquiry(new RoomWish(job, FOUR_CORES, 50, 60_000)));
    Invitation gammaOffer = lastOfferTo(GAMMA);
    assertThat(gammaOffer.slots()).isZero();
    assertThat(gammaOffer.kept().job()).isEqualTo(job);
    assertThat(gammaOffer.kept().slots()).isEqualTo(1);
    receiveFromBeta(new Enquiry());
    assertThat(lastOfferTo(GAMMA).slots()).isEqualTo(1);
  }

  @Test
  void reservationExpiresUnlessRenewed() {
    fixture.publishGuests(GuestSamples.running(3, 1, WALL_START_MILLIS));
    receiveFromBeta(new Enquiry(new RoomWish(new JobId(BETA, 7), FOUR_CORES, 50, 60_000)));
    assertThat(lastOfferTo(GAMMA).slots()).isZero();
    fixture.advanceTime(13_000);
    assertThat(lastOfferTo(GAMMA).slots()).isEqualTo(1);
  }

  @Test
  void notifiesHostWhenReservationStartsAndEnds() {
    fixture.publishGuests(GuestSamples.running(3, 1, WALL_START_MILLIS));
    RoomWish request = new RoomWish(new JobId(BETA, 7), FOUR_CORES, 50, 60_000);
    receiveFromBeta(new Enquiry(request));
    fixture.advanceTime(3_000);
    receiveFromBeta(new Enquiry(request));
    fixture.advanceTime(13_000);
    assertThat(fixture.drainHostCommands())
        .filteredOn(ProcessHost.ReserveCapacity.class::isInstance)
        .containsExactly(
            new ProcessHost.ReserveCapacity(new RoomWish(request.job(), FOUR_CORES, 50, 0)),
            new ProcessHost.ReserveCapacity(null));
  }

  @Test
  void reservationStartTimeAccountsForIncomingMigration() {
    JobSpec oneHourSpec = GuestSamples.spec(MoveMode.NEVER, Resources.of(3, 1), 3_600_000);
    fixture.publishGuests(
        GuestSamples.of(
            List.of(
                new GuestView(
                    GuestSamples.id(1),
                    1,
                    oneHourSpec,
                    GuestActivity.ARRIVING,
                    0,
                    CpuUsage.NONE,
                    0,
                    0)),
            1));
    receiveFromBeta(new Enquiry(new RoomWish(new JobId(BETA, 7), FOUR_CORES, 50, 60_000)));
    assertThat(lastOfferTo(GAMMA).kept().startsInMillis()).isEqualTo(3_600_000);
  }

  @Test
  void evacuatesToNodeThatDeclinedBalancingMigration() {
    fixture.scheduler.tell(new Scheduler.MembersChanged(Set.of(ALPHA, BETA), Set.of()));
    fixture.publishLoads(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(2, 0, WALL_START_MILLIS - 600_000));
    fixture.advanceTime(1_000);
    MoveOut move = fixture.drainSingleMove();
    assertThat(move.target()).isEqualTo(BETA);
    HostId beta = new HostId(BETA, 1);
    move.replyTo().tell(new MoveOutcome(move.id(), beta, "beta keeps its room", 0, 0));
    fixture.publishLoads(3, 0, 0);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(2))).orElseThrow().reason())
        .isEqualTo(StayReason.NO_ROOM);
    fixture.scheduler.tell(
        new Scheduler.Evacuate(
            "drain",
            id -> true,
            fixture.testKit.<Scheduler.EvacuationResult>createTestProbe().ref()));
    assertThat(fixture.drainMoves())
        .hasSize(2)
        .allMatch(migration -> migration.target().equals(BETA));
  }

  private void setQueue(Resources... requests) {
    List<QueueHead> heads =
        IntStream.range(0, requests.length)
            .mapToObj(i ->
                new QueueHead(
                    new JobId(ALPHA, i + 1),
                    GuestSamples.spec(MoveMode.NEVER, requests[i]),
                    List.of(Run.of(0)),
                    1,
                    50,
                    i,
                    WALL_START_MILLIS,
                    Set.of(ALPHA, GAMMA)))
            .toList();
    fixture.scheduler.tell(new Scheduler.QueueChanged(heads, heads.size(), Set.of()));
  }

  private List<Enquiry> probesToBeta() {
    return fixture.drainSentMessages().stream()
        .filter(outgoing -> outgoing.to().equals(BETA) && outgoing.message() instanceof Enquiry)
        .map(outgoing -> (Enquiry) outgoing.message())
        .toList();
  }

  @Test
  void requestsReservationForFirstBlockedJobUntilDequeued() {
    fixture.offerCapacity(BETA, 1, 0, 1);
    setQueue(FOUR_CORES, FOUR_CORES);
    List<Enquiry> probes = probesToBeta();
    assertThat(probes).hasSize(1);
    assertThat(probes.getFirst().wish().job()).isEqualTo(new JobId(ALPHA, 1));
    setQueue();
    assertThat(probesToBeta()).containsExactly(new Enquiry());
  }

  @Test
  void requestsNoReservationForJobThatFitsAnySlot() {
    setQueue(Resources.NONE);
    assertThat(probesToBeta()).isEmpty();
  }
}
