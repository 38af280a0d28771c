package dev.mosey.policy.load;

import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.List;

/**
 * A ring buffer of the cluster's load over the last hours, as observed by one node. Not
 * thread-safe.
 */
public final class LoadHistory {
  /** Reports older than this are not counted. */
  private static final long REPORT_AGE_MAX_MILLIS = 60_000;

  /**
   * The history in columnar form, oldest first.
   *
   * @param at the sample times in epoch seconds
   * @param load the cluster-wide load; 1.0 means one runnable process per core
   * @param running the number of running tasks
   * @param waiting the number of pending tasks at all homes
   * @param nodes the number of nodes with a recent report
   */
  public record Columns(
      List<Long> at,
      List<Double> load,
      List<Long> running,
      List<Long> waiting,
      List<Integer> nodes) {}

  /** One sample of the cluster's load. */
  public record Point(long atSeconds, double load, long running, long waiting, int nodes) {}

  private final Point[] ring;
  private long addedCount;

  /** Creates an empty history that holds up to {@code capacity} points. */
  public LoadHistory(int capacity) {
    this.ring = new Point[capacity];
  }

  /** Appends a previously recorded point. */
  public void add(Point point) {
    ring[(int) (addedCount++ % ring.length)] = point;
  }

  /** Aggregates the nodes' latest reports into a point, then appends and returns it. */
  public Point add(long atMillis, List<LoadReport> reports) {
    double weightedLoad = 0;
    double totalCapacity = 0;
    long running = 0;
    long waiting = 0;
    int nodes = 0;
    for (LoadReport report : reports) {
      if (report.ageMillis() <= REPORT_AGE_MAX_MILLIS) {
        double nodeCapacity = report.cores() * report.speed();
        weightedLoad += report.load() * nodeCapacity;
        totalCapacity += nodeCapacity;
        running += report.running();
        waiting += report.waiting();
        nodes++;
      }
    }
    double load = totalCapacity > 0 ? Math.round(weightedLoad / totalCapacity * 1000) / 1000.0 : 0;
    Point point = new Point(atMillis / 1000, load, running, waiting, nodes);
    add(point);
    return point;
  }

  /** Returns all stored points in columnar form. */
  public Columns columns() {
    Columns columns =
        new Columns(
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>());
    for (long i = Math.max(0, addedCount - ring.length); i < addedCount; i++) {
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
