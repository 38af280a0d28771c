package dev.mosey.policy.load;

import java.util.Arrays;

/**
 * A partial sort based on quickselect, for example to select a window of 16 out of 10,000 reports.
 */
final class SmallestValues {
  private SmallestValues() {}

  /**
   * Moves the smallest values to the front in ascending order and leaves the rest unordered.
   *
   * @param values the array, of which only the first {@code size} elements are used
   * @param count the number of values to select, from 0 to {@code size}
   */
  static void sortToFront(long[] values, int size, int count) {
    int low = 0;
    int high = size - 1;
    while (low < high && count > 0 && count < size) {
      int split = partition(values, low, high);
      if (split < count - 1) {
        low = split + 1;
      } else if (split > count - 1) {
        high = split;
      } else {
        break;
      }
    }
    Arrays.sort(values, 0, count);
  }

  /** Hoare partition: no value up to the returned index is greater than any value after it. */
  private static int partition(long[] values, int low, int high) {
    long pivot = values[low + high >>> 1];
    int left = low - 1;
    int right = high + 1;
    while (true) {
      do {
        left++;
      } while (values[left] < pivot);
      do {
        right--;
      } while (values[right] > pivot);
      if (left >= right) {
        return right;
      }
      long temp = values[left];
      values[left] = values[right];
      values[right] = temp;
    }
  }
}
