package dev.mosey.node.load;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A control group that limits memory or processor time: what is left there of its memory and swap,
 * and how long its processes stand still for want of something. Its files stay open.
 */
final class LimitedCgroup implements AutoCloseable {
  /** More than any machine has: no limit. */
  static final long NO_LIMIT = 1L << 60;

  private static final long MIB = 1 << 20;

  private final boolean versionOne;
  private final KernelFile usage;
  private final KernelFile statistics;
  private final KernelFile swapUsage;
  private final Map<String, KernelFile> pressures = new LinkedHashMap<>();
  private long memoryBytes = NO_LIMIT;
  private long swapBytes = NO_LIMIT;

  /** The group in this directory, of version 1 or 2. */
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

  /** What it may use of both; {@link #NO_LIMIT} or more = as much as there is. */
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

  /** Free under its limit, file cache counted as free; {@link Long#MAX_VALUE} = no limit. */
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

  /** Free of the swap that it may use; {@link Long#MAX_VALUE} = no limit. */
  long swapFreeMb() {
    String used = swapBytes >= NO_LIMIT ? null : swapUsage.read();
    String memory = used == null || !versionOne ? "0" : usage.read(); // there it is a sum of both
    return used == null || memory == null
        ? Long.MAX_VALUE
        : left(swapBytes, KernelText.number(used) - KernelText.number(memory));
  }

  private static long left(long limit, long used) {
    return Math.max(0, limit - Math.max(0, used)) / MIB;
  }

  /** PSI some avg10 in percent of {@code cpu}, {@code memory} or {@code io}; -1 unknown. */
  double pressure(String resource) {
    KernelFile file = pressures.get(resource);
    return file == null ? -1 : KernelText.pressure(file.read());
  }

  private List<KernelFile> files() {
    List<KernelFile> files = new ArrayList<>(List.of(usage, statistics, swapUsage));
    files.addAll(pressures.values());
    return files;
  }

  /** What could not be read the last time, and why. */
  List<String> unread() {
    return files().stream().map(KernelFile::failure).filter(why -> why != null).toList();
  }

  @Override
  public void close() {
    files().forEach(KernelFile::close);
  }
}
