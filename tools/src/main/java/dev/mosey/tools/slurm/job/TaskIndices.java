package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.job.ArraySpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * A set of array indices, held as runs so that a million consecutive tasks cost no more than one.
 */
public final class TaskIndices {
  private static final int STEPPED_RANGE_MAX = 4_000_001;

  /** Maps the first index of each run to the last. Runs neither overlap nor touch. */
  private final TreeMap<Integer, Integer> runs = new TreeMap<>();

  /**
   * Parses a list such as {@code 1,4-9,20-30:2}.
   *
   * @throws IllegalArgumentException if the list is malformed
   */
  static TaskIndices parse(String text) {
    TaskIndices indices = new TaskIndices();
    for (String part : text.split(",", -1)) {
      ArraySpec.Range range = ArraySpec.parse(part).ranges().getFirst();
      if (range.step() == 1) {
        indices.add(range.first(), range.last());
      } else if (range.size() > STEPPED_RANGE_MAX) {
        throw new IllegalArgumentException("the range " + part + " is too large");
      } else {
        for (int index = range.first(); index <= range.last(); index += range.step()) {
          indices.add(index, index);
        }
      }
    }
    return indices;
  }

  void add(int first, int last) {
    int start = first;
    int end = last;
    Map.Entry<Integer, Integer> run = runs.floorEntry(end + 1);
    while (run != null && run.getValue() >= start - 1) {
      start = Math.min(start, run.getKey());
      end = Math.max(end, run.getValue());
      runs.remove(run.getKey());
      run = runs.floorEntry(end + 1);
    }
    runs.put(start, end);
  }

  void addAll(TaskIndices other) {
    other.runs.forEach(this::add);
  }

  TaskIndices intersect(TaskIndices other) {
    TaskIndices common = new TaskIndices();
    runs.forEach((first, last) -> {
      int from = Objects.requireNonNullElse(other.runs.floorKey(first), first);
      for (Map.Entry<Integer, Integer> run : other.runs.subMap(from, last + 1).entrySet()) {
        if (run.getValue() >= first) {
          common.add(Math.max(first, run.getKey()), Math.min(last, run.getValue()));
        }
      }
    });
    return common;
  }

  /** Removes and returns up to {@code count} of the smallest indices. */
  List<Integer> take(int count) {
    List<Integer> taken = new ArrayList<>();
    while (taken.size() < count && !runs.isEmpty()) {
      Map.Entry<Integer, Integer> run = runs.pollFirstEntry();
      taken.add(run.getKey());
      if (run.getKey() < run.getValue()) {
        runs.put(run.getKey() + 1, run.getValue());
      }
    }
    return taken;
  }

  boolean isEmpty() {
    return runs.isEmpty();
  }

  IntStream stream() {
    return runs.entrySet().stream()
        .flatMapToInt(run -> IntStream.rangeClosed(run.getKey(), run.getValue()));
  }

  /** Returns each run in the form {@code 3} or {@code 4-9}. */
  List<String> ranges() {
    List<String> ranges = new ArrayList<>();
    runs.forEach(
        (first, last) -> ranges.add(first.equals(last) ? first.toString() : first + "-" + last));
    return ranges;
  }

  @Override
  public String toString() {
    return String.join(",", ranges());
  }
}
