package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;

class SmallestValuesTest {
  @Property(seed = "1", tries = 500)
  void sortsSmallestValuesToFront(
      @ForAll @Size(max = 60) @LongRange(min = -20, max = 20) long[] values,
      @ForAll @IntRange(min = 0, max = 60) int requestedCount) {
    int count = Math.min(requestedCount, values.length);
    long[] sorted = values.clone();
    Arrays.sort(sorted);
    long[] actual = values.clone();
    SmallestValues.sortToFront(actual, actual.length, count);
    assertThat(Arrays.copyOf(actual, count)).isEqualTo(Arrays.copyOf(sorted, count));
    Arrays.sort(actual);
    assertThat(actual).as("no value is lost").isEqualTo(sorted);
  }
}
