package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests link measurements, their effect on migration costs, and their refresh schedule. */
class LinkMeasurementTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final long MEGABYTE = 1_000_000;
  private static final long DAY_MILLIS = 86_400_000;

  /** 100 MB/s overall: a megabyte takes 2.5 ms to write, 5 ms to transfer and 2.5 ms to read. */
  private static final LinkMeasurement SLOW_LINK =
      new LinkMeasurement(0.1, 0.2, 400e6, 200e6, 400e6);

  private static Candidate candidate(long imageBytes) {
    return new Candidate(
        ProcessId.parse("alpha.1"),
        Resources.of(1, 0),
        60_000,
        false,
        0,
        imageBytes,
        MoveMode.LIVE,
        false,
        true,
        false);
  }

  private static double costSeconds(MoveCosts costs, long imageBytes, NodeName target) {
    return costs.estimateSeconds(candidate(imageBytes), target);
  }

  @Test
  void sumsWriteTransferAndReadTimes() {
    assertThat(SLOW_LINK.transferSeconds(100 * MEGABYTE, 100e6)).isCloseTo(1.0, within(1e-9));
    assertThat(SLOW_LINK.transferSeconds(100 * MEGABYTE, 0))
        .as("already pre-copied")
        .isCloseTo(0.5, within(1e-9));
    assertThat(SLOW_LINK.setupSeconds()).isCloseTo(0.5, within(1e-9));
    assertThatThrownBy(() -> new LinkMeasurement(0.1, 0.1, 0, 1, 1))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void measuredLinkReplacesDefaultCosts() {
    MoveCosts costs = new MoveCosts(0.3, 50e6, Map.of(), Map.of(BETA, SLOW_LINK));
    assertThat(costSeconds(costs, 100 * MEGABYTE, BETA)).isCloseTo(0.5 + 1.0, within(1e-9));
    assertThat(costSeconds(costs, 100 * MEGABYTE, GAMMA)).isCloseTo(0.3 + 2.0, within(1e-9));
  }

  @Test
  void fastLinkDoesNotLowerSetupTimeBelowDefault() {
    LinkMeasurement fastLink = new LinkMeasurement(0.0001, 0.001, 400e6, 200e6, 400e6);
    MoveCosts costs = new MoveCosts(0.3, 50e6, Map.of(), Map.of(BETA, fastLink));
    assertThat(costSeconds(costs, 0, BETA)).isCloseTo(0.3, within(1e-9));
  }

  @Test
  void measuredMigrationOverridesLinkSetupTime() {
    MoveCosts costs = new MoveCosts(0.3, 50e6, Map.of(), Map.of(BETA, SLOW_LINK));
    MoveCosts updatedCosts = costs.withMeasurement(BETA, 100 * MEGABYTE, 100 * MEGABYTE, 1.05);
    assertThat(updatedCosts.setupByTarget().get(BETA)).isCloseTo(0.05, within(1e-9));
    assertThat(costSeconds(updatedCosts, 100 * MEGABYTE, BETA)).isCloseTo(1.05, within(1e-9));
    assertThat(costSeconds(updatedCosts, 200 * MEGABYTE, BETA)).isCloseTo(2.05, within(1e-9));
  }

  @Test
  void refreshesUnmeasuredLinksFirstThenOldest() {
    List<NodeName> peers = List.of(GAMMA, BETA);
    assertThat(LinkRefresh.nextDue(Map.of(BETA, 5L), peers, 10, DAY_MILLIS)).contains(GAMMA);
    assertThat(LinkRefresh.nextDue(Map.of(BETA, 5L), peers, DAY_MILLIS + 5, DAY_MILLIS))
        .as("an unmeasured link precedes a stale one")
        .contains(GAMMA);
    assertThat(LinkRefresh.nextDue(Map.of(BETA, 5L, GAMMA, 4L), peers, 10, DAY_MILLIS)).isEmpty();
    assertThat(LinkRefresh.nextDue(Map.of(BETA, 5L, GAMMA, 4L), peers, DAY_MILLIS + 5, DAY_MILLIS))
        .contains(GAMMA);
    assertThat(
            LinkRefresh.nextDue(
                Map.of(BETA, 5L, GAMMA, 4L), List.of(BETA), DAY_MILLIS + 5, DAY_MILLIS))
        .as("unreachable nodes are skipped")
        .contains(BETA);
    assertThat(LinkRefresh.nextDue(Map.of(), peers, 10, 0)).as("disabled").isEmpty();
  }

  @Test
  void refreshesAllLinksWithinPeriod() {
    long pauseMillis = LinkRefresh.pollIntervalMillis(100, DAY_MILLIS, 60_000);
    assertThat(pauseMillis * 100).isLessThanOrEqualTo(DAY_MILLIS);
    assertThat(LinkRefresh.pollIntervalMillis(2_000_000, DAY_MILLIS, 60_000)).isEqualTo(60_000);
    assertThat(LinkRefresh.pollIntervalMillis(0, DAY_MILLIS, 60_000)).isPositive();
  }
}
