package dev.mosey.sim;

import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.sim.cluster.Violation;
import dev.mosey.sim.explore.Fleet;
import dev.mosey.sim.explore.FleetConfig;
import java.util.stream.LongStream;

/** Implements {@code mosim protocol}, which tests leases, migration and recovery under faults. */
final class ProtocolCommand {
  private static final long FAULT_PHASE_MILLIS = 60_000;
  private static final double FAULTS_PER_NODE = 1.5;

  private static final Option NODES =
      Option.value("--nodes", "N", "Simulate N nodes per cluster (default: 8).");
  private static final Option SEEDS =
      Option.value("--seeds", "N", "Simulate N clusters, one per seed (default: 1000).");
  private static final Option SEED =
      Option.value("--seed", "S", "Set the first random seed (default: 1).");

  private ProtocolCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "protocol", "Test leases, migration and recovery under faults")
        .details(
            "Simulates clusters whose machines crash, hang and lose their network connection, and"
                + " checks the invariants after every event (for example, that no task runs twice"
                + " at once).")
        .options(NODES, SEEDS, SEED)
        .does(ProtocolCommand::run);
  }

  /**
   * The totals over all seeds.
   *
   * @param ended the number of finished jobs, which must be all jobs
   * @param restarts the number of restarts and migrations
   * @param broken the number of violated invariants; always 0, because a violation aborts the
   *     command
   */
  record Totals(
      int nodes, long firstSeed, long seeds, long events, long ended, long restarts, int broken) {}

  private record Counts(long events, long ended, long restarts) {
    Counts plus(Counts other) {
      return new Counts(events + other.events, ended + other.ended, restarts + other.restarts);
    }
  }

  private static int run(SimulatorInvocation invocation) {
    int nodes = (int) invocation.arguments().number(NODES, 8, 2, 10_000);
    long seeds = invocation.arguments().number(SEEDS, 1_000, 1, 1_000_000_000);
    long firstSeed = invocation.arguments().number(SEED, 1, 0, 1L << 62);
    FleetConfig config =
        new FleetConfig(
            nodes,
            Math.max(1, nodes * 3 / 8),
            /* slots= */ 2,
            nodes * 3 / 2,
            FAULT_PHASE_MILLIS,
            FAULTS_PER_NODE,
            SafetyRules.SAFE);
    Counts counts =
        LongStream.range(firstSeed, firstSeed + seeds)
            .parallel()
            .mapToObj(seed -> toCountsOrThrow(Fleet.run(config, seed)))
            .reduce(Counts::plus)
            .orElseThrow();
    Totals totals =
        new Totals(
            nodes, firstSeed, seeds, counts.events, counts.ended, counts.restarts, /* broken= */ 0);
    invocation.out().println(invocation.json() ? Mosim.toJson(totals) : format(totals));
    return 0;
  }

  private static Counts toCountsOrThrow(Fleet.Result result) {
    if (result.violation() != null) {
      throw new Violation(
          "with seed "
              + result.seed()
              + ": "
              + result.violation()
              + "\n  "
              + String.join("\n  ", result.trace()));
    }
    return new Counts(result.events(), result.finishedJobs(), result.restarts());
  }

  private static String format(Totals totals) {
    return """
    %,d clusters of %d nodes (seeds %d to %d): %,d events, %,d jobs finished, \
    %,d restarts and migrations
    no invariant was violated\
    """
        .formatted(
            totals.seeds,
            totals.nodes,
            totals.firstSeed,
            totals.firstSeed + totals.seeds - 1,
            totals.events,
            totals.ended,
            totals.restarts);
  }
}
