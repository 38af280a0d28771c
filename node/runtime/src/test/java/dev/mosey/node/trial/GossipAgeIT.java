package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.policy.gossip.GossipFormulas;
import dev.mosey.testkit.Await;
import java.time.Duration;
import java.util.DoubleSummaryStatistics;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Measures the age of gossiped load reports among five nodes with the smallest window. */
@ExtendWith(ClusterExtension.class)
final class GossipAgeIT {
  private static final int NODES = 5;
  private static final double STEP_SECONDS = 0.3;

  /**
   * The target average age, in gossip steps. With five nodes, a window of one report achieves 4
   * steps.
   */
  private static final double TARGET_AGE_STEPS = 4.2;

  private static final int WINDOW = 1;

  /**
   * The formulas assume many nodes that choose targets independently, and count ages in whole
   * steps. With four peers, a node never picks the same target twice in a row, so a simulation that
   * samples every third of a step gives 3.1 steps instead of 4. A busy machine adds to that.
   * Sending all reports in every message would give 1.7 steps.
   */
  private static final double TOLERANCE = 0.35;

  private static final int SAMPLES_MIN = 300;

  @Test
  @Tag("long")
  void averageAgeMatchesFormulaForChosenWindow() {
    try (TestCluster cluster = TestCluster.of("alpha", "beta", "gamma", "delta", "epsilon")) {
      cluster
          .set("speed", "1")
          .set("load.sample-interval", "100ms")
          .set("load.gossip-interval", (long) (STEP_SECONDS * 1_000) + "ms")
          .set("load.gossip-average-age", String.valueOf(TARGET_AGE_STEPS))
          .set("load.gossip-window-min", "1")
          .start()
          .awaitUp(NODES);
      assertThat(GossipFormulas.windowFor(TARGET_AGE_STEPS, NODES)).isEqualTo(WINDOW);
      double expected = GossipFormulas.averageAge(WINDOW, NODES) * STEP_SECONDS;
      for (TestNode node : cluster.nodes()) {
        assertThat(metric(node, "mosey_gossip_window_reports")).isEqualTo(WINDOW);
        assertThat(ages(node).path("expected").asDouble())
            .as("the age that %s expects for its window", node.name())
            .isCloseTo(expected, within(1e-6));
      }
      awaitAgreement(cluster, expected);
    }
  }

  private static void awaitAgreement(TestCluster cluster, double expected) {
    DoubleSummaryStatistics statusAges = new DoubleSummaryStatistics();
    DoubleSummaryStatistics metricAges = new DoubleSummaryStatistics();
    AtomicReference<String> summary = new AtomicReference<>("");
    Await.until(
        Duration.ofSeconds(60),
        "an average age of " + expected + " s, give or take " + TOLERANCE * 100 + " %",
        () -> {
          for (TestNode node : cluster.nodes()) {
            statusAges.accept(ages(node).path("average").asDouble());
            metricAges.accept(metric(node, "mosey_load_age_average_seconds"));
          }
          summary.set(statusAges + " and " + metricAges);
          return statusAges.getCount() >= SAMPLES_MIN
              && isWithinTolerance(statusAges.getAverage(), expected)
              && isWithinTolerance(metricAges.getAverage(), expected);
        },
        summary::get);
  }

  private static boolean isWithinTolerance(double measured, double expected) {
    return Math.abs(measured - expected) <= TOLERANCE * expected;
  }

  /** Returns the report ages that {@code mosctl status -o json} shows. */
  private static JsonNode ages(TestNode node) {
    return node.http().get("/nodes/" + node.name()).json().path("ages");
  }

  private static double metric(TestNode node, String name) {
    Pattern pattern = Pattern.compile("^" + name + "(?:\\{[^}]*})? (\\S+)$", Pattern.MULTILINE);
    Matcher matcher = pattern.matcher(node.http().get("//metrics").text());
    assertThat(matcher.find()).as(name).isTrue();
    return Double.parseDouble(matcher.group(1));
  }
}
