package dev.mosey.policy.doctor;

import dev.mosey.policy.doctor.Finding.Check;
import dev.mosey.policy.eligibility.CpuFeatures;
import dev.mosey.policy.eligibility.MachineCompatibility;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** Lists the directions in which instruction sets restrict live migration. */
final class CpuChecks {
  private CpuChecks() {}

  /** One finding covers the sets that the same nodes have and lack. */
  private record Direction(List<String> sources, List<String> targets, boolean affectsAllJobs) {}

  static void check(Map<String, MachineCompatibility> machines, List<Finding> findings) {
    List<String> nodes = List.copyOf(new TreeSet<>(machines.keySet()));
    Map<Direction, Long> restrictions = new LinkedHashMap<>();
    for (int bit = 0; bit < Long.SIZE; bit++) {
      long set = 1L << bit;
      List<MachineCompatibility> distinct = machines.values().stream().distinct().toList();
      List<String> targets =
          nodes.stream().filter(node -> lacks(machines.get(node), set, distinct)).toList();
      List<String> sources = nodes.stream().filter(node -> !targets.contains(node)).toList();
      if (!targets.isEmpty()) {
        Direction direction = new Direction(sources, targets, (set & CpuFeatures.BASIC) != 0);
        restrictions.merge(direction, set, (a, b) -> a | b);
      }
    }
    restrictions.forEach((direction, sets) -> findings.add(describe(direction, sets)));
  }

  private static boolean lacks(
      MachineCompatibility target, long set, List<MachineCompatibility> sources) {
    return sources.stream().anyMatch(source -> (source.featuresMissingOn(target) & set) != 0);
  }

  private static Finding describe(Direction direction, long sets) {
    String route =
        " migrate here from "
            + (direction.sources().isEmpty()
                ? "some other nodes"
                : String.join(", ", direction.sources()));
    String names = String.join(", ", CpuFeatures.namesOf(sets));
    String message =
        direction.affectsAllJobs()
            ? "the CPU lacks " + names + ", so no live job can" + route
            : "live jobs whose code contains " + names + " cannot" + route;
    return new Finding(
        Check.CPUS,
        Finding.Severity.WARNING,
        direction.targets(),
        message,
        "usually none, because such jobs stay; --on or labels prevent a one-way migration");
  }
}
