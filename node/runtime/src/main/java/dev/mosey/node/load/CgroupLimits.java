package dev.mosey.node.load;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Reads this process's cgroup limits: CPU quota, cpuset, memory and swap. Supports cgroup v1 and
 * v2, located through {@code /proc/self/cgroup}. For each resource, the tightest limit between the
 * process's cgroup and the root applies. Limits seldom change, so they are reread infrequently.
 */
final class CgroupLimits implements AutoCloseable {
  private final Path status;
  private final Path systemRoot;
  private final List<Path> unified = new ArrayList<>();
  private final List<Path> cpu = new ArrayList<>();
  private final List<Path> cpuset = new ArrayList<>();
  private final List<Path> memory = new ArrayList<>();
  private final Map<Path, LimitedCgroup> limited = new LinkedHashMap<>();
  private final List<String> unreadLimits = new ArrayList<>();
  private final List<String> unreadGroups;
  private double cores;

  /**
   * Locates the cgroups and reads their limits.
   *
   * @param processRoot usually {@code /proc}
   * @param systemRoot usually {@code /sys/fs/cgroup}
   */
  CgroupLimits(Path processRoot, Path systemRoot) {
    this.status = processRoot.resolve("self/status");
    this.systemRoot = systemRoot;
    String groups = text(processRoot.resolve("self/cgroup"));
    for (String line : groups == null ? List.<String>of() : groups.lines().toList()) {
      String[] parts = line.split(":", 3);
      if (parts.length == 3) {
        find(parts[1], parts[2]);
      }
    }
    unreadGroups = List.copyOf(unreadLimits);
    read();
  }

  private void find(String controllers, String group) {
    if (controllers.isEmpty()) {
      addGroups(systemRoot, group, unified);
      addGroups(systemRoot.resolve("unified"), group, unified);
      return;
    }
    for (String controller : controllers.split(",")) {
      List<Path> found =
          switch (controller) {
            case "cpu" -> cpu;
            case "cpuset" -> cpuset;
            case "memory" -> memory;
            default -> null;
          };
      if (found != null) {
        addGroups(systemRoot.resolve(controller), group, found);
        addGroups(systemRoot.resolve(controllers), group, found);
      }
    }
  }

  /** Adds the cgroup and all of its ancestors that are visible under the mount. */
  private static void addGroups(Path mount, String group, List<Path> found) {
    Path path = mount.resolve(group.substring(group.startsWith("/") ? 1 : 0)).normalize();
    while (path != null && path.startsWith(mount)) {
      if (Files.isDirectory(path) && !found.contains(path)) {
        found.add(path);
      }
      path = path.getParent();
    }
  }

  /** Rereads the limits. */
  void read() {
    unreadLimits.clear();
    unreadLimits.addAll(unreadGroups);
    double tightest = allowed(text(status));
    for (Path group : unified) {
      double quota = quota(text(group.resolve("cpu.max")));
      tightest = Math.min(tightest, quota);
      tightest = Math.min(tightest, count(text(group.resolve("cpuset.cpus.effective"))));
      long memoryBytes = bytes(text(group.resolve("memory.max")));
      long swapBytes = bytes(text(group.resolve("memory.swap.max")));
      limit(group, false, quota < Double.MAX_VALUE, memoryBytes, swapBytes);
    }
    for (Path group : cpu) {
      String quota = text(group.resolve("cpu.cfs_quota_us"));
      String period = text(group.resolve("cpu.cfs_period_us"));
      if (quota != null && period != null) {
        tightest = Math.min(tightest, quota(quota + " " + period));
      }
    }
    for (Path group : cpuset) {
      tightest = Math.min(tightest, count(text(group.resolve("cpuset.effective_cpus"))));
    }
    for (Path group : memory) {
      long memoryBytes = bytes(text(group.resolve("memory.limit_in_bytes")));
      long withSwap = bytes(text(group.resolve("memory.memsw.limit_in_bytes")));
      boolean bounded = withSwap < LimitedCgroup.NO_LIMIT && memoryBytes <= withSwap;
      limit(group, true, false, memoryBytes, bounded ? withSwap - memoryBytes : Long.MAX_VALUE);
    }
    cores = tightest == Double.MAX_VALUE ? 0 : tightest;
  }

  private void limit(
      Path group, boolean versionOne, boolean quota, long memoryBytes, long swapBytes) {
    if (quota || Math.min(memoryBytes, swapBytes) < LimitedCgroup.NO_LIMIT) {
      limited
          .computeIfAbsent(group, path -> new LimitedCgroup(path, versionOne))
          .limit(memoryBytes, swapBytes);
    } else if (limited.containsKey(group)) {
      limited.remove(group).close();
    }
  }

  /** Returns the CPU limit in cores, or 0 if there is none. */
  double cores() {
    return cores;
  }

  /** Returns the memory limit in MiB, or {@link Long#MAX_VALUE} if there is none. */
  long memoryMb() {
    return least(LimitedCgroup::memoryMb);
  }

  /**
   * Returns the smallest memory headroom of any cgroup in MiB, or {@link Long#MAX_VALUE} if
   * unlimited.
   */
  long memoryFreeMb() {
    return least(LimitedCgroup::memoryFreeMb);
  }

  /** Returns the swap limit in MiB, or {@link Long#MAX_VALUE} if there is none. */
  long swapMb() {
    return least(LimitedCgroup::swapMb);
  }

  /**
   * Returns the smallest swap headroom of any cgroup in MiB, or {@link Long#MAX_VALUE} if
   * unlimited.
   */
  long swapFreeMb() {
    return least(LimitedCgroup::swapFreeMb);
  }

  private long least(ToLongFunction<LimitedCgroup> figure) {
    return limited.values().stream().mapToLong(figure).min().orElse(Long.MAX_VALUE);
  }

  /**
   * Returns the highest pressure (PSI) of the limited cgroups in percent, or -1 if none reports it.
   * Processes stall at a cgroup's limit even if the machine has spare resources.
   */
  double pressure(String resource) {
    return limited.values().stream()
        .mapToDouble(group -> group.pressure(resource))
        .max()
        .orElse(-1);
  }

  /** Returns an error message for each unreadable file. Such limits are treated as absent. */
  List<String> unread() {
    List<String> unread = new ArrayList<>(unreadLimits);
    limited.values().forEach(group -> unread.addAll(group.unread()));
    return unread;
  }

  /** Returns null if the file is unreadable or missing, as in a cgroup without that controller. */
  private String text(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (NoSuchFileException usual) {
      return null;
    } catch (IOException unreadable) {
      unreadLimits.add(KernelFile.failure(file, unreadable));
      return null;
    }
  }

  /**
   * Parses a quota: {@code 150000 100000} is 1.5 cores; {@code max} and {@code -1} mean unlimited.
   */
  private static double quota(String text) {
    if (text == null || text.startsWith("max") || text.startsWith("-1")) {
      return Double.MAX_VALUE;
    }
    String[] parts = text.split("\\s+");
    double period = parts.length > 1 ? KernelText.number(parts[1]) : 100_000;
    double quota = KernelText.number(parts[0]);
    return quota > 0 && period > 0 ? quota / period : Double.MAX_VALUE;
  }

  /** Returns the number of CPUs in the affinity mask, as set by taskset or CPUAffinity=. */
  private static double allowed(String status) {
    String word = "Cpus_allowed_list:";
    int at = status == null ? -1 : status.indexOf(word);
    return at < 0
        ? Double.MAX_VALUE
        : count(status.substring(at + word.length()).strip().lines().findFirst().orElse(""));
  }

  /** Counts the CPUs in a list: {@code 0-3,6} has five. An empty list means unlimited. */
  private static double count(String list) {
    if (list == null || list.isEmpty()) {
      return Double.MAX_VALUE;
    }
    long count = 0;
    for (String range : list.split(",")) {
      String[] ends = range.split("-");
      count += ends.length == 1 ? 1 : KernelText.number(ends[1]) - KernelText.number(ends[0]) + 1;
    }
    return count > 0 ? (double) count : Double.MAX_VALUE;
  }

  private static long bytes(String text) {
    if (text == null || text.startsWith("max")) {
      return Long.MAX_VALUE;
    }
    long bytes = KernelText.number(text.strip());
    return bytes < 0 ? Long.MAX_VALUE : bytes;
  }

  @Override
  public void close() {
    limited.values().forEach(LimitedCgroup::close);
  }
}
