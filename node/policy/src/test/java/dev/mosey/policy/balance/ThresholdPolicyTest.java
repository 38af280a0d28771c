package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.ALPHA;
import static dev.mosey.policy.balance.BalanceFixtures.BETA;
import static dev.mosey.policy.balance.BalanceFixtures.GAMMA;
import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.closed;
import static dev.mosey.policy.balance.BalanceFixtures.id;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.onFirstHost;
import static dev.mosey.policy.balance.BalanceFixtures.withDirtyBytes;
import static dev.mosey.policy.balance.BalanceFixtures.withFlags;
import static dev.mosey.policy.balance.BalanceFixtures.withFreeMemory;
import static dev.mosey.policy.balance.BalanceFixtures.withNodeConstraints;
import static dev.mosey.policy.balance.BalanceFixtures.withRequest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ThresholdPolicyTest {
  private static BalanceDecision decide(BalanceInput input) {
    return decide(input, Tunes.DEFAULTS);
  }

  private static BalanceDecision decide(BalanceInput input, Tunes tunes) {
    return new ThresholdPolicy(tunes).decide(input, new SplittableRandom(1));
  }

  private static StayReason stayReason(BalanceDecision decision, int jobNumber) {
    return decision.stays().get(id(jobNumber)).reason();
  }

  private static Candidate[] candidates(int count, int residentSeconds) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(jobNumber -> candidate(jobNumber, residentSeconds))
        .toArray(Candidate[]::new);
  }

  @Test
  void migratesToLeastLoadedPeer() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 2), List.of(node("beta", 0.5), node("gamma", 0)), candidate(1, 60)));
    Departure departure = decision.departures().getFirst();
    assertThat(departure.target()).isEqualTo(GAMMA);
    assertThat(departure.reason()).isEqualTo("balance");
    assertThat(departure.gainSeconds()).as("60 s x (1 - 1/2)").isCloseTo(30, within(1e-9));
    assertThat(departure.costSeconds()).isCloseTo(0.5 + 65_536.0 / (50 << 20), within(1e-9));
    assertThat(departure.factors())
        .containsEntry("load_here", 2.0)
        .containsEntry("load_there_after", 1.0);
  }

  @Test
  void staysWhenBetterPeerIsStaleOrClosed() {
    BalanceDecision stale =
        decide(
            balanceInput(
                node("alpha", 4), List.of(node("beta", 0, 1, 1, 6_000)), candidate(1, 60)));
    assertThat(stale.departures()).isEmpty();
    assertThat(stayReason(stale, 1)).isEqualTo(StayReason.NO_FRESH_PEER);
    BalanceDecision blocked =
        decide(balanceInput(node("alpha", 4), List.of(closed(node("beta", 0))), candidate(1, 60)));
    assertThat(stayReason(blocked, 1)).isEqualTo(StayReason.NO_FRESH_PEER);
    assertThat(blocked.stays().get(id(1)).message()).isEqualTo("beta is not accepting guests");
  }

  @Test
  void requiresDifferentialAfterArrival() {
    // On one core a task adds 1.0: beta would have 2.0, and 2.2 - 2.0 is less than 0.3.
    BalanceDecision belowDifferential =
        decide(balanceInput(node("alpha", 2.2), List.of(node("beta", 1)), candidate(1, 3_600)));
    assertThat(stayReason(belowDifferential, 1)).isEqualTo(StayReason.BELOW_DIFFERENTIAL);
    BalanceDecision aboveDifferential =
        decide(balanceInput(node("alpha", 2.31), List.of(node("beta", 1)), candidate(1, 3_600)));
    assertThat(aboveDifferential.departures()).hasSize(1);
  }

  @Test
  void scalesDifferentialByTargetLoadPerTask() {
    // On eight cores a task adds 1/8: nine tasks on alpha and seven on beta become eight each.
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 9 / 8.0, 1, 8, 0),
                List.of(node("beta", 7 / 8.0, 1, 8, 0)),
                candidates(9, 60)));
    assertThat(decision.departures()).hasSize(1);
  }

  @Test
  void staysWhenCostExceedsGain() {
    // 5 s x (1 - 1/1.4) = 1.4 s, and an image of 50 MiB costs 1.5 s.
    Candidate heavy = candidate(1, 5, MoveMode.CHECKPOINT, 50 << 20, 0);
    BalanceDecision decision =
        decide(balanceInput(node("alpha", 1.4), List.of(node("beta", 0)), heavy));
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.GAIN_TOO_SMALL);
    assertThat(decision.stays().get(id(1)).bestTarget()).isEqualTo(BETA);
    assertThat(decision.stays().get(id(1)).factors()).containsKeys("gain_seconds", "cost_seconds");
  }

  @Test
  void prefersFewerDirtyBytesOverSmallerImage() {
    Candidate small = candidate(1, 60, MoveMode.LIVE, 30 << 20, 0);
    Candidate large = candidate(2, 60, MoveMode.LIVE, 100 << 20, 0);
    List<NodeState> peers = List.of(node("beta", 0));
    BalanceDecision withoutDirtySize = decide(balanceInput(node("alpha", 2), peers, small, large));
    assertThat(withoutDirtySize.departures()).extracting(Departure::id).containsExactly(id(1));
    BalanceDecision withDirtySize =
        decide(balanceInput(node("alpha", 2), peers, small, withDirtyBytes(large, 1 << 20)));
    assertThat(withDirtySize.departures()).extracting(Departure::id).containsExactly(id(2));
    assertThat(withDirtySize.departures().getFirst().factors())
        .containsEntry("image_mb", 100.0)
        .containsEntry("dirty_mb", 1.0);
  }

  @Test
  void doesNotMigrateBetweenNodesWithIdleCores() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 0.9, 1, 10, 0),
                List.of(node("beta", 0, 1, 10, 0)),
                candidates(9, 60)));
    assertThat(decision.departures()).isEmpty();
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.GAIN_TOO_SMALL);
  }

  @Test
  void migratesToFasterNodeWithoutCpuContention() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 1, 1, 4, 0), List.of(node("beta", 0, 2, 4, 0)), candidate(1, 60)));
    assertThat(decision.departures()).hasSize(1);
    assertThat(decision.departures().getFirst().gainSeconds()).isCloseTo(30, within(1e-9));
  }

  private BalanceDecision decideForLargeJob(int residentSeconds, long changingBytes) {
    return decideForLargeJob(
        residentSeconds,
        9L << 30,
        changingBytes,
        Resources.NONE.with(Resources.RECEIVES_MEMORY, 1));
  }

  private BalanceDecision decideForLargeJob(
      int residentSeconds, long bytes, long changingBytes, Resources ofTarget) {
    return decide(
        balanceInput(
            node("alpha", 9),
            List.of(node("beta", 0).withTotalResources(ofTarget)),
            BalanceFixtures.writing(
                candidate(1, residentSeconds, MoveMode.LIVE, bytes, 0),
                new WriteRate(bytes, changingBytes, changingBytes, 0))));
  }

  @Test
  void limitsOnlyTheChangingMemoryOfALargeJob() {
    assertThat(decideForLargeJob(3_600, 1 << 20).departures()).hasSize(1);
    assertThat(stayReason(decideForLargeJob(3_600, 5L << 30), 1)).isEqualTo(StayReason.TOO_BIG);
  }

  @Test
  void countsAllMemoryForATargetThatNeedsAStoredImage() {
    assertThat(stayReason(decideForLargeJob(3_600, 9L << 30, 0, Resources.NONE), 1))
        .isEqualTo(StayReason.TOO_BIG);
    assertThat(
            decideForLargeJob(3_600, 1L << 30, 0, Resources.NONE)
                .departures()
                .getFirst()
                .costSeconds())
        .isGreaterThan(5);
  }

  @Test
  void keepsAJobThatIsExpectedToEndDuringItsCopy() {
    assertThat(stayReason(decideForLargeJob(30, 0), 1)).isEqualTo(StayReason.GAIN_TOO_SMALL);
  }

  @Test
  void reportsStayReasonForEachTask() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 9),
                List.of(node("beta", 0)),
                candidate(1, 60, MoveMode.NEVER, 0, 0),
                withFlags(candidate(2, 60), true, true, false),
                withFlags(candidate(3, 60), false, false, false),
                candidate(4, 2),
                candidate(5, 60, MoveMode.CHECKPOINT, 5L << 30, 0),
                withFlags(candidate(6, 60), false, true, true),
                withNodeConstraints(candidate(7, 60), List.of(ALPHA), List.of()),
                withNodeConstraints(candidate(8, 60), List.of(), List.of(BETA)),
                candidate(9, 60, MoveMode.UNKNOWN, 0, 0)));
    assertThat(decision.departures()).isEmpty();
    assertThat(IntStream.rangeClosed(1, 9).mapToObj(jobNumber -> stayReason(decision, jobNumber)))
        .containsExactly(
            StayReason.CANNOT_MOVE,
            StayReason.LOCKED,
            StayReason.NOT_SETTLED,
            StayReason.RESIDENT_TOO_SHORT,
            StayReason.TOO_BIG,
            StayReason.BACKING_OFF,
            StayReason.NO_ROOM,
            StayReason.NO_ROOM,
            StayReason.CANNOT_MOVE);
  }

  @Test
  void residencyAppliesOnlyToMigratedTasks() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 9),
                List.of(node("beta", 0)),
                candidate(1, 2),
                onFirstHost(candidate(2, 2))));
    assertThat(decision.departures()).extracting(Departure::id).containsExactly(id(2));
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.RESIDENT_TOO_SHORT);
    assertThat(decision.stays().get(id(1)).message())
        .isEqualTo("arrived less than 5 s ago (residency)");
  }

  @Test
  void doesNotRestartTaskToBalanceLoad() {
    // A restart loses all completed work, which the predicted gain cannot make up for.
    Candidate restart = candidate(1, 600, MoveMode.RESTART, 0, 0);
    BalanceDecision decision =
        decide(balanceInput(node("alpha", 9), List.of(node("beta", 0)), restart));
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.GAIN_TOO_SMALL);
  }

  @Test
  void prefersLongRunningTaskWithSmallImage() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 3),
                List.of(node("beta", 1)),
                candidate(1, 60),
                candidate(2, 600, MoveMode.CHECKPOINT, 3L << 30, 0),
                candidate(3, 580)));
    assertThat(decision.departures()).extracting(Departure::id).containsExactly(id(3));
  }

  @Test
  void limitsMigrationsPerRoundAndBatchesForIdleNodes() {
    BalanceDecision normalRound =
        decide(balanceInput(node("alpha", 40), List.of(node("beta", 1)), candidates(40, 60)));
    assertThat(normalRound.departures()).hasSize(4);
    assertThat(normalRound.stays().values())
        .extracting(BalanceDecision.Stay::reason)
        .containsOnly(StayReason.ROUND_FULL);
    BalanceDecision batch =
        decide(balanceInput(node("alpha", 40), List.of(node("beta", 0)), candidates(40, 60)));
    assertThat(batch.departures()).hasSize(16);
    BalanceInput limitedInput =
        new BalanceInput(
            node("alpha", 40),
            List.of(node("beta", 0)),
            List.of(candidates(40, 60)),
            new MoveCosts(0.5, 50 << 20, Map.of()),
            2,
            false);
    assertThat(decide(limitedInput).departures())
        .as("limited by the maximum of concurrent migrations")
        .hasSize(2);
  }

  @Test
  void spreadsBatchUntilLoadsAreEven() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 12), List.of(node("beta", 0), node("gamma", 0)), candidates(12, 60)));
    assertThat(decision.departures()).hasSize(8);
    assertThat(decision.departures().stream().filter(d -> d.target().equals(BETA))).hasSize(4);
  }

  @Test
  void memoryShortageTakesPrecedenceOverLoad() {
    // 400 of 16,000 MiB are free, which is below 5%. Reaching the 10% target takes another 1,200
    // MiB.
    NodeState self = withFreeMemory(node("alpha", 0.5, 1, 8, 0), 400);
    BalanceDecision decision =
        decide(
            balanceInput(
                self,
                List.of(node("beta", 3, 1, 8, 0), withFreeMemory(node("gamma", 0, 1, 8, 0), 1_500)),
                candidate(1, 60, MoveMode.CHECKPOINT, 0, 3_000L << 20),
                candidate(2, 60, MoveMode.CHECKPOINT, 0, 1_300L << 20),
                candidate(3, 60, MoveMode.CHECKPOINT, 0, 100L << 20)));
    assertThat(decision.departures()).hasSize(1);
    Departure departure = decision.departures().getFirst();
    assertThat(departure.id()).as("the smallest task that frees enough memory").isEqualTo(id(2));
    assertThat(departure.target()).as("the target that stays above memory-low").isEqualTo(BETA);
    assertThat(departure.reason()).isEqualTo("memory");
  }

  @Test
  void neverPushesTargetBelowMemoryLow() {
    BalanceDecision decision =
        decide(
            balanceInput(
                node("alpha", 9),
                List.of(withFreeMemory(node("beta", 0), 900)),
                candidate(1, 60, MoveMode.CHECKPOINT, 0, 200L << 20)));
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.NO_ROOM);
  }

  @Test
  void stayModeAndStaticPolicyPreventMigration() {
    BalanceInput stayModeInput =
        new BalanceInput(
            node("alpha", 9),
            List.of(node("beta", 0)),
            List.of(candidate(1, 60)),
            new MoveCosts(0.5, 50 << 20, Map.of()),
            10,
            true);
    assertThat(stayReason(decide(stayModeInput), 1)).isEqualTo(StayReason.NODE_STAYS);
    Tunes tunes = Tunes.DEFAULTS.with(Map.of("policy", "static"), ALPHA);
    BalanceDecision decision =
        BalancePolicy.of(tunes)
            .decide(
                balanceInput(node("alpha", 9), List.of(node("beta", 0)), candidate(1, 60)),
                new SplittableRandom(1));
    assertThat(stayReason(decision, 1)).isEqualTo(StayReason.POLICY_STATIC);
  }

  @Test
  void busyNodesShareCapacityOfIdleNode() {
    List<NodeState> peers =
        List.of(
            node("beta", 0),
            node("b1", 4),
            node("b2", 4),
            node("b3", 4),
            node("b4", 4),
            node("b5", 4),
            node("b6", 4));
    int migrationCount = 0;
    SplittableRandom random = new SplittableRandom(3);
    for (int round = 0; round < 700; round++) {
      migrationCount +=
          new ThresholdPolicy(Tunes.DEFAULTS)
              .decide(balanceInput(node("alpha", 4), peers, candidates(4, 60)), random)
              .departures()
              .size();
    }
    // Seven senders share the capacity for three tasks (the mean load is 3.5).
    assertThat(migrationCount / 700.0).isCloseTo(3 / 7.0, within(0.08));
  }

  @Test
  void balancingAndDrainingRespectLabels() {
    NodeState labelledNode =
        node("beta", 1)
            .withTotalResources(
                Resources.NONE.withLabels(List.of("ssd", "fast"), Resources.PLENTY));
    List<NodeState> peers = List.of(labelledNode, node("gamma", 0));
    Candidate ssd = withRequest(candidate(1, 60), Resources.NONE.withLabels(List.of("ssd"), 1));
    Candidate tape = withRequest(candidate(2, 60), Resources.NONE.withLabels(List.of("tape"), 1));
    BalanceDecision balanceDecision = decide(balanceInput(node("alpha", 4), peers, ssd, tape));
    assertThat(balanceDecision.departures()).extracting(Departure::target).containsExactly(BETA);
    assertThat(stayReason(balanceDecision, 2)).isEqualTo(StayReason.NO_ROOM);
    BalanceDecision drainDecision =
        Evacuation.plan(
            new ThresholdPolicy(Tunes.DEFAULTS),
            peers,
            List.of(ssd, tape),
            MoveCosts.of(Tunes.DEFAULTS, Map.of()),
            10_000,
            "drain");
    assertThat(drainDecision.departures()).extracting(Departure::target).containsExactly(BETA);
    assertThat(stayReason(drainDecision, 2)).isEqualTo(StayReason.NO_ROOM);
  }

  @Test
  void estimatesGainForEveryOpenNodeEvenIfNegative() {
    List<NodeState> peers = List.of(node("beta", 4), closed(node("delta", 0)), node("gamma", 1));
    List<MoveEstimate> estimates =
        new ThresholdPolicy(Tunes.DEFAULTS)
            .estimateMoves(balanceInput(node("alpha", 4), peers, candidate(1, 60)));
    assertThat(estimates).extracting(MoveEstimate::node).containsExactly(GAMMA, BETA);
    // The load on gamma after the migration is half of alpha's, which saves half of the estimated
    // 60 s.
    assertThat(estimates.getFirst().gainSeconds()).isCloseTo(30, within(0.1));
    assertThat(estimates.getLast().gainSeconds()).isNegative();
    assertThat(estimates).allSatisfy(estimate -> assertThat(estimate.costSeconds()).isPositive());
  }

  @Test
  void returnsFileBoundTaskToHomeWithFreeCore() {
    assertThat(departuresFromBeta(0, Set.of(id(1))))
        .singleElement()
        .extracting(departure -> departure.target().value(), Departure::reason)
        .containsExactly("alpha", "files");
    assertThat(departuresFromBeta(0, Set.of())).isEmpty();
    assertThat(departuresFromBeta(1, Set.of(id(1)))).isEmpty();
  }

  private static List<Departure> departuresFromBeta(
      double homeLoad, Set<ProcessId> fileBoundTasks) {
    BalanceInput baseInput =
        balanceInput(node("beta", 0.2), List.of(node("alpha", homeLoad)), candidate(1, 60));
    return decide(
            new BalanceInput(
                baseInput.self(),
                baseInput.peers(),
                baseInput.candidates(),
                baseInput.costs(),
                1,
                false,
                1,
                fileBoundTasks))
        .departures();
  }
}
