package dev.mosey.tools.queue;

import java.util.ArrayList;
import java.util.List;

/**
 * Groups input values into chunks so that one program run handles several values. Chunks shrink
 * towards the end, so that all nodes finish at about the same time.
 */
final class Chunks {
  private Chunks() {}

  /**
   * Returns the size of each chunk.
   *
   * @param series the sizes of the value groups; a chunk never spans two groups
   * @param most the maximum number of values per chunk
   * @param atOnce how many chunks run concurrently
   */
  static List<Integer> sizes(List<Integer> series, int most, int atOnce) {
    List<Integer> sizes = new ArrayList<>();
    int left = series.stream().mapToInt(Integer::intValue).sum();
    for (int each : series) {
      for (int rest = each; rest > 0; rest -= sizes.getLast()) {
        int share = Math.ceilDiv(left, Math.max(1, atOnce));
        sizes.add(Math.min(rest, Math.min(most, share)));
        left -= sizes.getLast();
      }
    }
    return sizes;
  }
}
