package dev.mosey.protocol.load;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A node's load and capacity, as spread by gossip.
 *
 * @param host the node and its current session
 * @param seq increases with every report in this session
 * @param ageMillis the report's age when it was last sent; each node adds the time for which it
 *     held the report
 * @param load the advertised load: runnable work divided by cores and speed; 1.0 means one runnable
 *     task per core
 * @param speed the speed of a core, where 1.0 is the reference core
 * @param cores the usable cores, respecting container limits
 * @param slots the maximum number of concurrent tasks
 * @param running the number of running tasks, including reservations
 * @param free the unreserved resources
 * @param memoryTotalMb the total memory of the machine or container
 * @param memoryFreeMb the available memory
 * @param pressureCpu the PSI "some avg10" percentage for CPU, or -1 if unreadable
 * @param pressureMemory the equivalent for memory
 * @param pressureIo the equivalent for I/O
 * @param mode {@code open}, {@code blocked}, {@code draining} or {@code full} (out of disk space);
 *     any other value counts as blocked
 * @param waiting the number of pending tasks in this node's queue
 * @param headPriority the priority at the head of that queue; 0 if it is empty
 * @param headAgeMillis how long the head of the queue has waited; 0 if no task is eligible to start
 * @param machine identifies the running kernel, and is equal for nodes on one machine; null if
 *     unknown
 * @param foreign the part of {@code load} from processes outside Mosey, which must be ignored when
 *     comparing nodes on one machine
 * @param swapTotalMb the machine's swap space; 0 if none or unknown
 * @param swapFreeMb the free swap space
 */
public record LoadReport(
    HostId host,
    long seq,
    long ageMillis,
    double load,
    double speed,
    int cores,
    int slots,
    int running,
    Resources free,
    long memoryTotalMb,
    long memoryFreeMb,
    double pressureCpu,
    double pressureMemory,
    double pressureIo,
    String mode,
    long waiting,
    int headPriority,
    long headAgeMillis,
    String machine,
    double foreign,
    long swapTotalMb,
    long swapFreeMb) {
  /** Creates a report for a machine without swap. */
  public LoadReport(
      HostId host,
      long seq,
      long ageMillis,
      double load,
      double speed,
      int cores,
      int slots,
      int running,
      Resources free,
      long memoryTotalMb,
      long memoryFreeMb,
      double pressureCpu,
      double pressureMemory,
      double pressureIo,
      String mode,
      long waiting,
      int headPriority,
      long headAgeMillis,
      String machine,
      double foreign) {
    this(
        host,
        seq,
        ageMillis,
        load,
        speed,
        cores,
        slots,
        running,
        free,
        memoryTotalMb,
        memoryFreeMb,
        pressureCpu,
        pressureMemory,
        pressureIo,
        mode,
        waiting,
        headPriority,
        headAgeMillis,
        machine,
        foreign,
        0,
        0);
  }

  /**
   * Returns the readable PSI "some avg10" percentages, keyed by {@code cpu}, {@code memory} and
   * {@code io}.
   */
  public Map<String, Double> pressure() {
    Map<String, Double> pressures = new LinkedHashMap<>();
    putIfKnown(pressures, "cpu", pressureCpu);
    putIfKnown(pressures, "memory", pressureMemory);
    putIfKnown(pressures, "io", pressureIo);
    return pressures;
  }

  private static void putIfKnown(Map<String, Double> pressures, String name, double value) {
    if (value >= 0) {
      pressures.put(name, value);
    }
  }

  /** True if the node accepts guests. */
  public boolean open() {
    return "open".equals(mode);
  }

  /**
   * True if the node never runs tasks. A closed node also reports no slots, but only temporarily.
   */
  public boolean hostsNothing() {
    return slots == 0 && open();
  }

  /** Returns a copy whose age is increased by the given time. */
  public LoadReport aged(long millis) {
    return with(ageMillis + millis, load, running, free, mode);
  }

  /** Returns a copy adjusted for the tasks that have arrived or left since the report was made. */
  public LoadReport counting(double newLoad, int newRunning, Resources newFree) {
    return with(ageMillis, newLoad, newRunning, newFree, mode);
  }

  /** Returns a copy with the mode {@code open}. */
  public LoadReport opened() {
    return with(ageMillis, load, running, free, "open");
  }

  private LoadReport with(long ageMillis, double load, int running, Resources free, String mode) {
    return new LoadReport(
        host,
        seq,
        ageMillis,
        load,
        speed,
        cores,
        slots,
        running,
        free,
        memoryTotalMb,
        memoryFreeMb,
        pressureCpu,
        pressureMemory,
        pressureIo,
        mode,
        waiting,
        headPriority,
        headAgeMillis,
        machine,
        foreign,
        swapTotalMb,
        swapFreeMb);
  }
}
