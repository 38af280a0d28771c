package dev.mosey.program.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class CheckpointPaceTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final long DAY_MILLIS = TimeUnit.DAYS.toMillis(1);

  private static CheckpointPace pace(long costNanos) {
    CheckpointPace pace = new CheckpointPace(10_000, DAY_MILLIS);
    pace.took(costNanos);
    return pace;
  }

  /**
   * Returns the expected wall time per unit of useful work under exponentially distributed failures
   * (Daly, eq. 13).
   */
  private static double expectedTimePerWork(double work, double cost, double meanTimeToFailure) {
    return meanTimeToFailure * Math.expm1((work + cost) / meanTimeToFailure) / work;
  }

  @Test
  void startsWithMinimumInterval() {
    assertThat(new CheckpointPace(10_000, DAY_MILLIS).intervalNanos()).isEqualTo(10 * SECOND);
  }

  @Test
  void cheapCheckpointsUseMinimumInterval() {
    assertThat(pace(SECOND / 10_000).intervalNanos()).isEqualTo(10 * SECOND);
  }

  @Test
  void intervalGrowsWithSquareRootOfCost() {
    double baseIntervalNanos = pace(SECOND).intervalNanos();
    assertThat(baseIntervalNanos / SECOND).isCloseTo(415.7, within(1.0));
    assertThat(pace(4 * SECOND).intervalNanos() / baseIntervalNanos).isCloseTo(2, within(0.02));
  }

  @Test
  void optimumMinimizesExpectedTime() {
    for (double cost : new double[] {0.001, 0.01, 0.1, 0.3}) {
      double optimum = CheckpointPace.optimalInterval(cost, 1);
      double minimumTime = expectedTimePerWork(optimum, cost, 1);
      for (double factor = 0.5; factor < 2; factor += 0.05) {
        assertThat(expectedTimePerWork(factor * optimum, cost, 1))
            .as("%s times the interval at a cost of %s", factor, cost)
            .isGreaterThanOrEqualTo(minimumTime * 0.999);
      }
    }
  }

  @Test
  void capsIntervalAtMeanTimeToFailure() {
    assertThat(CheckpointPace.optimalInterval(2, 1)).isEqualTo(1);
    assertThat(CheckpointPace.optimalInterval(100, 1)).isEqualTo(1);
  }

  @Test
  void adaptsIntervalWhenCostChanges() {
    CheckpointPace pace = pace(SECOND);
    long initialIntervalNanos = pace.intervalNanos();
    for (int i = 0; i < 20; i++) {
      pace.took(9 * SECOND);
    }
    assertThat((double) pace.intervalNanos() / initialIntervalNanos).isCloseTo(3, within(0.05));
  }

  @Test
  void fixedIntervalIgnoresCost() {
    CheckpointPace pace = new CheckpointPace(60_000, 0);
    pace.took(30 * SECOND);
    assertThat(pace.intervalNanos()).isEqualTo(60 * SECOND);
    assertThat(new CheckpointPace(0, DAY_MILLIS).isOn()).isFalse();
  }
}
