package dev.mosey.sim.explore;

import dev.mosey.policy.lease.SafetyRules;

/**
 * How large a {@link Fleet} is, and what befalls it.
 *
 * @param nodes machines, 2 to 10,000; each is a host, and the first of them homes too
 * @param homes how many are homes, 1 to {@code nodes}
 * @param slots of each host
 * @param jobs submitted in all, at times drawn from the seed
 * @param upheavalMillis so long faults are drawn; then they are over, and all must come to its end
 * @param faultsPerNode how many befall each node in that time, on average
 * @param rules which are in force
 * @param joining how many of the nodes that are no homes join only while the faults are drawn
 */
public record FleetConfig(
    int nodes,
    int homes,
    int slots,
    int jobs,
    long upheavalMillis,
    double faultsPerNode,
    SafetyRules rules,
    int joining) {
  /** Thousands of seeds a minute. */
  public static final FleetConfig SMALL =
      new FleetConfig(8, 3, 2, 12, 60_000, 1.5, SafetyRules.SAFE);

  /** Hundreds of nodes. */
  public static final FleetConfig LARGE =
      new FleetConfig(300, 40, 2, 600, 120_000, 2, SafetyRules.SAFE);

  public FleetConfig {
    if (nodes < 2 || nodes > 10_000 || homes < 1 || homes > nodes || slots < 1 || jobs < 1) {
      throw new IllegalArgumentException(
          "expected 2 to 10000 nodes, at least one home node (at most all nodes), and at least one"
              + " slot and one job");
    }
    if (joining < 0 || joining > nodes - homes) {
      throw new IllegalArgumentException("only nodes that are not home nodes can join later");
    }
  }

  /** One whose nodes are all there from the beginning. */
  public FleetConfig(
      int nodes,
      int homes,
      int slots,
      int jobs,
      long upheavalMillis,
      double faultsPerNode,
      SafetyRules rules) {
    this(nodes, homes, slots, jobs, upheavalMillis, faultsPerNode, rules, 0);
  }

  /** The same under other rules. */
  public FleetConfig under(SafetyRules other) {
    return new FleetConfig(
        nodes, homes, slots, jobs, upheavalMillis, faultsPerNode, other, joining);
  }
}
