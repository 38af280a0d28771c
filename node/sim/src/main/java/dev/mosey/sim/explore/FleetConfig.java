package dev.mosey.sim.explore;

import dev.mosey.policy.lease.SafetyRules;

/**
 * The size and fault rate of a {@link Fleet}.
 *
 * @param nodes the number of machines, 2 to 10,000; all are hosts
 * @param homes how many of the first nodes are also homes, 1 to {@code nodes}
 * @param slots the number of slots per host
 * @param jobs the total number of jobs, submitted at random times
 * @param faultPhaseMillis the duration of the fault phase, after which all jobs must finish
 * @param faultsPerNode the mean number of faults per node
 * @param rules the enabled safety rules
 * @param lateJoiners the number of non-home nodes that join during the fault phase
 */
public record FleetConfig(
    int nodes,
    int homes,
    int slots,
    int jobs,
    long faultPhaseMillis,
    double faultsPerNode,
    SafetyRules rules,
    int lateJoiners) {
  /** Small enough to run thousands of seeds per minute. */
  public static final FleetConfig SMALL =
      new FleetConfig(
          /* nodes= */ 8,
          /* homes= */ 3,
          /* slots= */ 2,
          /* jobs= */ 12,
          /* faultPhaseMillis= */ 60_000,
          /* faultsPerNode= */ 1.5,
          SafetyRules.SAFE);

  /** A cluster with hundreds of nodes. */
  public static final FleetConfig LARGE =
      new FleetConfig(
          /* nodes= */ 300,
          /* homes= */ 40,
          /* slots= */ 2,
          /* jobs= */ 600,
          /* faultPhaseMillis= */ 120_000,
          /* faultsPerNode= */ 2,
          SafetyRules.SAFE);

  public FleetConfig {
    if (nodes < 2 || nodes > 10_000 || homes < 1 || homes > nodes || slots < 1 || jobs < 1) {
      throw new IllegalArgumentException(
          "expected 2 to 10000 nodes, at least one home node (at most all nodes), and at least one"
              + " slot and one job");
    }
    if (lateJoiners < 0 || lateJoiners > nodes - homes) {
      throw new IllegalArgumentException("only nodes that are not home nodes can join later");
    }
  }

  /** Creates a configuration in which all nodes are members from the start. */
  public FleetConfig(
      int nodes,
      int homes,
      int slots,
      int jobs,
      long faultPhaseMillis,
      double faultsPerNode,
      SafetyRules rules) {
    this(nodes, homes, slots, jobs, faultPhaseMillis, faultsPerNode, rules, 0);
  }

  /** Returns a copy with different safety rules. */
  public FleetConfig withRules(SafetyRules newRules) {
    return new FleetConfig(
        nodes, homes, slots, jobs, faultPhaseMillis, faultsPerNode, newRules, lateJoiners);
  }
}
