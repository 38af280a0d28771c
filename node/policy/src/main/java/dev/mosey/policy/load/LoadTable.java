package dev.mosey.policy.load;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.Predicate;

/**
 * Stores the latest load report of each node. The table is bounded and packed into arrays (about
 * 200 bytes per node). Times are local monotonic milliseconds, and a report's age is its age on
 * arrival plus the time since then. Not thread-safe.
 */
public final class LoadTable {
  private static final int INITIAL_ROWS = 16;

  private final int capacity;
  private final int urgentRepeats;
  private final NameIndex index = new NameIndex();
  private int size;

  /** The last pending task count of each removed node. Bounded by the table's capacity. */
  private final SequencedMap<NodeName, Long> pendingAtRemovedNodes = new LinkedHashMap<>();

  private HostId[] hosts = new HostId[INITIAL_ROWS];
  private Resources[] freeResources = new Resources[INITIAL_ROWS];
  private String[] modes = new String[INITIAL_ROWS];
  private String[] machines = new String[INITIAL_ROWS];
  private byte[] urgentSendsLeft = new byte[INITIAL_ROWS];

  /** The sample time of each report. A separate array, because every window scans all of them. */
  private long[] sampledAtMillis = new long[INITIAL_ROWS];

  /**
   * Scratch space for {@link #window}. Each key has urgency and age in the high bits and the row in
   * the low bits.
   */
  private long[] sortKeys = new long[INITIAL_ROWS];

  /** The integer columns, in row-major order. */
  private long[] longs = new long[INITIAL_ROWS * LONG_COLUMNS];

  private double[] doubles = new double[INITIAL_ROWS * DOUBLE_COLUMNS];

  private static final int SESSION = 0;
  private static final int SEQ = 1;
  private static final int KNOWN_SINCE = 2;
  private static final int CORES_AND_SLOTS = 3;
  private static final int RUNNING_AND_PRIORITY = 4;
  private static final int MEMORY_TOTAL = 5;
  private static final int MEMORY_FREE = 6;
  private static final int WAITING = 7;
  private static final int HEAD_AGE = 8;
  private static final int SWAP = 9;
  private static final int LONG_COLUMNS = 10;

  private static final int LOAD = 0;
  private static final int SPEED = 1;
  private static final int PRESSURE_CPU = 2;
  private static final int PRESSURE_MEMORY = 3;
  private static final int PRESSURE_IO = 4;
  private static final int EXTERNAL_LOAD = 5;
  private static final int DOUBLE_COLUMNS = 6;

  /**
   * Creates an empty table.
   *
   * @param capacity the maximum number of nodes, at least 1; the oldest report is evicted first
   * @param urgentRepeats the number of windows in which a mode change takes priority, 0-127
   */
  public LoadTable(int capacity, int urgentRepeats) {
    if (capacity < 1 || urgentRepeats < 0 || urgentRepeats > Byte.MAX_VALUE) {
      throw new IllegalArgumentException(
          "the load table needs capacity >= 1 and repeats in 0-127, was "
              + capacity
              + " and "
              + urgentRepeats);
    }
    this.capacity = capacity;
    this.urgentRepeats = urgentRepeats;
  }

  /** Returns the number of nodes in the table. */
  public int size() {
    return size;
  }

  /**
   * Stores a report if it is newer than the stored one, by session and then sequence number.
   *
   * @return true if the report was stored
   */
  public boolean merge(LoadReport report, long nowMillis) {
    int row = index.find(report.host().node());
    if (row < 0) {
      row = allocateRow(report, nowMillis);
      if (row < 0) {
        return false;
      }
      longs[row * LONG_COLUMNS + KNOWN_SINCE] = nowMillis;
      pendingAtRemovedNodes.remove(report.host().node());
    } else if (!isNewer(report, row)) {
      return false;
    } else {
      if (report.host().session() != longs[row * LONG_COLUMNS + SESSION]) {
        longs[row * LONG_COLUMNS + KNOWN_SINCE] = nowMillis;
      }
      if (!report.mode().equals(modes[row])) {
        urgentSendsLeft[row] = (byte) urgentRepeats;
      }
    }
    write(row, report, nowMillis);
    return true;
  }

  private boolean isNewer(LoadReport report, int row) {
    long session = longs[row * LONG_COLUMNS + SESSION];
    return report.host().session() != session
        ? report.host().session() > session
        : report.seq() > longs[row * LONG_COLUMNS + SEQ];
  }

  /** Returns the node's latest report with its current age, or null if the node is unknown. */
  public LoadReport get(NodeName name, long nowMillis) {
    int row = index.find(name);
    return row < 0 ? null : read(row, nowMillis);
  }

  /** Returns how long the node has been known in its current session, or 0 if it is unknown. */
  public long knownMillis(NodeName name, long nowMillis) {
    int row = index.find(name);
    return row < 0 ? 0 : nowMillis - longs[row * LONG_COLUMNS + KNOWN_SINCE];
  }

  /** Returns all reports with their current ages, in no particular order. */
  public List<LoadReport> reports(long nowMillis) {
    List<LoadReport> reports = new ArrayList<>(size);
    for (int row = 0; row < size; row++) {
      reports.add(read(row, nowMillis));
    }
    return reports;
  }

  /** A callback for iterating over the reports. */
  @FunctionalInterface
  public interface ReportVisitor {
    /** Receives a report with its current age, and how long the node's session has been known. */
    void visit(LoadReport report, long knownMillis);
  }

  /** Visits all reports up to the given age, in no particular order. */
  public void forEach(long ageMaxMillis, long nowMillis, ReportVisitor visitor) {
    for (int row = 0; row < size; row++) {
      if (nowMillis - sampledAtMillis[row] <= ageMaxMillis) {
        visitor.visit(read(row, nowMillis), nowMillis - longs[row * LONG_COLUMNS + KNOWN_SINCE]);
      }
    }
  }

  /**
   * Returns the last reported number of pending tasks at a home, even a removed one, or 0 if
   * unknown.
   */
  public long pendingTasksAt(NodeName home) {
    int row = index.find(home);
    return row < 0
        ? pendingAtRemovedNodes.getOrDefault(home, 0L)
        : longs[row * LONG_COLUMNS + WAITING];
  }

  /**
   * Returns the lowest load that any node other than {@code excludedNode} would have with the
   * additional demand, or infinity if there is no such node. Ignores report age and allocates
   * nothing.
   */
  public double minLoadAfter(NodeName excludedNode, double demand) {
    int excludedRow = index.find(excludedNode);
    double minLoad = Double.POSITIVE_INFINITY;
    for (int row = 0; row < size; row++) {
      double load = doubles[row * DOUBLE_COLUMNS + LOAD];
      double speed = doubles[row * DOUBLE_COLUMNS + SPEED];
      int cores = (int) (longs[row * LONG_COLUMNS + CORES_AND_SLOTS] >> 32);
      if (row != excludedRow) {
        double loadAfter =
            (load > 0 ? load : 0) + demand / (Math.max(1, cores) * (speed > 0 ? speed : 1));
        minLoad = Math.min(minLoad, loadAfter);
      }
    }
    return minLoad;
  }

  /**
   * Removes the nodes that do not match the predicate, such as former members. Their pending task
   * counts remain available from {@link #pendingTasksAt}.
   */
  public void retain(Predicate<NodeName> filter) {
    for (int row = size - 1; row >= 0; row--) {
      if (!filter.test(hosts[row].node())) {
        pendingAtRemovedNodes.putLast(hosts[row].node(), longs[row * LONG_COLUMNS + WAITING]);
        if (pendingAtRemovedNodes.size() > capacity) {
          pendingAtRemovedNodes.pollFirstEntry();
        }
        removeRow(row);
      }
    }
  }

  /**
   * Returns the next gossip window: urgent reports regardless of age, then the freshest. Uses up
   * one repeat of each urgent report returned.
   *
   * @param sizeMax the maximum number of reports
   */
  public List<LoadReport> window(int sizeMax, long nowMillis) {
    if (sortKeys.length < size) {
      sortKeys = new long[hosts.length];
    }
    for (int row = 0; row < size; row++) {
      long age = Math.max(0, nowMillis - sampledAtMillis[row]);
      sortKeys[row] = (urgentSendsLeft[row] > 0 ? 0 : age + 1) << 20 | row;
    }
    SmallestValues.sortToFront(sortKeys, size, Math.min(sizeMax, size));
    List<LoadReport> window = new ArrayList<>(Math.min(sizeMax, size));
    for (int i = 0; i < Math.min(sizeMax, size); i++) {
      int row = (int) (sortKeys[i] & 0xFFFFF);
      if (urgentSendsLeft[row] > 0) {
        urgentSendsLeft[row]--;
      }
      window.add(read(row, nowMillis));
    }
    return window;
  }

  /** Returns the mean age of the reports, or 0 if the table is empty. */
  public double averageAgeMillis(long nowMillis) {
    double sum = 0;
    for (int row = 0; row < size; row++) {
      sum += nowMillis - sampledAtMillis[row];
    }
    return size == 0 ? 0 : sum / size;
  }

  /** Returns the age of the oldest report, or 0 if the table is empty. */
  public long maxAgeMillis(long nowMillis) {
    long maxAge = 0;
    for (int row = 0; row < size; row++) {
      maxAge = Math.max(maxAge, nowMillis - sampledAtMillis[row]);
    }
    return maxAge;
  }

  private int allocateRow(LoadReport report, long nowMillis) {
    if (size == capacity) {
      int oldestRow = 0;
      for (int row = 1; row < size; row++) {
        if (sampledAtMillis[row] < sampledAtMillis[oldestRow]) {
          oldestRow = row;
        }
      }
      if (nowMillis - report.ageMillis() <= sampledAtMillis[oldestRow]) {
        return -1;
      }
      index.remove(hosts[oldestRow].node());
      index.put(report.host().node(), oldestRow);
      urgentSendsLeft[oldestRow] = 0;
      return oldestRow;
    }
    if (size == hosts.length) {
      grow(Math.min(capacity, size * 2));
    }
    index.put(report.host().node(), size);
    urgentSendsLeft[size] = 0;
    return size++;
  }

  private void grow(int rows) {
    hosts = Arrays.copyOf(hosts, rows);
    freeResources = Arrays.copyOf(freeResources, rows);
    modes = Arrays.copyOf(modes, rows);
    machines = Arrays.copyOf(machines, rows);
    urgentSendsLeft = Arrays.copyOf(urgentSendsLeft, rows);
    sampledAtMillis = Arrays.copyOf(sampledAtMillis, rows);
    longs = Arrays.copyOf(longs, rows * LONG_COLUMNS);
    doubles = Arrays.copyOf(doubles, rows * DOUBLE_COLUMNS);
  }

  private void removeRow(int row) {
    index.remove(hosts[row].node());
    int lastRow = --size;
    if (row != lastRow) {
      hosts[row] = hosts[lastRow];
      freeResources[row] = freeResources[lastRow];
      modes[row] = modes[lastRow];
      machines[row] = machines[lastRow];
      urgentSendsLeft[row] = urgentSendsLeft[lastRow];
      sampledAtMillis[row] = sampledAtMillis[lastRow];
      System.arraycopy(longs, lastRow * LONG_COLUMNS, longs, row * LONG_COLUMNS, LONG_COLUMNS);
      System.arraycopy(
          doubles, lastRow * DOUBLE_COLUMNS, doubles, row * DOUBLE_COLUMNS, DOUBLE_COLUMNS);
      index.put(hosts[row].node(), row);
    }
    hosts[lastRow] = null;
    freeResources[lastRow] = null;
    modes[lastRow] = null;
    machines[lastRow] = null;
  }

  private void write(int row, LoadReport report, long nowMillis) {
    hosts[row] = report.host();
    freeResources[row] = report.free();
    modes[row] = report.mode();
    machines[row] = report.machine();
    int base = row * LONG_COLUMNS;
    longs[base + SESSION] = report.host().session();
    longs[base + SEQ] = report.seq();
    sampledAtMillis[row] = nowMillis - Math.max(0, report.ageMillis());
    longs[base + CORES_AND_SLOTS] = packInts(report.cores(), report.slots());
    longs[base + RUNNING_AND_PRIORITY] = packInts(report.running(), report.headPriority());
    longs[base + MEMORY_TOTAL] = report.memoryTotalMb();
    longs[base + MEMORY_FREE] = report.memoryFreeMb();
    longs[base + WAITING] = report.waiting();
    longs[base + HEAD_AGE] = report.headAgeMillis();
    longs[base + SWAP] =
        packInts(clampToInt(report.swapTotalMb()), clampToInt(report.swapFreeMb()));
    base = row * DOUBLE_COLUMNS;
    doubles[base + LOAD] = report.load();
    doubles[base + SPEED] = report.speed();
    doubles[base + PRESSURE_CPU] = report.pressureCpu();
    doubles[base + PRESSURE_MEMORY] = report.pressureMemory();
    doubles[base + PRESSURE_IO] = report.pressureIo();
    doubles[base + EXTERNAL_LOAD] = report.foreign();
  }

  private LoadReport read(int row, long nowMillis) {
    int longBase = row * LONG_COLUMNS;
    int doubleBase = row * DOUBLE_COLUMNS;
    long age = Math.max(0, nowMillis - sampledAtMillis[row]);
    return new LoadReport(
        hosts[row],
        longs[longBase + SEQ],
        age,
        doubles[doubleBase + LOAD],
        doubles[doubleBase + SPEED],
        (int) (longs[longBase + CORES_AND_SLOTS] >> 32),
        (int) longs[longBase + CORES_AND_SLOTS],
        (int) (longs[longBase + RUNNING_AND_PRIORITY] >> 32),
        freeResources[row],
        longs[longBase + MEMORY_TOTAL],
        longs[longBase + MEMORY_FREE],
        doubles[doubleBase + PRESSURE_CPU],
        doubles[doubleBase + PRESSURE_MEMORY],
        doubles[doubleBase + PRESSURE_IO],
        modes[row],
        longs[longBase + WAITING],
        (int) longs[longBase + RUNNING_AND_PRIORITY],
        longs[longBase + HEAD_AGE],
        machines[row],
        doubles[doubleBase + EXTERNAL_LOAD],
        longs[longBase + SWAP] >> 32,
        (int) longs[longBase + SWAP]);
  }

  private static int clampToInt(long value) {
    return Math.clamp(value, 0, Integer.MAX_VALUE);
  }

  private static long packInts(int high, int low) {
    return (long) high << 32 | low & 0xFFFFFFFFL;
  }

  /** Returns the highest speed of any known node, or 0. */
  public double speedMax() {
    double speed = 0;
    for (int row = 0; row < size; row++) {
      speed = Math.max(speed, doubles[row * DOUBLE_COLUMNS + SPEED]);
    }
    return speed;
  }
}
