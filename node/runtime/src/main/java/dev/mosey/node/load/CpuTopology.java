package dev.mosey.node.load;

import dev.mosey.node.kernel.KernelFile;
import dev.mosey.policy.load.SpeedCurve;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Counts a machine's physical cores and Intel's efficiency cores in sysfs. */
public final class CpuTopology {
  private static final Pattern RANGE = Pattern.compile("(\\d{1,5})(?:-(\\d{1,5}))?");

  private CpuTopology() {}

  /** Returns a flat curve if the topology is unreadable. */
  public static SpeedCurve speedCurve(Path sys) {
    Path cpus = sys.resolve("devices/system/cpu");
    BitSet online = readList(cpus.resolve("online"));
    BitSet efficient = readList(sys.resolve("devices/cpu_atom/cpus"));
    efficient.and(online);
    Set<BitSet> performanceCores = new HashSet<>();
    for (int cpu : online.stream().filter(number -> !efficient.get(number)).toArray()) {
      BitSet siblings = readList(cpus.resolve("cpu" + cpu + "/topology/thread_siblings_list"));
      siblings.set(cpu);
      performanceCores.add(siblings);
    }
    return SpeedCurve.ofTopology(
        online.cardinality(), performanceCores.size(), efficient.cardinality());
  }

  /** Parses a list such as {@code 0-3,8}. */
  private static BitSet readList(Path path) {
    BitSet cpus = new BitSet();
    try (KernelFile file = new KernelFile(path)) {
      String text = file.read();
      for (MatchResult range : RANGE.matcher(text == null ? "" : text).results().toList()) {
        int first = Integer.parseInt(range.group(1));
        int last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
        cpus.set(first, Math.max(first, last) + 1);
      }
    }
    return cpus;
  }
}
