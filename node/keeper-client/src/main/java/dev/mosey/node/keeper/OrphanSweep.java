package dev.mosey.node.keeper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Kills processes left behind by an earlier daemon of the same data directory. This is the last
 * safeguard against workloads that outlive their daemon, needed if the daemon, keeper and wardens
 * are all killed at once. A daemon sweeps before it becomes ready.
 *
 * <p>The sweep finds processes with the fence variable in their environment, and their descendants,
 * and stops them first so that none escapes by forking. It misses a process that has both detached
 * and cleared its environment.
 */
public final class OrphanSweep {
  /** The environment variable of every workload whose value identifies the data directory. */
  public static final String FENCE_VARIABLE = "MOSEY_FENCE";

  private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);

  /**
   * Each round kills all that it finds, so this many rounds mean that something keeps starting
   * processes.
   */
  private static final int ROUNDS_MAX = 100;

  private OrphanSweep() {}

  /**
   * The result of a sweep.
   *
   * @param found the processes found, sorted by PID
   * @param unkillable those that could not be killed within ten seconds
   */
  public record Result(List<Survivor> found, List<Survivor> unkillable) {}

  /**
   * An orphaned process.
   *
   * @param pid the process ID
   * @param command the command line, truncated to 200 characters
   */
  public record Survivor(long pid, String command) {}

  /** Kills all processes with this fence, except the current process and its ancestors. */
  public static Result sweep(String fence) {
    Set<Long> excludedPids = ProcessTable.selfAndAncestors();
    TreeMap<Long, Survivor> found = new TreeMap<>();
    ProcessTable.Selection selection =
        table -> {
          Map<Long, ProcessTable.Entry> selected = select(table, fence, excludedPids);
          selected.keySet().forEach(pid -> found.computeIfAbsent(pid, OrphanSweep::survivor));
          return selected;
        };
    boolean allKilled = ProcessTable.killAll(selection, KILL_TIMEOUT);
    for (int round = 0; allKilled && round < ROUNDS_MAX; round++) {
      if (!ProcessTable.stopNewest(FENCE_VARIABLE, fence, excludedPids)) {
        break;
      }
      allKilled = ProcessTable.killAll(selection, KILL_TIMEOUT);
    }
    if (allKilled) {
      return new Result(List.copyOf(found.values()), List.of());
    }
    Set<Long> remainingPids = selection.select(ProcessTable.read()).keySet();
    return new Result(
        List.copyOf(found.values()),
        found.values().stream()
            .filter(survivor -> remainingPids.contains(survivor.pid()))
            .toList());
  }

  /** Returns the processes with this fence, and their descendants. */
  private static Map<Long, ProcessTable.Entry> select(
      ProcessTable table, String fence, Set<Long> excludedPids) {
    Set<Long> roots = table.findByVariable(FENCE_VARIABLE, fence);
    roots.removeAll(excludedPids);
    Map<Long, ProcessTable.Entry> selected = table.withDescendants(roots);
    selected.keySet().removeAll(excludedPids);
    return selected;
  }

  private static Survivor survivor(long pid) {
    try {
      String line =
          Files.readString(Path.of("/proc/" + pid + "/cmdline"), StandardCharsets.ISO_8859_1);
      String text = line.replace('\0', ' ').strip();
      return new Survivor(pid, text.length() > 200 ? text.substring(0, 200) : text);
    } catch (IOException e) {
      return new Survivor(pid, ""); // The process has exited.
    }
  }
}
