package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.lease.SafetyRules;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Checks the invariants of {@link ExplorerTest} in long runs with many nodes, clock skew, and a
 * network that delays, duplicates, reorders and drops messages.
 */
@Tag("extended")
class FleetTest {
  private static void assertInvariantsHold(FleetConfig config, long firstSeed, long endSeed) {
    long startNanos = System.nanoTime();
    long events = 0;
    long restarts = 0;
    for (long seed = firstSeed; seed < endSeed; seed++) {
      Fleet.Result result = Fleet.run(config, seed);
      assertThat(result.violation())
          .as("seed %d\n%s", seed, String.join("\n", result.trace()))
          .isNull();
      events += result.events();
      restarts += result.restarts();
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    System.out.printf(
        "%d nodes, seeds %d to %d: %,d events, %,d restarts and moves, %.1f s%n",
        config.nodes(), firstSeed, endSeed - 1, events, restarts, seconds);
    assertThat(restarts).isPositive();
  }

  @Test
  void invariantsHoldInSmallClusterForHundredsOfSeeds() {
    assertInvariantsHold(FleetConfig.SMALL, 1, 301);
  }

  @Test
  void finishesTaskThatMigratesToItsRestartingHome() {
    assertInvariantsHold(FleetConfig.SMALL, 18_283, 18_284);
  }

  @Test
  void invariantsHoldWithHundredsOfNodes() {
    assertInvariantsHold(FleetConfig.LARGE, 1, 3);
  }

  @Test
  void invariantsHoldWhileNodesJoin() {
    assertInvariantsHold(
        new FleetConfig(
            /* nodes= */ 12,
            /* homes= */ 2,
            /* slots= */ 2,
            /* jobs= */ 20,
            /* faultPhaseMillis= */ 60_000,
            /* faultsPerNode= */ 1.5,
            SafetyRules.SAFE,
            /* lateJoiners= */ 10),
        1,
        51);
  }

  private static void assertViolationFound(SafetyRules rules, long firstSeed) {
    for (long seed = firstSeed; seed < firstSeed + 1_000; seed++) {
      Fleet.Result result = Fleet.run(FleetConfig.SMALL.withRules(rules), seed);
      if (result.violation() != null) {
        System.out.println("seed " + seed + ": " + result.violation());
        assertThat(result.violation()).contains("run");
        assertThat(result.trace()).isNotEmpty();
        return;
      }
    }
    throw new AssertionError("none of 1,000 seeds detected the disabled safety rule");
  }

  @Test
  void findsViolationWhenLeasesAreDisabled() {
    assertViolationFound(SafetyRules.SAFE.withoutLeases(), 1);
  }

  @Test
  void findsViolationWhenSourceResumesOnTimeout() {
    // Only about one seed in 200 triggers the violation, so start shortly before such a seed.
    assertViolationFound(SafetyRules.SAFE.withoutCommitWait(), 340);
  }

  @Test
  void findsViolationWhenRestartedHomeSkipsLeaseWait() {
    assertViolationFound(SafetyRules.SAFE.withoutRestartWait(), 1);
  }

  @Test
  void sameSeedGivesSameResult() {
    assertThat(Fleet.run(FleetConfig.SMALL, 7)).isEqualTo(Fleet.run(FleetConfig.SMALL, 7));
  }

  @Test
  @Tag("long")
  @Timeout(value = 12, unit = TimeUnit.HOURS)
  void invariantsHoldForThousandsOfSeeds() {
    assertInvariantsHold(FleetConfig.SMALL, 301, 21_000);
    assertInvariantsHold(FleetConfig.LARGE, 3, 5);
    assertInvariantsHold(FleetConfig.LARGE, 1_000, 1_200);
  }

  @Test
  @Tag("long")
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void invariantsHoldWhileClusterGrowsToFiveThousandNodes() {
    assertInvariantsHold(
        new FleetConfig(
            /* nodes= */ 5_000,
            /* homes= */ 1_875,
            /* slots= */ 2,
            /* jobs= */ 7_500,
            /* faultPhaseMillis= */ 120_000,
            /* faultsPerNode= */ 2,
            SafetyRules.SAFE,
            /* lateJoiners= */ 3_000),
        1,
        2);
  }
}
