package dev.mosey.node.load;

import dev.mosey.node.kernel.KernelFile;
import dev.mosey.node.kernel.KernelText;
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

  private final boolean isV1;
  private final KernelFile memoryUsageFile;
  private final KernelFile memoryStatFile;
  private final KernelFile swapUsageFile;
  private final Map<String, KernelFile> pressureFiles = new LinkedHashMap<>();
  private long memoryLimitBytes = NO_LIMIT;
  private long swapLimitBytes = NO_LIMIT;

  /** Creates a reader for the v1 or v2 cgroup in the given directory. */
  LimitedCgroup(Path group, boolean isV1) {
    this.isV1 = isV1;
    this.memoryUsageFile =
        new KernelFile(group.resolve(isV1 ? "memory.usage_in_bytes" : "memory.current"));
    this.memoryStatFile = new KernelFile(group.resolve("memory.stat"));
    this.swapUsageFile =
        new KernelFile(group.resolve(isV1 ? "memory.memsw.usage_in_bytes" : "memory.swap.current"));
    for (String resource : List.of("cpu", "memory", "io")) {
      Path file = group.resolve(resource + ".pressure");
      if (Files.exists(file)) {
        pressureFiles.put(resource, new KernelFile(file));
      }
    }
  }

  /** Sets the limits in bytes. {@link #NO_LIMIT} or more means unlimited. */
  void setLimits(long memoryLimit, long swapLimit) {
    memoryLimitBytes = memoryLimit;
    swapLimitBytes = swapLimit;
  }

  long memoryMb() {
    return limitToMb(memoryLimitBytes);
  }

  long swapMb() {
    return limitToMb(swapLimitBytes);
  }

  private static long limitToMb(long bytes) {
    return bytes >= NO_LIMIT ? Long.MAX_VALUE : bytes / MIB;
  }

  /**
   * Returns the headroom below the memory limit, counting inactive page cache as free, or {@link
   * Long#MAX_VALUE} if unlimited.
   */
  long memoryFreeMb() {
    String usageText = memoryLimitBytes >= NO_LIMIT ? null : memoryUsageFile.read();
    if (usageText == null) {
      return Long.MAX_VALUE;
    }
    String text = memoryStatFile.read();
    long cacheBytes =
        text == null
            ? 0
            : Math.max(
                KernelText.valueAfter(text, "inactive_file "),
                KernelText.valueAfter(text, "total_inactive_file "));
    return headroomMb(memoryLimitBytes, KernelText.parseLong(usageText) - Math.max(0, cacheBytes));
  }

  /** Returns the headroom below the swap limit, or {@link Long#MAX_VALUE} if unlimited. */
  long swapFreeMb() {
    String usageText = swapLimitBytes >= NO_LIMIT ? null : swapUsageFile.read();
    String memoryText =
        usageText == null || !isV1 ? "0" : memoryUsageFile.read(); // v1 reports memory + swap.
    return usageText == null || memoryText == null
        ? Long.MAX_VALUE
        : headroomMb(
            swapLimitBytes, KernelText.parseLong(usageText) - KernelText.parseLong(memoryText));
  }

  private static long headroomMb(long limitBytes, long usedBytes) {
    return Math.max(0, limitBytes - Math.max(0, usedBytes)) / MIB;
  }

  /**
   * Returns PSI "some avg10" in percent for {@code cpu}, {@code memory} or {@code io}; -1 if
   * unknown.
   */
  double pressure(String resource) {
    KernelFile file = pressureFiles.get(resource);
    return file == null ? -1 : KernelText.parsePressure(file.read());
  }

  private List<KernelFile> files() {
    List<KernelFile> files =
        new ArrayList<>(List.of(memoryUsageFile, memoryStatFile, swapUsageFile));
    files.addAll(pressureFiles.values());
    return files;
  }

  /** Returns an error message for each file whose last read failed. */
  List<String> readErrors() {
    return files().stream().map(KernelFile::failure).filter(error -> error != null).toList();
  }

  @Override
  public void close() {
    files().forEach(KernelFile::close);
  }
}
