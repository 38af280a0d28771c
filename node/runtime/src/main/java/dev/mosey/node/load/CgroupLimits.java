package dev.mosey.node.load;

import dev.mosey.node.kernel.KernelFile;
import dev.mosey.node.kernel.KernelText;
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
  private final Path statusFile;
  private final Path cgroupRoot;
  private final List<Path> unifiedGroups = new ArrayList<>();
  private final List<Path> cpuGroups = new ArrayList<>();
  private final List<Path> cpusetGroups = new ArrayList<>();
  private final List<Path> memoryGroups = new ArrayList<>();
  private final Map<Path, LimitedCgroup> limitedGroups = new LinkedHashMap<>();
  private final List<String> limitErrors = new ArrayList<>();
  private final List<String> discoveryErrors;
  private double cores;

  /**
   * Locates the cgroups and reads their limits.
   *
   * @param procRoot usually {@code /proc}
   * @param cgroupRoot usually {@code /sys/fs/cgroup}
   */
  CgroupLimits(Path procRoot, Path cgroupRoot) {
    this.statusFile = procRoot.resolve("self/status");
    this.cgroupRoot = cgroupRoot;
    String groups = readText(procRoot.resolve("self/cgroup"));
    for (String line : groups == null ? List.<String>of() : groups.lines().toList()) {
      String[] parts = line.split(":", 3);
      if (parts.length == 3) {
        addHierarchy(parts[1], parts[2]);
      }
    }
    discoveryErrors = List.copyOf(limitErrors);
    refresh();
  }

  private void addHierarchy(String controllers, String group) {
    if (controllers.isEmpty()) {
      addGroups(cgroupRoot, group, unifiedGroups);
      addGroups(cgroupRoot.resolve("unified"), group, unifiedGroups);
      return;
    }
    for (String controller : controllers.split(",")) {
      List<Path> groups =
          switch (controller) {
            case "cpu" -> cpuGroups;
            case "cpuset" -> cpusetGroups;
            case "memory" -> memoryGroups;
            default -> null;
          };
      if (groups != null) {
        addGroups(cgroupRoot.resolve(controller), group, groups);
        addGroups(cgroupRoot.resolve(controllers), group, groups);
      }
    }
  }

  /** Adds the cgroup and all of its ancestors that are visible under the mount. */
  private static void addGroups(Path mount, String group, List<Path> groups) {
    Path path = mount.resolve(group.substring(group.startsWith("/") ? 1 : 0)).normalize();
    while (path != null && path.startsWith(mount)) {
      if (Files.isDirectory(path) && !groups.contains(path)) {
        groups.add(path);
      }
      path = path.getParent();
    }
  }

  /** Rereads the limits. */
  void refresh() {
    limitErrors.clear();
    limitErrors.addAll(discoveryErrors);
    double coreLimit = countAllowedCpus(readText(statusFile));
    for (Path group : unifiedGroups) {
      double quota = parseQuota(readText(group.resolve("cpu.max")));
      coreLimit = Math.min(coreLimit, quota);
      coreLimit = Math.min(coreLimit, countCpus(readText(group.resolve("cpuset.cpus.effective"))));
      long memoryBytes = parseBytes(readText(group.resolve("memory.max")));
      long swapBytes = parseBytes(readText(group.resolve("memory.swap.max")));
      updateLimits(group, /* isV1= */ false, quota < Double.MAX_VALUE, memoryBytes, swapBytes);
    }
    for (Path group : cpuGroups) {
      String quota = readText(group.resolve("cpu.cfs_quota_us"));
      String period = readText(group.resolve("cpu.cfs_period_us"));
      if (quota != null && period != null) {
        coreLimit = Math.min(coreLimit, parseQuota(quota + " " + period));
      }
    }
    for (Path group : cpusetGroups) {
      coreLimit = Math.min(coreLimit, countCpus(readText(group.resolve("cpuset.effective_cpus"))));
    }
    for (Path group : memoryGroups) {
      long memoryBytes = parseBytes(readText(group.resolve("memory.limit_in_bytes")));
      long memoryAndSwapBytes = parseBytes(readText(group.resolve("memory.memsw.limit_in_bytes")));
      boolean hasSwapLimit =
          memoryAndSwapBytes < LimitedCgroup.NO_LIMIT && memoryBytes <= memoryAndSwapBytes;
      updateLimits(
          group,
          /* isV1= */ true,
          /* hasQuota= */ false,
          memoryBytes,
          hasSwapLimit ? memoryAndSwapBytes - memoryBytes : Long.MAX_VALUE);
    }
    cores = coreLimit == Double.MAX_VALUE ? 0 : coreLimit;
  }

  private void updateLimits(
      Path group, boolean isV1, boolean hasQuota, long memoryBytes, long swapBytes) {
    if (hasQuota || Math.min(memoryBytes, swapBytes) < LimitedCgroup.NO_LIMIT) {
      limitedGroups
          .computeIfAbsent(group, path -> new LimitedCgroup(path, isV1))
          .setLimits(memoryBytes, swapBytes);
    } else if (limitedGroups.containsKey(group)) {
      limitedGroups.remove(group).close();
    }
  }

  /** Returns the CPU limit in cores, or 0 if there is none. */
  double cores() {
    return cores;
  }

  /** Returns the memory limit in MiB, or {@link Long#MAX_VALUE} if there is none. */
  long memoryMb() {
    return minOverGroups(LimitedCgroup::memoryMb);
  }

  /**
   * Returns the smallest memory headroom of any cgroup in MiB, or {@link Long#MAX_VALUE} if
   * unlimited.
   */
  long memoryFreeMb() {
    return minOverGroups(LimitedCgroup::memoryFreeMb);
  }

  /** Returns the swap limit in MiB, or {@link Long#MAX_VALUE} if there is none. */
  long swapMb() {
    return minOverGroups(LimitedCgroup::swapMb);
  }

  /**
   * Returns the smallest swap headroom of any cgroup in MiB, or {@link Long#MAX_VALUE} if
   * unlimited.
   */
  long swapFreeMb() {
    return minOverGroups(LimitedCgroup::swapFreeMb);
  }

  private long minOverGroups(ToLongFunction<LimitedCgroup> metric) {
    return limitedGroups.values().stream().mapToLong(metric).min().orElse(Long.MAX_VALUE);
  }

  /**
   * Returns the highest pressure (PSI) of the limited cgroups in percent, or -1 if none reports it.
   * Processes stall at a cgroup's limit even if the machine has spare resources.
   */
  double pressure(String resource) {
    return limitedGroups.values().stream()
        .mapToDouble(group -> group.pressure(resource))
        .max()
        .orElse(-1);
  }

  /** Returns an error message for each unreadable file. Such limits are treated as absent. */
  List<String> readErrors() {
    List<String> errors = new ArrayList<>(limitErrors);
    limitedGroups.values().forEach(group -> errors.addAll(group.readErrors()));
    return errors;
  }

  /** Returns null if the file is unreadable or missing, as in a cgroup without that controller. */
  private String readText(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      limitErrors.add(KernelFile.describeFailure(file, e));
      return null;
    }
  }

  /**
   * Parses a quota: {@code 150000 100000} is 1.5 cores; {@code max} and {@code -1} mean unlimited.
   */
  private static double parseQuota(String text) {
    if (text == null || text.startsWith("max") || text.startsWith("-1")) {
      return Double.MAX_VALUE;
    }
    String[] parts = text.split("\\s+");
    double period = parts.length > 1 ? KernelText.parseLong(parts[1]) : 100_000;
    double quota = KernelText.parseLong(parts[0]);
    return quota > 0 && period > 0 ? quota / period : Double.MAX_VALUE;
  }

  /** Returns the number of CPUs in the affinity mask, as set by taskset or CPUAffinity=. */
  private static double countAllowedCpus(String status) {
    String key = "Cpus_allowed_list:";
    int index = status == null ? -1 : status.indexOf(key);
    return index < 0
        ? Double.MAX_VALUE
        : countCpus(status.substring(index + key.length()).strip().lines().findFirst().orElse(""));
  }

  /** Counts the CPUs in a list: {@code 0-3,6} has five. An empty list means unlimited. */
  private static double countCpus(String list) {
    if (list == null || list.isEmpty()) {
      return Double.MAX_VALUE;
    }
    long count = 0;
    for (String range : list.split(",")) {
      String[] bounds = range.split("-");
      count +=
          bounds.length == 1
              ? 1
              : KernelText.parseLong(bounds[1]) - KernelText.parseLong(bounds[0]) + 1;
    }
    return count > 0 ? (double) count : Double.MAX_VALUE;
  }

  private static long parseBytes(String text) {
    if (text == null || text.startsWith("max")) {
      return Long.MAX_VALUE;
    }
    long bytes = KernelText.parseLong(text.strip());
    return bytes < 0 ? Long.MAX_VALUE : bytes;
  }

  @Override
  public void close() {
    limitedGroups.values().forEach(LimitedCgroup::close);
  }
}
