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
  private static final int FIRST_ROWS = 16;

  private final int capacity;
  private final int urgentRepeats;
  private final NameIndex index = new NameIndex();
  private int size;

  /** The last pending task count of each removed node. Bounded by the table's capacity. */
  private final SequencedMap<NodeName, Long> left = new LinkedHashMap<>();

  private HostId[] hosts = new HostId[FIRST_ROWS];
  private Resources[] free = new Resources[FIRST_ROWS];
  private String[] modes = new String[FIRST_ROWS];
  private String[] machines = new String[FIRST_ROWS];
  private byte[] urgent = new byte[FIRST_ROWS];

  /** The sample time of each report. A separate array, because every window scans all of them. */
  private long[] sampled = new long[FIRST_ROWS];

  /**
   * Scratch space for {@link #window}. Each key has urgency and age in the high bits and the row in
   * the low bits.
   */
  private long[] order = new long[FIRST_ROWS];

  /** The integer columns, in row-major order. */
  private long[] longs = new long[FIRST_ROWS * LONGS];

  private double[] doubles = new double[FIRST_ROWS * DOUBLES];

  private static final int SESSION = 0;
  private static final int SEQ = 1;
  private static final int KNOWN = 2;
  private static final int CORES_AND_SLOTS = 3;
  private static final int RUNNING_AND_PRIORITY = 4;
  private static final int MEMORY_TOTAL = 5;
  private static final int MEMORY_FREE = 6;
  private static final int WAITING = 7;
  private static final int HEAD_AGE = 8;
  private static final int SWAP = 9;
  private static final int LONGS = 10;

  private static final int LOAD = 0;
  private static final int SPEED = 1;
  private static final int PRESSURE_CPU = 2;
  private static final int PRESSURE_MEMORY = 3;
  private static final int PRESSURE_IO = 4;
  private static final int FOREIGN = 5;
  private static final int DOUBLES = 6;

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
      row = newRow(report, nowMillis);
      if (row < 0) {
        return false;
      }
      longs[row * LONGS + KNOWN] = nowMillis;
      left.remove(report.host().node());
    } else if (!fresher(report, row)) {
      return false;
    } else {
      if (report.host().session() != longs[row * LONGS + SESSION]) {
        longs[row * LONGS + KNOWN] = nowMillis;
      }
      if (!report.mode().equals(modes[row])) {
        urgent[row] = (byte) urgentRepeats;
      }
    }
    write(row, report, nowMillis);
    return true;
  }

  private boolean fresher(LoadReport report, int row) {
    long session = longs[row * LONGS + SESSION];
    return report.host().session() != session
        ? report.host().session() > session
        : report.seq() > longs[row * LONGS + SEQ];
  }

  /** Returns the node's latest report with its current age, or null if the node is unknown. */
  public LoadReport get(NodeName name, long nowMillis) {
    int row = index.find(name);
    return row < 0 ? null : read(row, nowMillis);
  }

  /** Returns how long the node has been known in its current session, or 0 if it is unknown. */
  public long knownMillis(NodeName name, long nowMillis) {
    int row = index.find(name);
    return row < 0 ? 0 : nowMillis - longs[row * LONGS + KNOWN];
  }

  /** Returns all reports with their current ages, in no particular order. */
  public List<LoadReport> all(long nowMillis) {
    List<LoadReport> all = new ArrayList<>(size);
    for (int row = 0; row < size; row++) {
      all.add(read(row, nowMillis));
    }
    return all;
  }

  /** A callback for iterating over the reports. */
  @FunctionalInterface
  public interface Reader {
    /** Receives a report with its current age, and how long the node's session has been known. */
    void read(LoadReport report, long knownMillis);
  }

  /** Visits all reports up to the given age, in no particular order. */
  public void forEach(long ageMaxMillis, long nowMillis, Reader reader) {
    for (int row = 0; row < size; row++) {
      if (nowMillis - sampled[row] <= ageMaxMillis) {
        reader.read(read(row, nowMillis), nowMillis - longs[row * LONGS + KNOWN]);
      }
    }
  }

  /**
   * Returns the last reported number of pending tasks at a home, even a removed one, or 0 if
   * unknown.
   */
  public long waitingAt(NodeName home) {
    int row = index.find(home);
    return row < 0 ? left.getOrDefault(home, 0L) : longs[row * LONGS + WAITING];
  }

  /** Returns the reports up to the given age that show pending tasks, in no particular order. */
  public List<LoadReport> waiting(long ageMaxMillis, long nowMillis) {
    List<LoadReport> waiting = new ArrayList<>(0);
    for (int row = 0; row < size; row++) {
      if (longs[row * LONGS + WAITING] > 0 && nowMillis - sampled[row] <= ageMaxMillis) {
        waiting.add(read(row, nowMillis));
      }
    }
    return waiting;
  }

  /**
   * Returns the lowest load that any node other than {@code except} would have with the additional
   * demand, or infinity if there is no such node. Ignores report age and allocates nothing.
   */
  public double leastLoadAfter(NodeName except, double demand) {
    int own = index.find(except);
    double least = Double.POSITIVE_INFINITY;
    for (int row = 0; row < size; row++) {
      double load = doubles[row * DOUBLES + LOAD];
      double speed = doubles[row * DOUBLES + SPEED];
      int cores = (int) (longs[row * LONGS + CORES_AND_SLOTS] >> 32);
      if (row != own) {
        double after =
            (load > 0 ? load : 0) + demand / (Math.max(1, cores) * (speed > 0 ? speed : 1));
        least = Math.min(least, after);
      }
    }
    return least;
  }

  /**
   * Removes the nodes that do not match the predicate, such as former members. Their pending task
   * counts remain available from {@link #waitingAt}.
   */
  public void retain(Predicate<NodeName> wanted) {
    for (int row = size - 1; row >= 0; row--) {
      if (!wanted.test(hosts[row].node())) {
        left.putLast(hosts[row].node(), longs[row * LONGS + WAITING]);
        if (left.size() > capacity) {
          left.pollFirstEntry();
        }
        removeRow(row);
      }
    }
  }

  /**
   * Returns the next gossip window: urgent reports regardless of age, then the freshest. Uses up
   * one repeat of each urgent report returned.
   *
   * @param most the maximum number of reports
   */
  public List<LoadReport> window(int most, long nowMillis) {
    if (order.length < size) {
      order = new long[hosts.length];
    }
    for (int row = 0; row < size; row++) {
      long age = Math.max(0, nowMillis - sampled[row]);
      order[row] = (urgent[row] > 0 ? 0 : age + 1) << 20 | row;
    }
    SmallestValues.first(order, size, Math.min(most, size));
    List<LoadReport> window = new ArrayList<>(Math.min(most, size));
    for (int i = 0; i < Math.min(most, size); i++) {
      int row = (int) (order[i] & 0xFFFFF);
      if (urgent[row] > 0) {
        urgent[row]--;
      }
      window.add(read(row, nowMillis));
    }
    return window;
  }

  /** Returns the mean age of the reports, or 0 if the table is empty. */
  public double averageAgeMillis(long nowMillis) {
    double sum = 0;
    for (int row = 0; row < size; row++) {
      sum += nowMillis - sampled[row];
    }
    return size == 0 ? 0 : sum / size;
  }

  /** Returns the age of the oldest report, or 0 if the table is empty. */
  public long maximalAgeMillis(long nowMillis) {
    long greatest = 0;
    for (int row = 0; row < size; row++) {
      greatest = Math.max(greatest, nowMillis - sampled[row]);
    }
    return greatest;
  }

  private int newRow(LoadReport report, long nowMillis) {
    if (size == capacity) {
      int oldest = 0;
      for (int row = 1; row < size; row++) {
        if (sampled[row] < sampled[oldest]) {
          oldest = row;
        }
      }
      if (nowMillis - report.ageMillis() <= sampled[oldest]) {
        return -1;
      }
      index.remove(hosts[oldest].node());
      index.put(report.host().node(), oldest);
      urgent[oldest] = 0;
      return oldest;
    }
    if (size == hosts.length) {
      grow(Math.min(capacity, size * 2));
    }
    index.put(report.host().node(), size);
    urgent[size] = 0;
    return size++;
  }

  private void grow(int rows) {
    hosts = Arrays.copyOf(hosts, rows);
    free = Arrays.copyOf(free, rows);
    modes = Arrays.copyOf(modes, rows);
    machines = Arrays.copyOf(machines, rows);
    urgent = Arrays.copyOf(urgent, rows);
    sampled = Arrays.copyOf(sampled, rows);
    longs = Arrays.copyOf(longs, rows * LONGS);
    doubles = Arrays.copyOf(doubles, rows * DOUBLES);
  }

  private void removeRow(int row) {
    index.remove(hosts[row].node());
    int last = --size;
    if (row != last) {
      hosts[row] = hosts[last];
      free[row] = free[last];
      modes[row] = modes[last];
      machines[row] = machines[last];
      urgent[row] = urgent[last];
      sampled[row] = sampled[last];
      System.arraycopy(longs, last * LONGS, longs, row * LONGS, LONGS);
      System.arraycopy(doubles, last * DOUBLES, doubles, row * DOUBLES, DOUBLES);
      index.put(hosts[row].node(), row);
    }
    hosts[last] = null;
    free[last] = null;
    modes[last] = null;
    machines[last] = null;
  }

  private void write(int row, LoadReport report, long nowMillis) {
    hosts[row] = report.host();
    free[row] = report.free();
    modes[row] = report.mode();
    machines[row] = report.machine();
    int base = row * LONGS;
    longs[base + SESSION] = report.host().session();
    longs[base + SEQ] = report.seq();
    sampled[row] = nowMillis - Math.max(0, report.ageMillis());
    longs[base + CORES_AND_SLOTS] = pair(report.cores(), report.slots());
    longs[base + RUNNING_AND_PRIORITY] = pair(report.running(), report.headPriority());
    longs[base + MEMORY_TOTAL] = report.memoryTotalMb();
    longs[base + MEMORY_FREE] = report.memoryFreeMb();
    longs[base + WAITING] = report.waiting();
    longs[base + HEAD_AGE] = report.headAgeMillis();
    longs[base + SWAP] = pair(mebibytes(report.swapTotalMb()), mebibytes(report.swapFreeMb()));
    base = row * DOUBLES;
    doubles[base + LOAD] = report.load();
    doubles[base + SPEED] = report.speed();
    doubles[base + PRESSURE_CPU] = report.pressureCpu();
    doubles[base + PRESSURE_MEMORY] = report.pressureMemory();
    doubles[base + PRESSURE_IO] = report.pressureIo();
    doubles[base + FOREIGN] = report.foreign();
  }

  private LoadReport read(int row, long nowMillis) {
    int l = row * LONGS;
    int d = row * DOUBLES;
    long age = Math.max(0, nowMillis - sampled[row]);
    return new LoadReport(
        hosts[row],
        longs[l + SEQ],
        age,
        doubles[d + LOAD],
        doubles[d + SPEED],
        (int) (longs[l + CORES_AND_SLOTS] >> 32),
        (int) longs[l + CORES_AND_SLOTS],
        (int) (longs[l + RUNNING_AND_PRIORITY] >> 32),
        free[row],
        longs[l + MEMORY_TOTAL],
        longs[l + MEMORY_FREE],
        doubles[d + PRESSURE_CPU],
        doubles[d + PRESSURE_MEMORY],
        doubles[d + PRESSURE_IO],
        modes[row],
        longs[l + WAITING],
        (int) longs[l + RUNNING_AND_PRIORITY],
        longs[l + HEAD_AGE],
        machines[row],
        doubles[d + FOREIGN],
        longs[l + SWAP] >> 32,
        (int) longs[l + SWAP]);
  }

  private static int mebibytes(long count) {
    return Math.clamp(count, 0, Integer.MAX_VALUE);
  }

  private static long pair(int high, int low) {
    return (long) high << 32 | low & 0xFFFFFFFFL;
  }
}
