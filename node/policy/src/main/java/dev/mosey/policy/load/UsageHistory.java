package dev.mosey.policy.load;

import java.util.ArrayList;
import java.util.List;

/**
 * Records a task's CPU and memory usage over time in bounded space. When the history is full, every
 * other point is dropped and the sampling rate is halved. Not thread-safe.
 */
public final class UsageHistory {
  private static final int POINTS_MAX = 128;

  /** The minimum interval between points, however often clients query the usage. */
  private static final long INTERVAL_MIN_MILLIS = 1_000;

  /**
   * The history in columnar form, oldest first.
   *
   * @param at the sample times in epoch seconds
   * @param cpuSeconds the cumulative CPU time
   * @param rssBytes the resident memory
   */
  public record Columns(List<Long> at, List<Double> cpuSeconds, List<Long> rssBytes) {}

  /** One usage sample. */
  public record Point(long atMillis, long cpuMillis, long rssBytes) {}

  /**
   * A snapshot from which the history can be restored.
   *
   * @param every the sampling stride: one in this many samples is recorded
   * @param points the recorded points, oldest first
   */
  public record State(int every, List<Point> points) {}

  private final List<Point> points;
  private int sampleCount;
  private int stride;

  /** Creates an empty history. */
  public UsageHistory() {
    this(new State(1, List.of()));
  }

  /** Restores a history from a snapshot. */
  public UsageHistory(State state) {
    points = new ArrayList<>(state.points());
    stride = Math.max(1, state.every());
  }

  /** Returns a snapshot of the history. */
  public State state() {
    return new State(stride, List.copyOf(points));
  }

  /** Records a sample, unless the minimum interval or the sampling stride excludes it. */
  public void add(long atMillis, long cpuMillis, long rssBytes) {
    boolean isTooSoon =
        !points.isEmpty() && atMillis - points.getLast().atMillis() < INTERVAL_MIN_MILLIS;
    if (isTooSoon || sampleCount++ % stride != 0) {
      return;
    }
    points.add(new Point(atMillis, cpuMillis, rssBytes));
    if (points.size() == POINTS_MAX) {
      List<Point> retainedPoints = new ArrayList<>();
      for (int i = 0; i < POINTS_MAX; i += 2) {
        retainedPoints.add(points.get(i));
      }
      points.clear();
      points.addAll(retainedPoints);
      stride *= 2;
    }
  }

  /** Returns all points in columnar form. */
  public Columns columns() {
    return new Columns(
        points.stream().map(point -> point.atMillis() / 1000).toList(),
        points.stream().map(point -> point.cpuMillis() / 1000.0).toList(),
        points.stream().map(Point::rssBytes).toList());
  }
}
