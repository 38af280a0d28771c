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
  private static final Option SOME =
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
        .options(SOME, RunCommand.NODES, TASKS, SEEDS, RunCommand.TUNES, CHECK)
        .does(CompareCommand::run);
  }

  private static int run(SimulatorInvocation call) {
    Parsed<SimulatorInvocation> in = call.in();
    int nodes = (int) in.number(RunCommand.NODES, 16, 2, 100_000);
    int tasks = (int) in.number(TASKS, 500, 1, 10_000_000);
    int seeds = (int) in.number(SEEDS, 30, 1, 100_000);
    List<String> policies =
        in.has(SOME) ? List.of(in.text(SOME).split(",", -1)) : Simulation.POLICIES;
    policies.forEach(policy -> POLICIES.check(SOME.name(), policy));
    List<String> workloads = in.operands().isEmpty() ? Workloads.NAMES : in.operands();
    workloads.forEach(workload -> WORKLOADS.check("WORKLOAD", workload));
    String checked = in.text(CHECK);
    if (checked != null) {
      checkable(checked, policies, seeds);
    }
    Map<String, String> tunes = RunCommand.tunes(in.text(RunCommand.TUNES, ""));
    List<Comparison> comparisons = new ArrayList<>();
    for (String workload : workloads) {
      comparisons.add(Comparison.of(workload, policies, nodes, tasks, seeds, tunes));
    }
    print(comparisons, call.json(), nodes, tasks, seeds, call.out());
    return checked == null ? 0 : verdict(comparisons, checked, call.err());
  }

  private static void print(
      List<Comparison> comparisons,
      boolean json,
      int nodes,
      int tasks,
      int seeds,
      PrintStream out) {
    if (json) {
      out.println(Mosim.json(Page.of(comparisons)));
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
  private static void checkable(String checked, List<String> policies, int seeds) {
    Values.words(policies).check(CHECK.name(), checked);
    if (seeds < 2 || !policies.containsAll(Comparison.BASELINES)) {
      throw Failure.usage(
          "--check " + checked + " requires all baseline policies and at least two seeds",
          "use --seeds 2 or more, and either omit --policies or include "
              + String.join(", ", Comparison.BASELINES));
    }
  }

  private static int verdict(List<Comparison> comparisons, String checked, PrintStream err) {
    List<Comparison> worse =
        comparisons.stream().filter(each -> each.worseThanBaselines(checked)).toList();
    for (Comparison each : worse) {
      err.printf(
          Locale.ROOT,
          "mosim: %s is significantly worse than %s on %s: mean slowdown %.3f vs. %.3f%n",
          checked,
          each.bestBaseline(),
          each.workload(),
          each.slowdown(checked).mean(),
          each.slowdown(each.bestBaseline()).mean());
    }
    return worse.isEmpty() ? 0 : Mosim.BROKEN;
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
            against(comparison, policy, "oracle"),
            against(comparison, policy, comparison.bestBaseline()),
            mean(comparison, policy, SimulationResult::p95Slowdown),
            mean(comparison, policy, SimulationResult::makespanSeconds),
            mean(comparison, policy, SimulationResult::movesPerTask),
            100 * mean(comparison, policy, SimulationResult::cameBack),
            100 * mean(comparison, policy, SimulationResult::cameBackSoon));
      }
    }
    return table;
  }

  private static String against(Comparison comparison, String policy, String other) {
    if (other == null || !comparison.outcomes().containsKey(other) || policy.equals(other)) {
      return "-";
    }
    return String.format(
        Locale.ROOT,
        "%+.1f%%%s",
        100 * comparison.excess(policy, other).mean() / comparison.slowdown(other).mean(),
        mark(comparison, policy, other));
  }

  /**
   * Returns the significance marker. Only a balancing policy is flagged as worse than a baseline.
   */
  private static String mark(Comparison comparison, String policy, String other) {
    boolean news =
        Comparison.BASELINES.contains(other)
            && !Comparison.BASELINES.contains(policy)
            && comparison.worseThanBaselines(policy);
    return news ? "!" : comparison.differ(policy, other) ? "*" : "";
  }

  private static double mean(
      Comparison comparison, String policy, ToDoubleFunction<SimulationResult> figure) {
    return comparison.outcomes().get(policy).stream().mapToDouble(figure).average().orElse(0);
  }
}
