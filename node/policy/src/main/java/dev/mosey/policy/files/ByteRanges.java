package dev.mosey.policy.files;

import java.util.ArrayList;
import java.util.List;

/**
 * The byte ranges that one lock owner holds in one file. Ranges are replaced and split as by {@code
 * fcntl}.
 */
public final class ByteRanges {
  /**
   * A locked range.
   *
   * @param last the last byte, inclusive
   */
  public record Range(long first, long last, boolean isExclusive) {}

  private List<Range> ranges = List.of();

  /** Locks a range, replacing whatever the owner held there. */
  public void lock(long first, long last, boolean isExclusive) {
    unlock(first, last);
    ranges.add(new Range(first, last, isExclusive));
  }

  /** Unlocks a range. */
  public void unlock(long first, long last) {
    List<Range> remaining = new ArrayList<>();
    for (Range range : ranges) {
      if (range.first() < first) {
        remaining.add(
            new Range(range.first(), Math.min(range.last(), first - 1), range.isExclusive()));
      }
      if (range.last() > last) {
        remaining.add(
            new Range(Math.max(range.first(), last + 1), range.last(), range.isExclusive()));
      }
    }
    ranges = remaining;
  }

  /** Returns the ranges that are held. */
  public List<Range> all() {
    return List.copyOf(ranges);
  }

  /** Returns whether nothing is held. */
  public boolean isEmpty() {
    return ranges.isEmpty();
  }
}
