package dev.mosey.policy.home;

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
  private static final TreeMap<Integer, Integer> NONE = new TreeMap<>();

  private TreeMap<Integer, Integer> runs;
  private int size;

  /** Creates an empty set. */
  public TaskRangeSet() {
    runs = NONE;
  }

  private TaskRangeSet(Map<Integer, Integer> runs, int size) {
    this.runs = runs.isEmpty() ? NONE : new TreeMap<>(runs);
    this.size = size;
  }

  /** Creates a set from ranges, which may overlap and be in any order. */
  public static TaskRangeSet of(List<Run> runs) {
    TaskRangeSet result = new TaskRangeSet();
    runs.forEach(result::add);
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
    return new TaskRangeSet(runs, size);
  }

  /** Adds all positions in the range. */
  public void add(Run run) {
    int from = run.from();
    int to = run.to();
    Map.Entry<Integer, Integer> left = runs.floorEntry(from);
    if (left != null && left.getValue() >= from - 1) {
      from = left.getKey();
    }
    // Merge every range that starts at or before to + 1, since it overlaps or is adjacent.
    Map.Entry<Integer, Integer> next = runs.ceilingEntry(from);
    while (next != null && next.getKey() <= (long) to + 1) {
      to = Math.max(to, next.getValue());
      size -= next.getValue() - next.getKey() + 1;
      runs.remove(next.getKey());
      next = runs.ceilingEntry(from);
    }
    if (runs.isEmpty()) {
      runs = new TreeMap<>();
    }
    runs.put(from, to);
    size += to - from + 1;
  }

  /** Adds one position. */
  public void add(int position) {
    add(Run.of(position));
  }

  /** Removes all positions in the range. */
  public void remove(Run run) {
    Map.Entry<Integer, Integer> entry = runs.floorEntry(run.to());
    while (entry != null && entry.getValue() >= run.from()) {
      int from = entry.getKey();
      int to = entry.getValue();
      runs.remove(from);
      size -= to - from + 1;
      if (from < run.from()) {
        runs.put(from, run.from() - 1);
        size += run.from() - from;
      }
      if (to > run.to()) {
        runs.put(run.to() + 1, to);
        size += to - run.to();
      }
      entry = runs.lowerEntry(from);
    }
    if (size == 0) {
      runs = NONE;
    }
  }

  /** Removes one position. */
  public void remove(int position) {
    remove(Run.of(position));
  }

  void clear() {
    runs = NONE;
    size = 0;
  }

  /** True if the set contains the position. */
  public boolean contains(int position) {
    Map.Entry<Integer, Integer> entry = runs.floorEntry(position);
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
  public List<Run> runs() {
    List<Run> result = new ArrayList<>(runs.size());
    runs.forEach((from, to) -> result.add(new Run(from, to)));
    return result;
  }

  /**
   * Returns the lowest positions as ranges.
   *
   * @param positionsMax the maximum total number of positions
   * @param runsMax the maximum number of ranges
   */
  public List<Run> first(int positionsMax, int runsMax) {
    List<Run> result = new ArrayList<>();
    int left = positionsMax;
    for (Map.Entry<Integer, Integer> entry : runs.entrySet()) {
      if (left <= 0 || result.size() == runsMax) {
        break;
      }
      int length = Math.min(left, entry.getValue() - entry.getKey() + 1);
      result.add(new Run(entry.getKey(), entry.getKey() + length - 1));
      left -= length;
    }
    return result;
  }

  /** Returns the parts of a range that are in this set. */
  public List<Run> within(Run run) {
    List<Run> result = new ArrayList<>();
    Integer start = runs.floorKey(run.from());
    Map<Integer, Integer> tail = start == null ? runs : runs.tailMap(start, true);
    for (Map.Entry<Integer, Integer> entry : tail.entrySet()) {
      if (entry.getKey() > run.to()) {
        break;
      }
      int from = Math.max(entry.getKey(), run.from());
      int to = Math.min(entry.getValue(), run.to());
      if (from <= to) {
        result.add(new Run(from, to));
      }
    }
    return result;
  }

  /** Returns the intersection of the two sets. */
  public TaskRangeSet and(TaskRangeSet other) {
    TaskRangeSet result = new TaskRangeSet();
    for (Run run : other.runs()) {
      within(run).forEach(result::add);
    }
    return result;
  }

  /** Returns the positions that are in this set but not in the other. */
  public TaskRangeSet minus(TaskRangeSet other) {
    TaskRangeSet result = copy();
    other.runs.forEach((from, to) -> result.remove(new Run(from, to)));
    return result;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof TaskRangeSet that && runs.equals(that.runs);
  }

  @Override
  public int hashCode() {
    return runs.hashCode();
  }

  @Override
  public String toString() {
    return runs().toString();
  }
}
