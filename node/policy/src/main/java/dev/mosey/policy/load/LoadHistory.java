package dev.mosey.policy.load;

import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.List;

/**
 * How busy the cluster was in the last hours, as one node has heard of it: a ring of points, the
 * oldest gives way. Not safe for several threads.
 */
public final class LoadHistory {
  /** Whoever was last heard of longer ago is not counted. */
  private static final long HEARD_WITHIN_MILLIS = 60_000;

  /**
   * The points as columns, oldest first.
   *
   * @param at when, in seconds since 1970
   * @param load of all cores together; 1.0 = every core is busy once
   * @param running processes
   * @param waiting tasks in the queues of all homes
   * @param nodes how many were heard of
   */
  public record Columns(
      List<Long> at,
      List<Double> load,
      List<Long> running,
      List<Long> waiting,
      List<Integer> nodes) {}

  /** One moment of all columns. */
  public record Point(long atSeconds, double load, long running, long waiting, int nodes) {}

  private final Point[] ring;
  private long taken;

  /** An empty ring for so many points. */
  public LoadHistory(int capacity) {
    this.ring = new Point[capacity];
  }

  /** Takes a point that was there before. */
  public void add(Point point) {
    ring[(int) (taken++ % ring.length)] = point;
  }

  /** Takes a point and returns it: the sums of what these nodes said last. */
  public Point add(long atMillis, List<LoadReport> reports) {
    double busy = 0;
    double power = 0;
    long running = 0;
    long waiting = 0;
    int nodes = 0;
    for (LoadReport report : reports) {
      if (report.ageMillis() <= HEARD_WITHIN_MILLIS) {
        double strength = report.cores() * report.speed();
        busy += report.load() * strength;
        power += strength;
        running += report.running();
        waiting += report.waiting();
        nodes++;
      }
    }
    double load = power > 0 ? Math.round(busy / power * 1000) / 1000.0 : 0;
    Point point = new Point(atMillis / 1000, load, running, waiting, nodes);
    add(point);
    return point;
  }

  /** What there is. */
  public Columns columns() {
    Columns columns =
        new Columns(
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>());
    for (long i = Math.max(0, taken - ring.length); i < taken; i++) {
      Point point = ring[(int) (i % ring.length)];
      columns.at().add(point.atSeconds());
      columns.load().add(point.load());
      columns.running().add(point.running());
      columns.waiting().add(point.waiting());
      columns.nodes().add(point.nodes());
    }
    return columns;
  }
}
