package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A set of task positions stored as ranges, so that 100,000 consecutive tasks cost as much as one.
 * Adding or removing a range takes logarithmic time for each range that it touches.
 */
public final class TaskRangeSet {
  /**
   * Shared by all empty sets to save memory, because there may be hundreds of thousands of jobs.
   * Never modified.
   */
  private static final TreeMap<Integer, Integer> NO_RANGES = new TreeMap<>();

  private TreeMap<Integer, Integer> ranges;
  private int size;

  /** Creates an empty set. */
  public TaskRangeSet() {
    ranges = NO_RANGES;
  }

  private TaskRangeSet(Map<Integer, Integer> ranges, int size) {
    this.ranges = ranges.isEmpty() ? NO_RANGES : new TreeMap<>(ranges);
    this.size = size;
  }

  /** Creates a set from ranges, which may overlap and be in any order. */
  public static TaskRangeSet of(List<Run> ranges) {
    TaskRangeSet result = new TaskRangeSet();
    ranges.forEach(result::add);
    return result;
  }

  /** Returns the set of positions 0 to {@code size - 1}. */
  public static TaskRangeSet all(int size) {
    TaskRangeSet result = new TaskRangeSet();
    if (size > 0) {
      result.add(new Run(0, size - 1));
    }
    return result;
  }

  /** Returns an independent copy. */
  public TaskRangeSet copy() {
    return new TaskRangeSet(ranges, size);
  }

  /** Adds all positions in the range. */
  public void add(Run range) {
    int from = range.from();
    int to = range.to();
    Map.Entry<Integer, Integer> preceding = ranges.floorEntry(from);
    if (preceding != null && preceding.getValue() >= from - 1) {
      from = preceding.getKey();
    }
    // Merge every range that starts at or before to + 1, since it overlaps or is adjacent.
    Map.Entry<Integer, Integer> next = ranges.ceilingEntry(from);
    while (next != null && next.getKey() <= (long) to + 1) {
      to = Math.max(to, next.getValue());
      size -= next.getValue() - next.getKey() + 1;
      ranges.remove(next.getKey());
      next = ranges.ceilingEntry(from);
    }
    if (ranges.isEmpty()) {
      ranges = new TreeMap<>();
    }
    ranges.put(from, to);
    size += to - from + 1;
  }

  /** Adds one position. */
  public void add(int position) {
    add(Run.of(position));
  }

  /** Removes all positions in the range. */
  public void remove(Run range) {
    Map.Entry<Integer, Integer> entry = ranges.floorEntry(range.to());
    while (entry != null && entry.getValue() >= range.from()) {
      int from = entry.getKey();
      int to = entry.getValue();
      ranges.remove(from);
      size -= to - from + 1;
      if (from < range.from()) {
        ranges.put(from, range.from() - 1);
        size += range.from() - from;
      }
      if (to > range.to()) {
        ranges.put(range.to() + 1, to);
        size += to - range.to();
      }
      entry = ranges.lowerEntry(from);
    }
    if (size == 0) {
      ranges = NO_RANGES;
    }
  }

  /** Removes one position. */
  public void remove(int position) {
    remove(Run.of(position));
  }

  void clear() {
    ranges = NO_RANGES;
    size = 0;
  }

  /** True if the set contains the position. */
  public boolean contains(int position) {
    Map.Entry<Integer, Integer> entry = ranges.floorEntry(position);
    return entry != null && entry.getValue() >= position;
  }

  /** True if the set is empty. */
  public boolean isEmpty() {
    return size == 0;
  }

  /** Returns the number of positions. */
  public int size() {
    return size;
  }

  /** Returns the merged ranges in ascending order. */
  public List<Run> ranges() {
    List<Run> result = new ArrayList<>(ranges.size());
    ranges.forEach((from, to) -> result.add(new Run(from, to)));
    return result;
  }

  /**
   * Returns the lowest positions as ranges.
   *
   * @param positionsMax the maximum total number of positions
   * @param rangesMax the maximum number of ranges
   */
  public List<Run> first(int positionsMax, int rangesMax) {
    List<Run> result = new ArrayList<>();
    int remaining = positionsMax;
    for (Map.Entry<Integer, Integer> entry : ranges.entrySet()) {
      if (remaining <= 0 || result.size() == rangesMax) {
        break;
      }
      int length = Math.min(remaining, entry.getValue() - entry.getKey() + 1);
      result.add(new Run(entry.getKey(), entry.getKey() + length - 1));
      remaining -= length;
    }
    return result;
  }

  /** Returns the parts of a range that are in this set. */
  public List<Run> within(Run range) {
    List<Run> result = new ArrayList<>();
    Integer start = ranges.floorKey(range.from());
    Map<Integer, Integer> tail = start == null ? ranges : ranges.tailMap(start, true);
    for (Map.Entry<Integer, Integer> entry : tail.entrySet()) {
      if (entry.getKey() > range.to()) {
        break;
      }
      int from = Math.max(entry.getKey(), range.from());
      int to = Math.min(entry.getValue(), range.to());
      if (from <= to) {
        result.add(new Run(from, to));
      }
    }
    return result;
  }

  /** Returns the intersection of the two sets. */
  public TaskRangeSet intersect(TaskRangeSet other) {
    TaskRangeSet result = new TaskRangeSet();
    for (Run range : other.ranges()) {
      within(range).forEach(result::add);
    }
    return result;
  }

  /** Returns the positions that are in this set but not in the other. */
  public TaskRangeSet minus(TaskRangeSet other) {
    TaskRangeSet result = copy();
    other.ranges.forEach((from, to) -> result.remove(new Run(from, to)));
    return result;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof TaskRangeSet that && ranges.equals(that.ranges);
  }

  @Override
  public int hashCode() {
    return ranges.hashCode();
  }

  @Override
  public String toString() {
    return ranges().toString();
  }
}
