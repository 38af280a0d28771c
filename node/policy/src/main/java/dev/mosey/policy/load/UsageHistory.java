package dev.mosey.policy.load;

import java.util.ArrayList;
import java.util.List;

/**
 * What a process has used in the course of time, in bounded room: when there are too many points
 * every other one goes, and from then on only every other one is taken. Not safe for several
 * threads.
 */
public final class UsageHistory {
  private static final int POINTS_MOST = 128;

  /** However many ask. */
  private static final long CLOSEST_MILLIS = 1_000;

  /**
   * The points as columns, oldest first.
   *
   * @param at when, in seconds since 1970
   * @param cpuSeconds processor time until then
   * @param rssBytes memory at that time
   */
  public record Columns(List<Long> at, List<Double> cpuSeconds, List<Long> rssBytes) {}

  /** What there was at a moment. */
  public record Point(long atMillis, long cpuMillis, long rssBytes) {}

  /**
   * All of it, to go on from.
   *
   * @param every of so many points one is taken now
   * @param points oldest first
   */
  public record State(int every, List<Point> points) {}

  private final List<Point> points;
  private int taken;
  private int every;

  /** Without a point. */
  public UsageHistory() {
    this(new State(1, List.of()));
  }

  /** As it was. */
  public UsageHistory(State before) {
    points = new ArrayList<>(before.points());
    every = Math.max(1, before.every());
  }

  /** As it is now. */
  public State state() {
    return new State(every, List.copyOf(points));
  }

  /** Takes a point, or passes it over. */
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

  /** What there is. */
  public Columns columns() {
    return new Columns(
        points.stream().map(point -> point.atMillis() / 1000).toList(),
        points.stream().map(point -> point.cpuMillis() / 1000.0).toList(),
        points.stream().map(Point::rssBytes).toList());
  }
}
