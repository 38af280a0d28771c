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
  public static final String VARIABLE = "MOSEY_FENCE";

  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /**
   * Each round kills all that it finds, so this many rounds mean that something keeps starting
   * processes.
   */
  private static final int HUNTS_MAX = 100;

  private OrphanSweep() {}

  /**
   * The result of a sweep.
   *
   * @param found the processes found, sorted by PID
   * @param left those that could not be killed within ten seconds
   */
  public record Result(List<Survivor> found, List<Survivor> left) {}

  /**
   * An orphaned process.
   *
   * @param pid the process ID
   * @param command the command line, truncated to 200 characters
   */
  public record Survivor(long pid, String command) {}

  /** Kills all processes with this fence, except the current process and its ancestors. */
  public static Result sweep(String fence) {
    return sweep(VARIABLE, fence, true);
  }

  /**
   * Kills all processes with the given environment variable.
   *
   * @param thorough true to spend about 30 ms more searching for very short-lived processes
   */
  static Result sweep(String variable, String value, boolean thorough) {
    Set<Long> spared = ProcessTable.selfAndAncestors();
    TreeMap<Long, Survivor> found = new TreeMap<>();
    ProcessTable.Selection selection =
        table -> {
          Map<Long, ProcessTable.Entry> selected = select(table, variable, value, spared);
          selected.keySet().forEach(pid -> found.computeIfAbsent(pid, OrphanSweep::survivor));
          return selected;
        };
    boolean gone = ProcessTable.end(selection, PATIENCE);
    for (int hunt = 0; thorough && gone && hunt < HUNTS_MAX; hunt++) {
      if (!ProcessTable.stopNewest(variable, value, spared)) {
        break;
      }
      gone = ProcessTable.end(selection, PATIENCE);
    }
    if (gone) {
      return new Result(List.copyOf(found.values()), List.of());
    }
    Set<Long> left = selection.of(ProcessTable.read()).keySet();
    return new Result(
        List.copyOf(found.values()),
        found.values().stream().filter(s -> left.contains(s.pid())).toList());
  }

  /** Returns the processes whose variable has this value, and their descendants. */
  static Map<Long, ProcessTable.Entry> select(
      ProcessTable table, String variable, String value, Set<Long> spared) {
    Set<Long> roots = table.marked(variable, value);
    roots.removeAll(spared);
    Map<Long, ProcessTable.Entry> selected = table.withDescendants(roots);
    selected.keySet().removeAll(spared);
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
