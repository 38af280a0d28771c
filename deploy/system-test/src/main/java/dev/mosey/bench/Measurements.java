package dev.mosey.bench;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Collects samples of one quantity. Not thread-safe. */
final class Measurements {
  private final List<Double> values = new ArrayList<>();

  void add(double value) {
    values.add(value);
  }

  int count() {
    return values.size();
  }

  double median() {
    return quantile(0.5);
  }

  /**
   * Returns the value below which the given fraction of the samples lies.
   *
   * @throws IllegalStateException if there are no samples
   */
  double quantile(double fraction) {
    if (values.isEmpty()) {
      throw new IllegalStateException("nothing was measured");
    }
    List<Double> sorted = new ArrayList<>(values);
    Collections.sort(sorted);
    return sorted.get(Math.min(sorted.size() - 1, (int) (sorted.size() * fraction)));
  }
}
