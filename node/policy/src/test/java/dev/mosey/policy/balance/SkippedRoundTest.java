package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.load.LoadReportBuilder;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the balancer's fast path skips only rounds that would not migrate any task. */
class SkippedRoundTest {
  private static final long NOW = 1_000_000;

  private static LoadReport report(String name, SplittableRandom random) {
    int cores = random.nextInt(1, 6);
    double load = random.nextInt(0, 8 * cores) / 4.0 / cores;
    return new LoadReportBuilder(new HostId(NodeName.of(name), 1))
        .ageMillis(random.nextInt(0, 8_000))
        .load(load)
        .speed(random.nextInt(1, 5) / 2.0)
        .cores(cores)
        .slots(100)
        .running((int) Math.round(load * cores))
        .free(Resources.of(100, 100_000))
        .memoryMb(16_000, random.nextInt(10) == 0 ? 400 : 8_000)
        .pressure(0, random.nextInt(10) == 0 ? 30 : 0, 0)
        .build();
  }

  @ParameterizedTest(name = "{0}")
  @ValueSource(strings = {"threshold", "opportunity-cost"})
  void skippedRoundWouldNotMigrate(String policyName) {
    Tunes tunes = Tunes.DEFAULTS.with(Map.of("policy", policyName), NodeName.of("alpha"));
    BalancePolicy policy = BalancePolicy.of(tunes);
    int skippedRounds = 0;
    int roundsWithMoves = 0;
    for (long seed = 0; seed < 4_000; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      LoadTable table = new LoadTable(100, 0);
      NodeState self = NodeState.of(report("self", random), 3_600_000);
      table.merge(report("self", random), NOW);
      int peers = random.nextInt(0, 6);
      for (int i = 0; i < peers; i++) {
        table.merge(report("n" + i, random), NOW);
      }
      List<NodeState> states = new ArrayList<>();
      table.forEach(
          Long.MAX_VALUE,
          NOW,
          (report, knownMillis) -> {
            if (!report.host().node().equals(self.name())) {
              states.add(NodeState.of(report, 3_600_000));
            }
          });
      Candidate[] candidates = new Candidate[random.nextInt(1, 8)];
      for (int i = 0; i < candidates.length; i++) {
        candidates[i] = BalanceFixtures.candidate(i + 1, random.nextInt(0, 200));
      }
      boolean canSkip = policy.canSkipRound(self, table, Loads.DEFAULT_DEMAND);
      BalanceDecision decision =
          policy.decide(BalanceFixtures.balanceInput(self, states, candidates), random);
      skippedRounds += canSkip ? 1 : 0;
      roundsWithMoves += decision.departures().isEmpty() ? 0 : 1;
      if (canSkip) {
        assertThat(decision.departures()).as("seed %s", seed).isEmpty();
      }
    }
    assertThat(skippedRounds).as("many rounds are skipped").isGreaterThan(500);
    assertThat(roundsWithMoves).as("many rounds migrate tasks").isGreaterThan(500);
  }
}
