package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.node.schedule.Scheduler.EvacuationResult;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Invitation;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pekko.actor.testkit.typed.javadsl.LoggingTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SchedulerTest {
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

  private static QueueHead head(long job, int tasks, NodeName... excludedNodes) {
    return new QueueHead(
        new JobId(ALPHA, job),
        GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
        List.of(new Run(0, tasks - 1)),
        tasks,
        50,
        0,
        0,
        Set.of(excludedNodes));
  }

  private void setQueue(QueueHead... heads) {
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(heads), 100, Set.of()));
  }

  private Map<NodeName, Integer> placementsByNode() {
    Map<NodeName, Integer> counts = new HashMap<>();
    for (Assignment assignment : fixture.drainPlacements()) {
      counts.merge(assignment.host().node(), assignment.size(), Integer::sum);
    }
    return counts;
  }

  private static MoveOutcome success(MoveOut move) {
    return new MoveOutcome(move.id(), new HostId(move.target(), 1), null, 120, 0);
  }

  private static MoveOutcome failure(MoveOut move) {
    return MoveOutcome.refused(move.id(), "the target declined");
  }

  @Test
  void logsUnknownMessageType() {
    Envelope unknownMessage =
        new Envelope(new HostId(BETA, 1), ALPHA, new CallAnswer(1, 200, null));
    LoggingTestKit.warn("event=unknown-message message=call-answer/1")
        .expect(
            fixture.testKit.system(),
            () -> {
              fixture.scheduler.tell(new Scheduler.Received(unknownMessage));
              return fixture;
            });
  }

  @Test
  void placesPendingTasksOnOfferedCapacityImmediately() {
    fixture.withMembers(0, 0, 0);
    fixture.offerCapacity(BETA, 1, 0, 4);
    fixture.offerCapacity(GAMMA, 1, 0, 4);
    setQueue(head(1, 6));
    assertThat(placementsByNode()).isEqualTo(Map.of(BETA, 3, GAMMA, 3));
    // The home repeats the same queue before it has committed the placement. No task may be placed
    // twice.
    setQueue(head(1, 6));
    assertThat(fixture.drainPlacements()).isEmpty();
    setQueue(head(2, 5));
    assertThat(placementsByNode()).as("two slots are left").isEqualTo(Map.of(BETA, 1, GAMMA, 1));
  }

  @Test
  void capacityOfferTriggersPlacement() {
    fixture.withMembers(0, 0, 0);
    setQueue(head(1, 3));
    assertThat(fixture.drainPlacements()).isEmpty();
    fixture.offerCapacity(BETA, 1, 0, 2);
    assertThat(placementsByNode()).isEqualTo(Map.of(BETA, 2));
  }

  @Test
  void placesNothingOnUnreachableNode() {
    fixture.withMembers(0, 0, 0);
    fixture.scheduler.tell(new Scheduler.MembersChanged(Set.of(ALPHA, BETA, GAMMA), Set.of(BETA)));
    fixture.offerCapacity(BETA, 1, 0, 4);
    setQueue(head(1, 2));
    assertThat(fixture.drainPlacements()).isEmpty();
  }

  @Test
  void notifiesHomeWhenAllNodesRejectJob() {
    fixture.withMembers(0, 0, 0);
    setQueue(head(1, 2, ALPHA, GAMMA));
    assertThat(fixture.drainHomeCommands()).as("beta has not rejected the job").isEmpty();
    fixture.scheduler.tell(new Scheduler.MembersChanged(Set.of(ALPHA, BETA, GAMMA), Set.of(BETA)));
    assertThat(fixture.drainHomeCommands()).as("beta may come back").isEmpty();
    setQueue(head(1, 2, ALPHA, BETA, GAMMA));
    assertThat(fixture.drainHomeCommands())
        .contains(new BooksCommand.NoHostLeft(1, Set.of(ALPHA, BETA, GAMMA)))
        .hasOnlyElementsOfType(BooksCommand.NoHostLeft.class);
  }

  @Test
  void offersCapacityLocallyAndSendsOffersOnlyToPeers() {
    fixture.withMembers(0, 0, 0);
    fixture.publishGuests(GuestSamples.running(0, 4, LONG_AGO));
    setQueue(head(1, 2));
    assertThat(placementsByNode()).isEqualTo(Map.of(ALPHA, 2));
    Map<NodeName, Integer> slots = new HashMap<>();
    for (SchedulerFixture.SentMessage outgoing : fixture.drainSentMessages()) {
      slots.put(outgoing.to(), ((Invitation) outgoing.message()).slots());
    }
    assertThat(slots).containsOnlyKeys(BETA, GAMMA);
  }

  @Test
  void rateLimitsCapacityOffersToIdleHomes() {
    fixture.withMembers(0, 0, 0);
    for (int i = 0; i < 50; i++) {
      fixture.publishGuests(GuestSamples.running(0, i, LONG_AGO));
    }
    List<SchedulerFixture.SentMessage> messages = new ArrayList<>(fixture.drainSentMessages());
    fixture.advanceTime(100);
    messages.addAll(fixture.drainSentMessages());
    assertThat(messages).as("offers are rate-limited while slots are free").hasSizeLessThan(10);
    fixture.advanceTime(2_000);
    messages.addAll(fixture.drainSentMessages());
    assertThat(((Invitation) messages.getLast().message()).slots()).isEqualTo(49);
  }

  @Test
  void notifiesIdleHomeImmediatelyWhenCapacityRunsOutOrReturns() {
    fixture.withMembers(0, 0, 0);
    for (int slots : new int[] {3, 0, 2}) {
      fixture.publishGuests(GuestSamples.running(0, slots, LONG_AGO));
      fixture.advanceTime(100);
      assertThat(((Invitation) fixture.drainSentMessages().getLast().message()).slots())
          .isEqualTo(slots);
    }
  }

  @Test
  void limitsConcurrentMigrations() {
    fixture.withMembers(24, 0, 0);
    fixture.publishGuests(GuestSamples.running(24, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    List<MoveOut> firstRound = fixture.drainMoves();
    assertThat(firstRound).hasSize(8);
    assertThat(firstRound).extracting(MoveOut::target).contains(BETA, GAMMA);
    assertThat(firstRound).allMatch(move -> move.reason().equals("balance"));
    fixture.publishLoads(16, 4, 4);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).as("all migrations are still in progress").isEmpty();
    firstRound.get(0).replyTo().tell(success(firstRound.get(0)));
    firstRound.get(1).replyTo().tell(success(firstRound.get(1)));
    fixture.publishLoads(16, 4, 4);
    fixture.advanceTime(1_000);
    List<MoveOut> nextRound = fixture.drainMoves();
    assertThat(nextRound).hasSize(2).doesNotContainAnyElementsOf(firstRound);
    assertThat(nextRound).noneMatch(move -> move.id().equals(firstRound.getFirst().id()));
  }

  @Test
  void countsUnansweredMigrationsTowardsTargetLoad() {
    fixture.withMembers(6, 0, 0);
    fixture.publishGuests(GuestSamples.running(6, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    List<MoveOut> moves = new ArrayList<>(fixture.drainMoves());
    for (int second = 0; second < 5; second++) {
      // no target has accepted yet, so their loads are unchanged
      fixture.publishLoads(6 - moves.size(), 0, 0);
      fixture.advanceTime(1_000);
      moves.addAll(fixture.drainMoves());
    }
    assertThat(moves).as("each of the three nodes ends up with two tasks").hasSize(4);
  }

  @Test
  void recordsDecisionInputsOfMigrationInLedger() {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    MoveOut move = fixture.drainSingleMove();
    move.replyTo().tell(success(move));
    MoveView entry = fixture.read(view -> view.moves(null, 10)).getFirst();
    assertThat(entry.id()).isEqualTo("alpha.1");
    assertThat(entry.outcome()).isEqualTo("moved");
    assertThat(entry.pauseSeconds()).isEqualTo(0.12);
    assertThat(entry.reason()).isEqualTo("balance");
    assertThat(entry.predictedGainSeconds()).isPositive();
    assertThat(entry.figures())
        .containsKeys(
            "load_here", "load_there", "age_there_seconds", "cost_seconds", "differential");
    Map<String, Double> metrics = fixture.read(SchedulerView::metrics);
    assertThat(metrics)
        .containsEntry("mosey_moves_begun_total", 1.0)
        .containsEntry("mosey_moves_done_total", 1.0);
  }

  private static MoveOut migrateOneTask(SchedulerFixture fixture) {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    MoveOut move = fixture.drainSingleMove();
    move.replyTo().tell(success(move));
    fixture.publishGuests(GuestSamples.running(0, 0, LONG_AGO));
    return move;
  }

  @Test
  void recordsActualGainWhenMigratedTaskFinishes() {
    MoveOut move = migrateOneTask(fixture);
    for (int second = 0; second < 4; second++) {
      fixture.publishLoads(2, 1, 1);
      fixture.advanceTime(1_000);
    }
    assertThat(fixture.read(view -> view.moves(null, 10)).getFirst().realisedGainSeconds())
        .isNull();
    fixture.taskOutcomes.put(move.id(), new TaskOutcome(move.target(), fixture.wallMillis()));
    for (int second = 0; second < 6; second++) {
      fixture.publishLoads(2, 1, 1);
      fixture.advanceTime(1_000);
    }
    List<MoveView> entries = fixture.read(view -> view.moves(null, 10));
    assertThat(entries).as("one ledger entry per migration").hasSize(1);
    // Alpha would have a load of 3. The target has 1, counted as 2 until its reports must include
    // the new task.
    assertThat(entries.getFirst().realisedGainSeconds()).isBetween(0.5 * 4, 2.0 * 4);
    assertThat(entries.getFirst().figures()).containsKey("watched_seconds");
    assertThat(fixture.read(SchedulerView::metrics)).containsEntry("mosey_moves_judged_total", 1.0);
    assertThat(fixture.read(SchedulerView::migrationGainSummary)).startsWith("migrations saved ");
  }

  @Test
  void raisesAndReportsMarginAfterUnprofitableMigrations() {
    fixture.withMembers(30, 0, 0);
    for (int number = 1; number <= 8; number++) {
      fixture.publishGuests(
          GuestSamples.of(
              List.of(GuestSamples.guest(number, GuestActivity.RUNNING, MoveMode.LIVE, LONG_AGO)),
              4));
      fixture.publishLoads(30, 0, 0);
      fixture.advanceTime(1_000);
      MoveOut move = fixture.drainSingleMove();
      move.replyTo().tell(success(move));
      fixture.taskOutcomes.put(move.id(), new TaskOutcome(move.target(), fixture.wallMillis()));
    }
    fixture.publishGuests(GuestSamples.running(0, 0, LONG_AGO));
    for (int second = 0; second < 8; second++) {
      fixture.publishLoads(3, 0, 0);
      fixture.advanceTime(1_000);
    }
    assertThat(fixture.read(SchedulerView::metrics))
        .containsEntry("mosey_moves_judged_total", 8.0)
        .containsEntry("mosey_moves_caution", 2.0);
    assertThat(fixture.read(SchedulerView::migrationGainSummary))
        .startsWith("recent migrations saved less than predicted");
    assertThat(fixture.read(SchedulerView::marginFactor)).isGreaterThan(1);

    fixture.scheduler.tell(
        new Scheduler.TunesChanged(new TuneSet(1, BETA, Map.of("cost.margin", "30"))));
    fixture.publishGuests(GuestSamples.running(1, 0, fixture.wallMillis() - 6_000));
    fixture.publishLoads(30, 0, 0);
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves())
        .as("the gain is 40 times the cost, but 60 is required")
        .isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.CAUTIOUS);
  }

  @Test
  void backsOffAndRecordsReasonAfterFailedMigration() {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    MoveOut move = fixture.drainSingleMove();
    move.replyTo().tell(failure(move));
    fixture.publishLoads(3, 0, 0);
    fixture.advanceTime(3_000);
    assertThat(fixture.drainMoves()).isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.BACKING_OFF);
    assertThat(fixture.read(view -> view.moves(null, 1)).getFirst().outcome())
        .isEqualTo("the target declined");
    fixture.publishLoads(3, 0, 0);
    fixture.advanceTime(3_000);
    assertThat(fixture.drainMoves()).hasSize(1);
  }

  @Test
  void reportsWhyTaskIsNotMigrated() {
    fixture.withMembers(1, 1, 1);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.BELOW_DIFFERENTIAL);
    assertThat(
            fixture.read(view -> view.stayDecision(GuestSamples.id(9)).isPresent()).booleanValue())
        .isFalse();
  }

  @Test
  void appliesTunesInNextRound() {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.scheduler.tell(
        new Scheduler.TunesChanged(new TuneSet(1, BETA, Map.of("policy", "static"))));
    fixture.advanceTime(2_000);
    assertThat(fixture.drainMoves()).isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.POLICY_STATIC);
  }

  @Test
  void recordsTuneChangeOnceOnOriginatingNode() {
    setTune(4, ALPHA, "residency", "10"); // already in effect when the node started
    setTune(5, ALPHA, "residency", "20");
    setTune(5, ALPHA, "residency", "20");
    setTune(6, BETA, "residency", "30");
    setTune(7, ALPHA, "residency", "30"); // changes nothing
    List<MoveView> entries = fixture.read(view -> view.moves(null, 10));
    assertThat(entries).hasSize(1);
    assertThat(entries.getFirst().reason()).isEqualTo("tunes");
    assertThat(entries.getFirst().from()).isEqualTo("alpha");
    assertThat(entries.getFirst().outcome()).isEqualTo("residency 10 -> 20, by ann");
    assertThat(entries.getFirst().figures()).containsEntry("version", 5.0);
  }

  private void setTune(long version, NodeName origin, String name, String value) {
    fixture.scheduler.tell(
        new Scheduler.TunesChanged(new TuneSet(version, origin, "ann", Map.of(name, value))));
  }

  @Test
  void manualMigrationIgnoresLoadAndReportsOutcome() {
    fixture.withMembers(0, 5, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, WALL_START_MILLIS));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), BETA, "hand", replyProbe.ref()));
    MoveOut move = fixture.drainSingleMove();
    assertThat(move.target()).isEqualTo(BETA);
    assertThat(move.reason()).isEqualTo("hand");
    move.replyTo().tell(success(move));
    replyProbe.expectMessage(success(move));
  }

  @Test
  void recordsMigrationDowntime() {
    fixture.withMembers(0, 5, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, WALL_START_MILLIS));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), BETA, "hand", replyProbe.ref()));
    MoveOut move = fixture.drainSingleMove();
    move.replyTo().tell(success(move));
    double seconds = replyProbe.receiveMessage().pauseMillis() / 1_000;

    assertThat(seconds).isPositive();
    assertThat(fixture.read(SchedulerView::metrics))
        .containsEntry("mosey_migration_downtime_seconds_count", 1.0)
        .containsEntry("mosey_migration_downtime_seconds_sum", seconds);
  }

  @Test
  void manualMigrationWithoutTargetPicksBestPeer() {
    fixture.withMembers(0, 5, 0.5);
    fixture.publishGuests(GuestSamples.running(1, 0, WALL_START_MILLIS));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Move(GuestSamples.id(1), null, "out", replyProbe.ref()));
    assertThat(fixture.drainSingleMove().target()).isEqualTo(GAMMA);
  }

  @Test
  void manualMigrationObeysExcludedNodesButReplacesNamedNodes() {
    fixture.withMembers(0, 0, 0);
    JobSpec spec =
        GuestSamples.spec(MoveMode.RESTART, Resources.NONE).toBuilder()
            .on(List.of(ALPHA))
            .not(List.of(BETA))
            .build();
    ProcessId id = GuestSamples.id(1);
    GuestView guest =
        new GuestView(id, 1, spec, GuestActivity.RUNNING, WALL_START_MILLIS, CpuUsage.NONE, 0, 0);
    fixture.publishGuests(GuestSamples.of(List.of(guest), 4));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();

    fixture.scheduler.tell(new Scheduler.Move(id, BETA, "hand", replyProbe.ref()));
    assertThat(replyProbe.receiveMessage().failure())
        .isEqualTo(NodeReasons.named(BETA, NodeReasons.EXCLUDED).text());
    fixture.scheduler.tell(new Scheduler.Move(id, GAMMA, "hand", replyProbe.ref()));
    assertThat(fixture.drainSingleMove().target()).isEqualTo(GAMMA);
  }

  @Test
  void rejectsInvalidManualMigrations() {
    fixture.withMembers(0, 0, 0);
    fixture.publishGuests(
        GuestSamples.of(
            List.of(
                GuestSamples.guest(1, GuestActivity.RUNNING, MoveMode.NEVER, WALL_START_MILLIS),
                GuestSamples.guest(2, GuestActivity.PREPARING, MoveMode.LIVE, WALL_START_MILLIS),
                GuestSamples.guest(3, GuestActivity.RUNNING, MoveMode.LIVE, WALL_START_MILLIS)),
            4));
    TestProbe<MoveOutcome> replyProbe = fixture.testKit.createTestProbe();
    record Case(int id, NodeName target, String message) {}
    for (Case testCase :
        List.of(
            new Case(1, BETA, "migration is off for this job"),
            new Case(2, BETA, "the task is still starting or is already migrating"),
            new Case(3, ALPHA, "already"),
            new Case(3, NodeName.of("delta"), "delta is unreachable or not a cluster member"),
            new Case(9, BETA, "the task is still starting or is already migrating"))) {
      fixture.scheduler.tell(
          new Scheduler.Move(
              GuestSamples.id(testCase.id()), testCase.target(), "hand", replyProbe.ref()));
      assertThat(replyProbe.receiveMessage().failure()).contains(testCase.message());
    }
    assertThat(fixture.drainMoves()).isEmpty();
  }

  @Test
  void evacuatesMovableTasksAndReportsRemainingTasks() {
    fixture.withMembers(0, 0, 0);
    fixture.publishGuests(
        GuestSamples.of(
            List.of(
                GuestSamples.guest(1, GuestActivity.RUNNING, MoveMode.NEVER, WALL_START_MILLIS),
                GuestSamples.guest(2, GuestActivity.RUNNING, MoveMode.LIVE, WALL_START_MILLIS),
                GuestSamples.guest(3, GuestActivity.RUNNING, MoveMode.RESTART, WALL_START_MILLIS)),
            4));
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Evacuate("expel", id -> true, replyProbe.ref()));
    List<MoveOut> moves = fixture.drainMoves();
    assertThat(moves).hasSize(2).allMatch(move -> move.reason().equals("expel"));
    assertThat(fixture.drainModes()).containsExactly(Mode.OPEN, Mode.DRAINING);
    moves.forEach(move -> move.replyTo().tell(success(move)));
    EvacuationResult result = replyProbe.receiveMessage();
    assertThat(result.remainingTasks())
        .containsExactly(Map.entry(GuestSamples.id(1), Stay.because(StayReason.CANNOT_MOVE)));
    assertThat(result.outcomes()).hasSize(2);
    assertThat(fixture.drainModes()).containsExactly(Mode.OPEN);
  }

  @Test
  void evacuationTimesOutWithoutTarget() {
    publishLiveGuest(GuestActivity.RUNNING);
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Evacuate("drain", id -> true, replyProbe.ref()));
    fixture.advanceTime(9_000);
    replyProbe.expectNoMessage();
    fixture.advanceTime(2_000);
    assertThat(replyProbe.receiveMessage().remainingTasks())
        .containsExactly(Map.entry(GuestSamples.id(2), Stay.because(StayReason.NO_FRESH_PEER)));
  }

  @Test
  void evacuationWaitsForArrivingTask() {
    fixture.withMembers(0, 0, 0);
    publishLiveGuest(GuestActivity.ARRIVING);
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Evacuate("drain", id -> true, replyProbe.ref()));
    replyProbe.expectNoMessage();

    publishLiveGuest(GuestActivity.RUNNING);
    assertThat(fixture.drainSingleMove().id()).isEqualTo(GuestSamples.id(2));
  }

  @Test
  void evacuationHonorsCustomTimeout() {
    publishLiveGuest(GuestActivity.RUNNING);
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    Duration timeout = Duration.ofSeconds(20);
    fixture.scheduler.tell(
        new Scheduler.Evacuate("expel", id -> true, timeout, null, replyProbe.ref()));
    fixture.advanceTime(19_000);
    replyProbe.expectNoMessage();
    fixture.advanceTime(2_000);
    assertThat(replyProbe.receiveMessage().remainingTasks()).containsOnlyKeys(GuestSamples.id(2));
  }

  @Test
  void evacuationGivesUpAfterThreeFailedMigrations() {
    fixture.withMembers(0, 0, 0);
    publishLiveGuest(GuestActivity.RUNNING);
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(new Scheduler.Evacuate("drain", id -> true, replyProbe.ref()));
    MoveOut firstMove = fixture.drainSingleMove();
    firstMove.replyTo().tell(failure(firstMove));
    MoveOut secondMove = fixture.drainSingleMove();
    assertThat(secondMove.target())
        .as("the retry uses another target")
        .isNotEqualTo(firstMove.target());
    secondMove.replyTo().tell(failure(secondMove));
    fixture.advanceTime(6_000);
    fixture.publishLoads(0, 0, 0);
    fixture.advanceTime(1_000);
    MoveOut thirdMove = fixture.drainSingleMove();
    thirdMove.replyTo().tell(failure(thirdMove));
    assertThat(replyProbe.receiveMessage().remainingTasks()).containsOnlyKeys(GuestSamples.id(2));
  }

  @Test
  void migrationWithoutResultTimesOut() {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(1, 0, LONG_AGO));
    fixture.advanceTime(1_000);
    assertThat(fixture.drainMoves()).hasSize(1);
    fixture.jumpClock(600_000);
    fixture.advanceTime(1_000);
    assertThat(fixture.read(view -> view.moves(null, 1)).getFirst().outcome())
        .contains("timed out waiting for the result of the migration");
    assertThat(fixture.read(SchedulerView::metrics)).containsEntry("mosey_moves_under_way", 0.0);
  }

  @Test
  void reportsBestNodeAndPlacementCandidates() {
    fixture.withMembers(3, 0.5, 2);
    fixture.offerCapacity(BETA, 1, 0, 2);
    assertThat(
            fixture
                .read(view -> view.bestNodes(Resources.NONE, 1, Eligibility.ANY_NODE))
                .getFirst()
                .node())
        .isEqualTo(BETA);
    List<WhyView.Candidate> candidates =
        fixture.read(view ->
            view.candidates(
                null, GuestSamples.spec(MoveMode.NEVER, Resources.NONE), Map.of(), null));
    assertThat(candidates)
        .extracting(candidate -> candidate.node() + " " + candidate.could())
        .containsExactly("alpha false", "beta true", "gamma false");
  }

  private void publishLiveGuest(GuestActivity phase) {
    fixture.publishGuests(
        GuestSamples.of(
            List.of(GuestSamples.guest(2, phase, MoveMode.LIVE, WALL_START_MILLIS)), 4));
  }

  @Test
  void evacuationRepliesInTimeAndContinues() {
    fixture.withMembers(0, 0, 0);
    publishLiveGuest(GuestActivity.RUNNING);
    TestProbe<EvacuationResult> replyProbe = fixture.testKit.createTestProbe();
    fixture.scheduler.tell(
        new Scheduler.Evacuate("drain", id -> true, null, Duration.ofSeconds(1), replyProbe.ref()));
    MoveOut move = fixture.drainSingleMove();
    fixture.advanceTime(2_000);
    assertThat(replyProbe.receiveMessage().remainingTasks())
        .containsExactly(Map.entry(move.id(), Stay.because(StayReason.NOT_SETTLED)));
    move.replyTo().tell(failure(move));
    MoveOut retry = fixture.drainSingleMove();
    retry.replyTo().tell(success(retry));
    replyProbe.expectNoMessage();
  }
}
