package dev.mosey.sim.replay;

import dev.mosey.policy.load.SpeedCurve;
import dev.mosey.protocol.option.Failure;
import dev.mosey.sim.cluster.MachineSpec;
import dev.mosey.sim.cluster.Simulation;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The machines on which a job log is replayed. Each has one slot per core, like a real node.
 *
 * @param text the list in the syntax of {@code --machines}
 */
public record MachineList(String text, List<MachineSpec> machines) {
  private static final Pattern GROUP =
      Pattern.compile(
          "(?i)([1-9]\\d{0,5})x([1-9]\\d{0,8})"
              + "(?:/(?<performance>[1-9]\\d{0,5})(?:\\+(?<efficient>\\d{1,5}))?)?"
              + "(?:@(?<speed>\\d{1,2}(?:\\.\\d{1,3})?))?(?::(?<memory>[1-9]\\d{0,5})G)?");
  private static final double SPEED_MIN = 0.01;

  /** Parses comma-separated groups of the form COUNTxCORES[/P[+E]][@SPEED][:MEMORY]. */
  public static MachineList parse(String text) {
    List<MachineSpec> machines = new ArrayList<>();
    for (String group : text.split(",", -1)) {
      Matcher parts = GROUP.matcher(group.strip());
      double speed =
          parts.matches()
              ? Double.parseDouble(Objects.requireNonNullElse(parts.group("speed"), "1"))
              : 0;
      if (speed < SPEED_MIN) {
        throw Failure.usage(
            "invalid value '"
                + group
                + "' for --machines: expected COUNTxCORES[/P[+E]][@SPEED][:MEMORY],"
                + " with MEMORY ending in G",
            "4x32@1.5:128G means 4 machines with 32 cores, 1.5 times the speed (0.01 to 99) and 128"
                + " GiB");
      }
      int cores = Integer.parseInt(parts.group(2));
      int memoryMb =
          parts.group("memory") == null
              ? Integer.MAX_VALUE
              : 1_024 * Integer.parseInt(parts.group("memory"));
      machines.addAll(
          Collections.nCopies(
              Integer.parseInt(parts.group(1)),
              new MachineSpec(
                  cores, speed, memoryMb, /* slots= */ cores, parseCurve(parts, cores))));
      if (machines.size() > Simulation.LARGE_CLUSTER_NODES) {
        throw Failure.usage(
            "cannot replay a job log on more than " + Simulation.LARGE_CLUSTER_NODES + " machines",
            "replay one partition at a time");
      }
    }
    return new MachineList(text, machines);
  }

  private static SpeedCurve parseCurve(Matcher parts, int cores) {
    if (parts.group("performance") == null) {
      return SpeedCurve.FLAT;
    }
    int performance = Integer.parseInt(parts.group("performance"));
    int efficient = Integer.parseInt(Objects.requireNonNullElse(parts.group("efficient"), "0"));
    if (performance + efficient > cores) {
      throw Failure.usage(
          "invalid value '" + parts.group() + "' for --machines: more physical cores than threads",
          "1x32/8+16 means 32 hardware threads on 8 performance and 16 efficiency cores");
    }
    return SpeedCurve.ofTopology(cores, performance, efficient);
  }

  /** Divides the cores among equal machines, rounding up. */
  public static MachineList equal(long nodes, long totalCores) {
    return parse(nodes + "x" + Math.ceilDiv(totalCores, nodes));
  }

  /** Returns the machine of median size. */
  MachineSpec median() {
    return machines.stream()
        .sorted(Comparator.comparingInt(MachineSpec::cores).thenComparingInt(MachineSpec::memoryMb))
        .toList()
        .get(machines.size() / 2);
  }
}
