package dev.mosey.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the CPU and memory usage of process trees from /proc. */
final class ProcessUsage {
  /** The kernel reports CPU time in ticks of 1/100 s (USER_HZ). */
  private static final double TICK_MILLIS = 10;

  private static final int UTIME_FIELD = 11;

  private static final int CSTIME_FIELD = 14;

  private ProcessUsage() {}

  /** Returns the CPU time of the processes, their descendants and their reaped children. */
  static double cpuMillis(List<ProcessHandle> roots) {
    return withDescendants(roots).mapToDouble(ProcessUsage::cpuTicks).sum() * TICK_MILLIS;
  }

  /** Returns the resident memory of the processes and their descendants. */
  static double residentMebibytes(List<ProcessHandle> roots) {
    return withDescendants(roots).mapToDouble(ProcessUsage::residentKibibytes).sum() / 1024;
  }

  private static Stream<ProcessHandle> withDescendants(List<ProcessHandle> roots) {
    return roots.stream().flatMap(root -> Stream.concat(Stream.of(root), root.descendants()));
  }

  private static double cpuTicks(ProcessHandle process) {
    return readProcFile(process, "stat")
        .map(stat -> {
          String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
          long ticks = 0;
          for (int field = UTIME_FIELD; field <= CSTIME_FIELD; field++) {
            ticks += Long.parseLong(fields[field]);
          }
          return (double) ticks;
        })
        .orElse(0.0);
  }

  private static double residentKibibytes(ProcessHandle process) {
    return readProcFile(process, "status").stream()
        .flatMap(String::lines)
        .filter(line -> line.startsWith("VmRSS:"))
        .mapToDouble(line -> Double.parseDouble(line.replaceAll("\\D", "")))
        .sum();
  }

  private static Optional<String> readProcFile(ProcessHandle process, String file) {
    try {
      return Optional.of(Files.readString(Path.of("/proc/" + process.pid(), file)));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
