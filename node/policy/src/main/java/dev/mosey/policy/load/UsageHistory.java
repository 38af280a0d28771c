package dev.mosey.policy.load;

import java.util.ArrayList;
import java.util.List;

/**
 * Records a task's CPU and memory usage over time in bounded space. When the history is full, every
 * other point is dropped and the sampling rate is halved. Not thread-safe.
 */
public final class UsageHistory {
  private static final int POINTS_MOST = 128;

  /** The minimum interval between points, however often clients query the usage. */
  private static final long CLOSEST_MILLIS = 1_000;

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
  private int taken;
  private int every;

  /** Creates an empty history. */
  public UsageHistory() {
    this(new State(1, List.of()));
  }

  /** Restores a history from a snapshot. */
  public UsageHistory(State before) {
    points = new ArrayList<>(before.points());
    every = Math.max(1, before.every());
  }

  /** Returns a snapshot of the history. */
  public State state() {
    return new State(every, List.copyOf(points));
  }

  /** Records a sample, unless the minimum interval or the sampling stride excludes it. */
  public void add(long atMillis, long cpuMillis, long rssBytes) {
    boolean soon = !points.isEmpty() && atMillis - points.getLast().atMillis() < CLOSEST_MILLIS;
    if (soon || taken++ % every != 0) {
      return;
    }
    points.add(new Point(atMillis, cpuMillis, rssBytes));
    if (points.size() == POINTS_MOST) {
      List<Point> kept = new ArrayList<>();
      for (int i = 0; i < POINTS_MOST; i += 2) {
        kept.add(points.get(i));
      }
      points.clear();
      points.addAll(kept);
      every *= 2;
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
