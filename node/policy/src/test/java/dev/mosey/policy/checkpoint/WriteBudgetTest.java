package dev.mosey.policy.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class WriteBudgetTest {
  private static final long MIB = 1 << 20;
  private static final long BYTES_PER_DAY = 100L << 30;
  private static final int DAYS = 30;
  private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** Returns how many checkpoints per day each task gets, if it wants one every five minutes. */
  private static double[] checkpointsPerDay(long... sizes) {
    WriteBudget budget = new WriteBudget(BYTES_PER_DAY, 0);
    long[] lastNanos = new long[sizes.length];
    double[] counts = new double[sizes.length];
    for (long now = 0; now < TimeUnit.DAYS.toNanos(DAYS); now += TimeUnit.SECONDS.toNanos(30)) {
      // All tasks see the same balance, as on different hosts.
      long balance = budget.balanceBytes(now);
      for (int task = 0; task < sizes.length; task++) {
        long age = now - lastNanos[task];
        if (age >= INTERVAL_NANOS && WriteBudget.permits(balance, sizes[task], age)) {
          budget.charge(sizes[task], now);
          lastNanos[task] = now;
          counts[task] += 1.0 / DAYS;
        }
      }
    }
    return counts;
  }

  @Test
  void twentyJobsShareTheBudget() {
    long[] sizes = new long[20];
    Arrays.fill(sizes, 256 * MIB);
    double[] counts = checkpointsPerDay(sizes);
    assertThat(Arrays.stream(counts).sum() * 256 * MIB / BYTES_PER_DAY).isBetween(0.95, 1.02);
    assertThat(Arrays.stream(counts).min().orElseThrow()).isGreaterThan(19);
  }

  @Test
  void largeJobDoesNotStarveSmallOneOrStarveItself() {
    double[] counts = checkpointsPerDay(20 * MIB, 10_000 * MIB);
    assertThat(counts[0]).isGreaterThan(200);
    assertThat(counts[1]).isGreaterThan(9);
  }

  @Test
  void jobThatExceedsTheDailyBudgetStillGetsCheckpoints() {
    assertThat(checkpointsPerDay(2 * BYTES_PER_DAY)[0]).isBetween(0.3, 0.54);
  }

  @Test
  void smallJobKeepsItsInterval() {
    assertThat(checkpointsPerDay(100 * MIB)[0]).isGreaterThan(287);
  }
}
