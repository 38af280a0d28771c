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
  record Cut(Set<NodeName> from, Set<NodeName> to) {}

  private static final double LOST = 0.03;
  private static final double REPEATED = 0.02;
  private static final double LATE = 0.03;
  private static final double VERY_LATE = 0.002;

  private final SplittableRandom random;
  private final List<Cut> cuts = new ArrayList<>();
  private boolean calm;

  FleetNetwork(SplittableRandom random) {
    this.random = random;
  }

  /** Returns the delay in milliseconds of each delivered copy of a message; empty if it is lost. */
  List<Long> delays(NodeName from, NodeName to) {
    if (from.equals(to)) {
      return List.of(0L);
    }
    for (Cut cut : cuts) {
      if (cut.from.contains(from) && cut.to.contains(to)) {
        return List.of();
      }
    }
    if (calm) {
      return List.of(1 + random.nextLong(20));
    }
    List<Long> delays = new ArrayList<>(2);
    if (random.nextDouble() >= LOST) {
      delays.add(delay());
    }
    if (random.nextDouble() < REPEATED) {
      delays.add(delay());
    }
    return delays;
  }

  private long delay() {
    double kind = random.nextDouble();
    if (kind < VERY_LATE) {
      return 1_000 + random.nextLong(40_000);
    }
    return kind < VERY_LATE + LATE ? random.nextLong(4_000) : 1 + random.nextLong(30);
  }

  void cut(Cut cut) {
    cuts.add(cut);
  }

  void mend(Cut cut) {
    cuts.remove(cut);
  }

  /** Ends all faults, so that every later message arrives promptly and exactly once. */
  void becomesCalm() {
    calm = true;
    cuts.clear();
  }

  boolean calm() {
    return calm;
  }
}
