package dev.mosey.node.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Reads from procfs how many threads are runnable, and how many CPUs they share. */
public final class RunQueue {
  private static final Path PROC = Path.of("/proc");

  /** Counted once, because /proc/stat is slow to read on a large machine. */
  private static final int CORE_COUNT = countCores(PROC);

  private RunQueue() {}

  /**
   * Returns the runnable threads per core: the current count or the one-minute average, whichever
   * is higher.
   */
  public static double runnablePerCore() {
    return runnablePerCore(PROC, CORE_COUNT);
  }

  static double runnablePerCore(Path procRoot, int coreCount) {
    try (KernelFile file = new KernelFile(procRoot.resolve("loadavg"))) {
      String text = file.read();
      double minuteAverage = text == null ? 0 : KernelText.parseLong(text.split("[. ]")[0]);
      return Math.max(minuteAverage, parseRunnable(text)) / coreCount;
    }
  }

  /**
   * Parses the runnable count and excludes this thread: {@code 0.20 0.18 0.12 3/80 11206} yields 2.
   */
  public static int parseRunnable(String text) {
    if (text == null) {
      return 0;
    }
    String[] fields = text.split(" ");
    int slash = fields.length > 3 ? fields[3].indexOf('/') : -1;
    return slash < 0
        ? 0
        : (int) Math.max(0, KernelText.parseLong(fields[3].substring(0, slash)) - 1);
  }

  /** Counts the machine's online CPUs, regardless of cgroup limits. */
  public static int countCores(Path procRoot) {
    try (Stream<String> lines = Files.lines(procRoot.resolve("stat"), StandardCharsets.US_ASCII)) {
      long count = lines.filter(line -> line.matches("cpu\\d+ .*")).count();
      if (count > 0) {
        return (int) count;
      }
    } catch (IOException | RuntimeException e) {
      // Fall back to the JVM's processor count.
    }
    return Runtime.getRuntime().availableProcessors();
  }
}
