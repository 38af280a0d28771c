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
class FleetTest {
  private static void holds(FleetConfig shape, long from, long to) {
    long begin = System.nanoTime();
    long events = 0;
    long restarts = 0;
    for (long seed = from; seed < to; seed++) {
      Fleet.Result result = Fleet.run(shape, seed);
      assertThat(result.fault())
          .as("seed %d\n%s", seed, String.join("\n", result.trace()))
          .isNull();
      events += result.events();
      restarts += result.restarts();
    }
    double seconds = (System.nanoTime() - begin) / 1e9;
    System.out.printf(
        "%d nodes, seeds %d to %d: %,d events, %,d restarts and moves, %.1f s%n",
        shape.nodes(), from, to - 1, events, restarts, seconds);
    assertThat(restarts).isPositive();
  }

  @Test
  void holdsForHundredsOfSeedsOfASmallCluster() {
    holds(FleetConfig.SMALL, 1, 301);
  }

  @Test
  void holdsForHundredsOfNodes() {
    holds(FleetConfig.LARGE, 1, 3);
  }

  @Test
  void holdsWhileNodesJoin() {
    holds(new FleetConfig(12, 2, 2, 20, 60_000, 1.5, SafetyRules.SAFE, 10), 1, 51);
  }

  private static void isFoundWithout(SafetyRules rules, long firstSeed) {
    for (long seed = firstSeed; seed < firstSeed + 1_000; seed++) {
      Fleet.Result result = Fleet.run(FleetConfig.SMALL.under(rules), seed);
      if (result.fault() != null) {
        System.out.println("seed " + seed + ": " + result.fault());
        assertThat(result.fault()).contains("run");
        assertThat(result.trace()).isNotEmpty();
        return;
      }
    }
    throw new AssertionError("none of 1,000 seeds detected the disabled safety rule");
  }

  @Test
  void findsTheFaultWhenTheLeaseIsSwitchedOff() {
    isFoundWithout(new SafetyRules(false, true, true), 1);
  }

  @Test
  void findsTheFaultWhenTheSourceResumesByTimeOut() {
    // Only about one seed in 200 triggers the violation, so start shortly before such a seed.
    isFoundWithout(new SafetyRules(true, false, true), 340);
  }

  @Test
  void findsTheFaultWhenARestartedHomeDoesNotWait() {
    isFoundWithout(new SafetyRules(true, true, false), 1);
  }

  @Test
  void givesTheSameForTheSameSeed() {
    assertThat(Fleet.run(FleetConfig.SMALL, 7)).isEqualTo(Fleet.run(FleetConfig.SMALL, 7));
  }

  @Test
  @Tag("long")
  @Timeout(value = 12, unit = TimeUnit.HOURS)
  void holdsForThousandsOfSeeds() {
    holds(FleetConfig.SMALL, 301, 21_000);
    holds(FleetConfig.LARGE, 3, 5);
    holds(FleetConfig.LARGE, 1_000, 1_200);
  }

  @Test
  @Tag("long")
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void holdsWithFiveThousandNodesOfWhichMostJoinMeanwhile() {
    holds(new FleetConfig(5_000, 1_875, 2, 7_500, 120_000, 2, SafetyRules.SAFE, 3_000), 1, 2);
  }
}
