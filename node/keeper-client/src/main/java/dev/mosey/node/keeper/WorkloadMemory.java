package dev.mosey.node.keeper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Measures a workload's proportional set size (PSS), which counts shared pages once. The kernel has
 * to walk every page for this, so {@link WorkloadUsage} reports the cheaper sum of RSS values.
 *
 * <p>Cached pages of mapped files do not count, because a cgroup would reclaim them at its limit.
 */
public final class WorkloadMemory {
  private static final Pattern UNRECLAIMABLE_PSS =
      Pattern.compile("(?m)^Pss_(?:Anon|Shmem): +([0-9]+) kB");

  /** Captures a mapping's file name, PSS and anonymous memory in {@code smaps}. */
  private static final Pattern MAPPING =
      Pattern.compile(
          "(?ms)^[0-9a-f]+-(?:\\S+ ){4}[0-9]+ *([^\\n]*+)"
              + ".*?^Pss: +([0-9]+).*?^Anonymous: +([0-9]+)");

  private static final Pattern SHARED_MEMORY = Pattern.compile("/(dev/shm/|dev/zero|SYSV|memfd:)");

  private WorkloadMemory() {}

  /**
   * Returns the total PSS of a workload in bytes, or 0 if it has exited.
   *
   * @param pid the main process
   */
  public static long of(long pid) {
    ProcessTable table = ProcessTable.read();
    long parent = table.parent(pid);
    if (parent == 0) {
      return 0;
    }
    // Orphans are reparented to the warden, so start from the warden if there is one.
    long root = parent == ProcessHandle.current().pid() ? pid : parent;
    long bytes = 0;
    for (long memberPid : table.withDescendants(Set.of(root)).keySet()) {
      bytes += ofProcess(Path.of("/proc/" + memberPid));
    }
    return bytes;
  }

  /** Measures the process with this directory in {@code /proc}. */
  static long ofProcess(Path directory) {
    return UNRECLAIMABLE_PSS
            .matcher(read(directory.resolve("smaps_rollup")))
            .results()
            .mapToLong(line -> Long.parseLong(line.group(1)))
            .reduce(Long::sum)
            .orElseGet(() -> sumMappingsKb(read(directory.resolve("smaps"))))
        << 10;
  }

  /** Linux before 5.3 does not split the PSS by type. */
  private static long sumMappingsKb(String smaps) {
    long totalKb = 0;
    for (Matcher mapping = MAPPING.matcher(smaps); mapping.find(); ) {
      long pssKb = Long.parseLong(mapping.group(2));
      boolean isSharedMemory = SHARED_MEMORY.matcher(mapping.group(1)).lookingAt();
      totalKb += isSharedMemory ? pssKb : Math.min(pssKb, Long.parseLong(mapping.group(3)));
    }
    return totalKb;
  }

  private static String read(Path file) {
    try {
      return Files.readString(file, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return ""; // The process has exited or changed its user, or the kernel lacks the file.
    }
  }
}
