package dev.mosey.node.load;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads the free memory, free swap and pressure (PSI) of a cgroup that has a memory or CPU limit.
 * The cgroup's files stay open between samples.
 */
final class LimitedCgroup implements AutoCloseable {
  /** Limits of this size or more exceed any machine's memory and mean unlimited. */
  static final long NO_LIMIT = 1L << 60;

  private static final long MIB = 1 << 20;

  private final boolean versionOne;
  private final KernelFile usage;
  private final KernelFile statistics;
  private final KernelFile swapUsage;
  private final Map<String, KernelFile> pressures = new LinkedHashMap<>();
  private long memoryBytes = NO_LIMIT;
  private long swapBytes = NO_LIMIT;

  /** Creates a reader for the v1 or v2 cgroup in the given directory. */
  LimitedCgroup(Path group, boolean versionOne) {
    this.versionOne = versionOne;
    this.usage =
        new KernelFile(group.resolve(versionOne ? "memory.usage_in_bytes" : "memory.current"));
    this.statistics = new KernelFile(group.resolve("memory.stat"));
    this.swapUsage =
        new KernelFile(
            group.resolve(versionOne ? "memory.memsw.usage_in_bytes" : "memory.swap.current"));
    for (String resource : List.of("cpu", "memory", "io")) {
      Path file = group.resolve(resource + ".pressure");
      if (Files.exists(file)) {
        pressures.put(resource, new KernelFile(file));
      }
    }
  }

  /** Sets the limits in bytes. {@link #NO_LIMIT} or more means unlimited. */
  void limit(long memory, long swap) {
    memoryBytes = memory;
    swapBytes = swap;
  }

  long memoryMb() {
    return mebibytes(memoryBytes);
  }

  long swapMb() {
    return mebibytes(swapBytes);
  }

  private static long mebibytes(long bytes) {
    return bytes >= NO_LIMIT ? Long.MAX_VALUE : bytes / MIB;
  }

  /**
   * Returns the headroom below the memory limit, counting inactive page cache as free, or {@link
   * Long#MAX_VALUE} if unlimited.
   */
  long memoryFreeMb() {
    String used = memoryBytes >= NO_LIMIT ? null : usage.read();
    if (used == null) {
      return Long.MAX_VALUE;
    }
    String text = statistics.read();
    long cache =
        text == null
            ? 0
            : Math.max(
                KernelText.after(text, "inactive_file "),
                KernelText.after(text, "total_inactive_file "));
    return left(memoryBytes, KernelText.number(used) - Math.max(0, cache));
  }

  /** Returns the headroom below the swap limit, or {@link Long#MAX_VALUE} if unlimited. */
  long swapFreeMb() {
    String used = swapBytes >= NO_LIMIT ? null : swapUsage.read();
    String memory = used == null || !versionOne ? "0" : usage.read(); // v1 reports memory + swap.
    return used == null || memory == null
        ? Long.MAX_VALUE
        : left(swapBytes, KernelText.number(used) - KernelText.number(memory));
  }

  private static long left(long limit, long used) {
    return Math.max(0, limit - Math.max(0, used)) / MIB;
  }

  /**
   * Returns PSI "some avg10" in percent for {@code cpu}, {@code memory} or {@code io}; -1 if
   * unknown.
   */
  double pressure(String resource) {
    KernelFile file = pressures.get(resource);
    return file == null ? -1 : KernelText.pressure(file.read());
  }

  private List<KernelFile> files() {
    List<KernelFile> files = new ArrayList<>(List.of(usage, statistics, swapUsage));
    files.addAll(pressures.values());
    return files;
  }

  /** Returns an error message for each file whose last read failed. */
  List<String> unread() {
    return files().stream().map(KernelFile::failure).filter(why -> why != null).toList();
  }

  @Override
  public void close() {
    files().forEach(KernelFile::close);
  }
}
