package dev.mosey.sim.explore;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * The network of a {@link Fleet}, which drops, duplicates and delays messages during the fault
 * phase.
 */
final class FleetNetwork {
  /** A one-way partition that drops all messages from one set of nodes to another. */
  record Partition(Set<NodeName> from, Set<NodeName> to) {}

  private static final double LOSS_PROBABILITY = 0.03;
  private static final double DUPLICATE_PROBABILITY = 0.02;
  private static final double DELAY_PROBABILITY = 0.03;
  private static final double LONG_DELAY_PROBABILITY = 0.002;

  private final SplittableRandom random;
  private final List<Partition> partitions = new ArrayList<>();
  private boolean isReliable;

  FleetNetwork(SplittableRandom random) {
    this.random = random;
  }

  /** Returns the delay in milliseconds of each delivered copy of a message; empty if it is lost. */
  List<Long> delays(NodeName from, NodeName to) {
    if (from.equals(to)) {
      return List.of(0L);
    }
    for (Partition partition : partitions) {
      if (partition.from.contains(from) && partition.to.contains(to)) {
        return List.of();
      }
    }
    if (isReliable) {
      return List.of(1 + random.nextLong(20));
    }
    List<Long> delays = new ArrayList<>(2);
    if (random.nextDouble() >= LOSS_PROBABILITY) {
      delays.add(randomDelay());
    }
    if (random.nextDouble() < DUPLICATE_PROBABILITY) {
      delays.add(randomDelay());
    }
    return delays;
  }

  private long randomDelay() {
    double draw = random.nextDouble();
    if (draw < LONG_DELAY_PROBABILITY) {
      return 1_000 + random.nextLong(40_000);
    }
    return draw < LONG_DELAY_PROBABILITY + DELAY_PROBABILITY
        ? random.nextLong(4_000)
        : 1 + random.nextLong(30);
  }

  void addPartition(Partition partition) {
    partitions.add(partition);
  }

  void heal(Partition partition) {
    partitions.remove(partition);
  }

  /** Ends all faults, so that every later message arrives promptly and exactly once. */
  void makeReliable() {
    isReliable = true;
    partitions.clear();
  }

  boolean isReliable() {
    return isReliable;
  }
}
