package dev.mosey.sim;

import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.sim.cli.TextTable;
import dev.mosey.sim.cluster.Comparison;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.cluster.SimulationResult;
import dev.mosey.sim.cluster.Workloads;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * Implements {@code mosim compare}, which runs policies on the named workloads with paired seeds.
 */
final class CompareCommand {
  static final Values POLICIES = Values.words(Simulation.POLICIES);
  static final Values WORKLOADS = Values.words(Workloads.NAMES);
  static final Option TASKS = Option.value("--tasks", "N", "Simulate N tasks (default: 500).");

  private static final Option SEEDS =
      Option.value("--seeds", "N", "Repeat each simulation with N seeds (default: 30).");
  private static final Option POLICY_FILTER =
      Option.value("--policies", "P,...", "Compare only these policies (default: all).");
  private static final Option CHECK =
      Option.value(
              "--check",
              "POLICY",
              "Fail if POLICY is significantly worse than the best of static, random and"
                  + " round-robin.")
          .of(POLICIES);

  private CompareCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "compare", "Compare policies across workloads and seeds")
        .operands(Operand.any("WORKLOAD", WORKLOADS, "The workloads to simulate (default: all)."))
        .options(POLICY_FILTER, RunCommand.NODES, TASKS, SEEDS, RunCommand.TUNES, CHECK)
        .does(CompareCommand::run);
  }

  private static int run(SimulatorInvocation invocation) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    int nodes = (int) parsed.number(RunCommand.NODES, 16, 2, 100_000);
    int tasks = (int) parsed.number(TASKS, 500, 1, 10_000_000);
    int seeds = (int) parsed.number(SEEDS, 30, 1, 100_000);
    List<String> policies =
        parsed.has(POLICY_FILTER)
            ? List.of(parsed.text(POLICY_FILTER).split(",", -1))
            : Simulation.POLICIES;
    policies.forEach(policy -> POLICIES.check(POLICY_FILTER.name(), policy));
    List<String> workloads = parsed.operands().isEmpty() ? Workloads.NAMES : parsed.operands();
    workloads.forEach(workload -> WORKLOADS.check("WORKLOAD", workload));
    String checkedPolicy = parsed.text(CHECK);
    if (checkedPolicy != null) {
      validateCheckOption(checkedPolicy, policies, seeds);
    }
    Map<String, String> tunes = RunCommand.parseTunes(parsed.text(RunCommand.TUNES, ""));
    List<Comparison> comparisons = new ArrayList<>();
    for (String workload : workloads) {
      comparisons.add(Comparison.of(workload, policies, nodes, tasks, seeds, tunes));
    }
    print(comparisons, invocation.json(), nodes, tasks, seeds, invocation.out());
    return checkedPolicy == null
        ? 0
        : checkAgainstBaselines(comparisons, checkedPolicy, invocation.err());
  }

  private static void print(
      List<Comparison> comparisons,
      boolean json,
      int nodes,
      int tasks,
      int seeds,
      PrintStream out) {
    if (json) {
      out.println(Mosim.toJson(Page.of(comparisons)));
      return;
    }
    out.println(
        nodes
            + " nodes, "
            + tasks
            + " tasks, seeds 1 to "
            + seeds
            + "; means with 95% confidence intervals;");
    out.println(
        "paired differences from oracle and the best baseline: * = significant, ! = significantly"
            + " worse than the baseline");
    out.print(table(comparisons));
  }

  /** Rejects {@code --check} unless the policy and all baselines run with at least two seeds. */
  private static void validateCheckOption(String checkedPolicy, List<String> policies, int seeds) {
    Values.words(policies).check(CHECK.name(), checkedPolicy);
    if (seeds < 2 || !policies.containsAll(Comparison.BASELINES)) {
      throw Failure.usage(
          "--check " + checkedPolicy + " requires all baseline policies and at least two seeds",
          "use --seeds 2 or more, and either omit --policies or include "
              + String.join(", ", Comparison.BASELINES));
    }
  }

  private static int checkAgainstBaselines(
      List<Comparison> comparisons, String checkedPolicy, PrintStream err) {
    List<Comparison> regressions =
        comparisons.stream()
            .filter(comparison -> comparison.isWorseThanBaselines(checkedPolicy))
            .toList();
    for (Comparison comparison : regressions) {
      err.printf(
          Locale.ROOT,
          "mosim: %s is significantly worse than %s on %s: mean slowdown %.3f vs. %.3f%n",
          checkedPolicy,
          comparison.bestBaseline(),
          comparison.workload(),
          comparison.slowdown(checkedPolicy).mean(),
          comparison.slowdown(comparison.bestBaseline()).mean());
    }
    return regressions.isEmpty() ? 0 : Mosim.EXIT_VIOLATION;
  }

  private static TextTable table(List<Comparison> comparisons) {
    TextTable table =
        new TextTable(
            "workload/policy",
            "slowdown",
            "95%",
            "oracle",
            "baseline",
            "p95",
            "makespan s",
            "moves/task",
            "back %",
            "soon %");
    for (Comparison comparison : comparisons) {
      for (String policy : comparison.outcomes().keySet()) {
        table.add(
            comparison.workload() + "/" + policy,
            String.format(Locale.ROOT, "%.3f", comparison.slowdown(policy).mean()),
            "+-" + comparison.slowdown(policy).halfWidthText(),
            formatDifference(comparison, policy, "oracle"),
            formatDifference(comparison, policy, comparison.bestBaseline()),
            mean(comparison, policy, SimulationResult::p95Slowdown),
            mean(comparison, policy, SimulationResult::makespanSeconds),
            mean(comparison, policy, SimulationResult::movesPerTask),
            100 * mean(comparison, policy, SimulationResult::cameBack),
            100 * mean(comparison, policy, SimulationResult::cameBackSoon));
      }
    }
    return table;
  }

  private static String formatDifference(Comparison comparison, String policy, String reference) {
    if (reference == null
        || !comparison.outcomes().containsKey(reference)
        || policy.equals(reference)) {
      return "-";
    }
    return String.format(
        Locale.ROOT,
        "%+.1f%%%s",
        100
            * comparison.excessSlowdown(policy, reference).mean()
            / comparison.slowdown(reference).mean(),
        significanceMarker(comparison, policy, reference));
  }

  /**
   * Returns the significance marker. Only a balancing policy is flagged as worse than a baseline.
   */
  private static String significanceMarker(Comparison comparison, String policy, String reference) {
    boolean isRegression =
        Comparison.BASELINES.contains(reference)
            && !Comparison.BASELINES.contains(policy)
            && comparison.isWorseThanBaselines(policy);
    return isRegression ? "!" : comparison.differsSignificantly(policy, reference) ? "*" : "";
  }

  private static double mean(
      Comparison comparison, String policy, ToDoubleFunction<SimulationResult> metric) {
    return comparison.outcomes().get(policy).stream().mapToDouble(metric).average().orElse(0);
  }
}
