package dev.mosey.node.boot;

import dev.mosey.node.config.Firewalls;
import dev.mosey.node.config.LocalShare;
import dev.mosey.node.config.MachineSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.load.CpuTopology;
import dev.mosey.node.load.LinuxMachine;
import dev.mosey.node.load.MachineProbe;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.load.SpeedCurve;
import dev.mosey.policy.platform.Architectures;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Computes the capacity that a node offers to tasks. */
final class NodeCapacity {
  /** Assumed when the machine does not report its memory; large enough that no task is rejected. */
  private static final double UNKNOWN_MEMORY_MB = 1 << 30;

  private NodeCapacity() {}

  /**
   * Returns the configured resources, with defaults of one core per slot and all of the machine's
   * memory.
   */
  static Capacity from(NodeSettings settings) {
    int slots = slots(settings);
    Map<String, Double> amounts = new TreeMap<>(settings.machine().namedResources().amounts());
    amounts.putIfAbsent(Resources.CORES, (double) slots);
    try (LinuxMachine machine = new LinuxMachine()) {
      long memoryMb = machine.sample().memoryTotalMb();
      amounts.putIfAbsent(Resources.MEMORY_MB, memoryMb > 0 ? memoryMb : UNKNOWN_MEMORY_MB);
    }
    return new Capacity(Resources.of(amounts), slots, settings.machine().devices());
  }

  /**
   * Returns the machine settings with the entries that tell peers this node's size and features.
   */
  static MachineSettings advertise(NodeSettings settings) {
    int slots = slots(settings);
    double cores =
        slots == 0
            ? 0
            : settings.machine().resources().getOrDefault(Resources.CORES, (double) slots);
    // A configured number of cores need not be the hardware's.
    SpeedCurve curve =
        settings.load().cores() > 0 ? SpeedCurve.FLAT : CpuTopology.speedCurve(Path.of("/sys"));
    boolean hasOwner = !settings.schedule().admission().isAlwaysOpen();
    return settings
        .machine()
        .withResources(curve.toResources())
        .withResources(
            Map.of(
                Architectures.resource(System.getProperty("os.arch")),
                Resources.PLENTY,
                Firewalls.find(Path.of("/")).resource(),
                Resources.PLENTY))
        .withResources(hasOwner ? Map.of(Resources.HAS_OWNER, Resources.PLENTY) : Map.of())
        .withResources(
            Files.isExecutable(Keepers.slotProgram())
                ? Map.of(Resources.RUNS_SLOTS, Resources.PLENTY)
                : Map.of())
        .withResources(
            Map.of(
                Resources.EXCLUSIVE,
                1.0,
                Resources.NODE_CORES,
                cores,
                Resources.PLACEHOLDER_SUPPORT,
                Resources.PLENTY,
                Resources.VERSION_0_3,
                Resources.PLENTY,
                Resources.VERSION_0_4,
                Resources.PLENTY,
                Resources.VERSION_0_5,
                Resources.PLENTY));
  }

  /** Leaves the other nodes of {@code mosixd start --local} their share of the machine. */
  static NodeSettings withLocalShare(NodeSettings settings, Set<String> ownResources) {
    double memoryMb = from(settings).resources().memoryMb();
    return settings.withMachine(
        LocalShare.of(settings).divide(settings.machine(), memoryMb, ownResources));
  }

  /** Returns the free memory and swap, within the limits of the node's cgroups. */
  static long freeMemoryBytes() {
    try (LinuxMachine machine = new LinuxMachine()) {
      MachineProbe.Sample sample = machine.sample();
      return sample.memoryTotalMb() == 0
          ? Long.MAX_VALUE
          : (sample.memoryFreeMb() + sample.swapFreeMb()) << 20;
    }
  }

  private static int slots(NodeSettings settings) {
    return settings.roles().contains(NodeSettings.HOST)
        ? settings.machine().slots().orElse(Runtime.getRuntime().availableProcessors())
        : 0;
  }
}
