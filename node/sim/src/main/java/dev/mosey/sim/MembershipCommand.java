package dev.mosey.sim;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.sim.cluster.Violation;
import dev.mosey.sim.membership.MembershipSimulation;
import java.util.stream.LongStream;
import org.jspecify.annotations.NullMarked;

/** Implements {@code mosim membership}, which tests how nodes form clusters under faults. */
@NullMarked
final class MembershipCommand {
  private static final Option NODES =
      Option.value("--nodes", "N", "Simulate N nodes per cluster (default: 6).");
  private static final Option SEEDS =
      Option.value("--seeds", "N", "Simulate N clusters, one per seed (default: 1000).");
  private static final Option SEED =
      Option.value("--seed", "S", "Set the first random seed (default: 1).");

  private MembershipCommand() {}

  /**
   * The totals over all seeds.
   *
   * @param changes how often a node joined, founded or left a cluster
   */
  record Totals(int nodes, long firstSeed, long seeds, long changes) {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "membership", "Test how nodes form and merge clusters under faults")
        .details(
            "Cuts and repairs single links, splits the network, and switches machines off and on."
                + " Once the network has settled, no node may change its cluster, and nodes that"
                + " reach only each other must be one cluster.")
        .options(NODES, SEEDS, SEED)
        .does(MembershipCommand::run);
  }

  private static int run(SimulatorInvocation invocation) {
    int nodes = (int) invocation.arguments().number(NODES, 6, 2, 50);
    long seeds = invocation.arguments().number(SEEDS, 1_000, 1, 1_000_000_000);
    long firstSeed = invocation.arguments().number(SEED, 1, 0, 1L << 62);
    long changes =
        LongStream.range(firstSeed, firstSeed + seeds)
            .parallel()
            .map(seed -> countChanges(nodes, seed))
            .sum();
    invocation
        .out()
        .println(
            invocation.json()
                ? Mosim.toJson(new Totals(nodes, firstSeed, seeds, changes))
                : "%d clusters of %d nodes from seed %d: %d changes of membership, no violation"
                    .formatted(seeds, nodes, firstSeed, changes));
    return 0;
  }

  private static long countChanges(int nodes, long seed) {
    MembershipSimulation.Result result =
        MembershipSimulation.run(nodes, seed, /* checksRoutes= */ true);
    if (result.violation() != null) {
      throw new Violation("with seed " + seed + ": " + result.violation());
    }
    return result.changes();
  }
}
