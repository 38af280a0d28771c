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
 */
public final class WorkloadMemory {
  private static final Pattern PSS_LINE = Pattern.compile("(?m)^Pss: +([0-9]+) kB");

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
      bytes += pssBytes(memberPid);
    }
    return bytes;
  }

  private static long pssBytes(long pid) {
    try {
      Path file = Path.of("/proc/" + pid + "/smaps_rollup");
      Matcher matcher = PSS_LINE.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
      return matcher.find() ? Long.parseLong(matcher.group(1)) << 10 : 0;
    } catch (IOException e) {
      return 0; // The process has exited or changed its user.
    }
  }
}
