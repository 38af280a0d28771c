package dev.mosey.tools.submit;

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
   * @param groupSizes the sizes of the value groups; a chunk never spans two groups
   * @param chunkSizeMax the maximum number of values per chunk
   * @param parallelism how many chunks run concurrently
   */
  static List<Integer> sizes(List<Integer> groupSizes, int chunkSizeMax, int parallelism) {
    List<Integer> sizes = new ArrayList<>();
    int totalRemaining = groupSizes.stream().mapToInt(Integer::intValue).sum();
    for (int groupSize : groupSizes) {
      for (int groupRemaining = groupSize; groupRemaining > 0; groupRemaining -= sizes.getLast()) {
        int share = Math.ceilDiv(totalRemaining, Math.max(1, parallelism));
        sizes.add(Math.min(groupRemaining, Math.min(chunkSizeMax, share)));
        totalRemaining -= sizes.getLast();
      }
    }
    return sizes;
  }
}
