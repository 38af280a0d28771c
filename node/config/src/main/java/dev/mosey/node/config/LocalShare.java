package dev.mosey.node.config;

import dev.mosey.protocol.job.Resources;
import java.util.Map;
import java.util.Set;

/**
 * A node's share of a machine on which {@code mosixd start --local} runs several nodes ({@code
 * mosd.local}).
 *
 * @param count the number of nodes
 * @param index this node's position among them, from 0
 */
public record LocalShare(int count, int index) {
  public static LocalShare from(ConfigSection mosd) {
    ConfigSection local = mosd.subsection("local");
    return new LocalShare(local.integer("count"), local.integer("index"));
  }

  /** Reads settings that have already been validated. */
  public static LocalShare of(NodeSettings settings) {
    return from(ConfigSection.of(settings.effectiveConfig(), new ConfigProblems()));
  }

  /**
   * Reduces the machine's resources to this node's share. The GPUs stay together, so that a job can
   * still request all of them.
   *
   * @param ownResources the resources whose amounts were given for this node alone
   */
  public MachineSettings divide(
      MachineSettings machine, double memoryMb, Set<String> ownResources) {
    if (count == 1) {
      return machine;
    }
    MachineSettings share =
        index == 0 || ownResources.contains(Resources.GPU) ? machine : machine.withoutGpus();
    return ownResources.contains(Resources.MEMORY_MB)
        ? share
        : share.withResources(Map.of(Resources.MEMORY_MB, Math.floor(memoryMb / count)));
  }
}
