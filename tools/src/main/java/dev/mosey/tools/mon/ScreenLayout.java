package dev.mosey.tools.mon;

import java.util.ArrayList;
import java.util.List;

/** Allocates screen rows to lists and computes their scroll positions. */
final class ScreenLayout {
  private ScreenLayout() {}

  /**
   * Returns the first visible row of a list, so that the selected row is as close to the middle as
   * possible.
   */
  static int firstVisibleRow(int rowCount, int selectedIndex, int height) {
    return Math.clamp(selectedIndex - height / 2, 0, Math.max(0, rowCount - height));
  }

  /**
   * Divides rows with max-min fairness: each list gets its request or an equal share of the
   * remainder.
   *
   * @param requests the number of rows that each list requests
   */
  static List<Integer> allocateRows(int height, List<Integer> requests) {
    List<Integer> allocations = new ArrayList<>(requests);
    int remainingRows = Math.max(0, height);
    boolean[] isSatisfied = new boolean[requests.size()];
    int unsatisfiedCount = requests.size();
    boolean changed = true;
    while (changed && unsatisfiedCount > 0) {
      changed = false;
      int fairShare = remainingRows / unsatisfiedCount;
      for (int i = 0; i < requests.size(); i++) {
        if (!isSatisfied[i] && requests.get(i) <= fairShare) {
          isSatisfied[i] = true;
          remainingRows -= requests.get(i);
          unsatisfiedCount--;
          changed = true;
        }
      }
    }
    for (int i = 0; i < requests.size(); i++) {
      if (!isSatisfied[i]) {
        int allocation = remainingRows / unsatisfiedCount;
        allocations.set(i, allocation);
        remainingRows -= allocation;
        unsatisfiedCount--;
      }
    }
    return allocations;
  }
}
