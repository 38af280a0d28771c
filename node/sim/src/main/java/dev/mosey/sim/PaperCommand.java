package dev.mosey.sim;

import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.sim.cluster.OpportunityPaper;
import dev.mosey.sim.gossip.GossipPaper;
import dev.mosey.sim.gossip.GossipTrial;
import java.util.List;
import java.util.Map;

/**
 * Implements {@code mosim paper}, which reproduces published experiments and compares the results.
 */
final class PaperCommand {
  private static final Values PAPERS = Values.words("opportunity-cost", "gossip");
  private static final Option SCENARIOS =
      Option.value("--scenarios", "N", "Simulate N opportunity-cost scenarios (default: 3000).");
  private static final Option LIVE =
      Option.value(
          "--live", "N", "Also run Mosey's own policies on N of the scenarios (default: 100).");
  private static final Option STEPS =
      Option.value("--steps", "N", "Simulate N gossip steps (default: 100).");

  private PaperCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named("paper", "Reproduce a published experiment")
        .details(
            "opportunity-cost: runs heavy-tailed jobs on six heterogeneous machines under the four"
                + " published strategies and Mosey's own policies, and shows the published results"
                + " for comparison.",
            "gossip: measures the age of each node's load information about the other nodes, and"
                + " compares it with the published formulas.")
        .operands(Operand.one("WHICH", PAPERS, "The experiment: opportunity-cost or gossip."))
        .options(SCENARIOS, LIVE, STEPS, RunCommand.SEED)
        .does(PaperCommand::run);
  }

  private static int run(SimulatorInvocation invocation) {
    PAPERS.check("WHICH", invocation.arguments().operand());
    long seed = invocation.arguments().number(RunCommand.SEED, 1, 0, 1L << 62);
    if (invocation.arguments().operand().equals("gossip")) {
      int steps = (int) invocation.arguments().number(STEPS, 100, 1, 1_000_000);
      List<GossipTrial.Line> lines = GossipPaper.measureAll(steps, seed);
      invocation
          .out()
          .print(
              invocation.json()
                  ? Mosim.toJson(Page.of(lines)) + "\n"
                  : "age of load information in gossip steps, measured over "
                      + steps
                      + " steps, seed "
                      + seed
                      + "\n"
                      + GossipPaper.table(lines)
                      + "published: the paper's formula, which ignores how old a load report"
                      + " already is on arrival\n");
      return 0;
    }
    int scenarios = (int) invocation.arguments().number(SCENARIOS, 3_000, 1, 1_000_000);
    int liveScenarios =
        (int) invocation.arguments().number(LIVE, Math.min(scenarios, 100), 1, 1_000_000);
    Map<String, List<Double>> slowdowns =
        OpportunityPaper.slowdowns(seed, scenarios, liveScenarios);
    invocation
        .out()
        .print(
            invocation.json()
                ? Mosim.toJson(slowdowns) + "\n"
                : "mean slowdown over all scenarios, starting at seed "
                    + seed
                    + "\n"
                    + OpportunityPaper.table(slowdowns));
    return 0;
  }
}
