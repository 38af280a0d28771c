package dev.mosey.node.keeper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The memory of a body as its machine feels it: pages that its processes share are counted once.
 * The kernel looks at every page for it, so {@link WorkloadUsage} has the sum for each process
 * instead.
 */
public final class WorkloadMemory {
  private static final Pattern SHARE = Pattern.compile("(?m)^Pss: +([0-9]+) kB");

  private WorkloadMemory() {}

  /**
   * How many bytes all of a body use.
   *
   * @param pid of its first process; of one that has gone it is 0
   */
  public static long of(long pid) {
    ProcessTable table = ProcessTable.read();
    long parent = table.parent(pid);
    if (parent == 0) {
      return 0;
    }
    // Whoever has lost its parent belongs to the warden, the parent of the first, if there is one.
    long root = parent == ProcessHandle.current().pid() ? pid : parent;
    long bytes = 0;
    for (long each : table.withDescendants(Set.of(root)).keySet()) {
      bytes += share(each);
    }
    return bytes;
  }

  private static long share(long pid) {
    try {
      Path file = Path.of("/proc/" + pid + "/smaps_rollup");
      Matcher found = SHARE.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
      return found.find() ? Long.parseLong(found.group(1)) << 10 : 0;
    } catch (IOException gone) {
      return 0; // or another user's, by a program that changes it
    }
  }
}
