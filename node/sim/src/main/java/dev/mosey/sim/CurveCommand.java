package dev.mosey.sim;

import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.sim.cli.TextTable;
import dev.mosey.sim.cluster.Comparison;
import dev.mosey.sim.cluster.CurveChart;
import dev.mosey.sim.cluster.Estimate;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.cluster.SimulationResult;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/**
 * Implements {@code mosim curve}, which plots makespan, slowdown and migrations against one tune.
 */
final class CurveCommand {
  private static final Option TUNE =
      Option.value("--tune", "T", "Vary this tuning parameter (default: differential).");
  private static final Option VALUES =
      Option.value("--values", "V,...", "Try these values (default: 0,0.5,1,2,4,8).");
  private static final Option POLICY =
      Option.value("--policy", "P", "Simulate this policy (default: opportunity-cost).")
          .of(CompareCommand.POLICIES);
  private static final Option SEEDS =
      Option.value("--seeds", "N", "Repeat each simulation with N seeds (default: 10).");
  private static final Option SVG =
      Option.value("--svg", "FILE", "Write a chart of the results to FILE.").of(Values.FILE);

  private CurveCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named("curve", "Measure the effect of one tuning parameter")
        .details(
            "Reports makespan, slowdown and migrations per task for each value of the parameter.")
        .operands(
            Operand.any(
                "WORKLOAD",
                CompareCommand.WORKLOADS,
                "The workloads to simulate (default: bursty, unequal and tides)."))
        .options(TUNE, VALUES, POLICY, RunCommand.NODES, CompareCommand.TASKS, SEEDS)
        .options(RunCommand.TUNES, SVG)
        .does(CurveCommand::run);
  }

  /**
   * The results for one tune value and one workload.
   *
   * @param makespanSeconds the time at which the last task finished
   * @param slowdown the mean of (finish - arrival) / CPU demand
   * @param movesPerTask completed migrations per task
   * @param cameBackPart the fraction of migrations to a node that the task had left within the last
   *     minute
   */
  record Point(
      String workload,
      String value,
      Estimate makespanSeconds,
      Estimate slowdown,
      Estimate movesPerTask,
      Estimate cameBackPart) {}

  private static int run(SimulatorInvocation invocation) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    int nodes = (int) parsed.number(RunCommand.NODES, 16, 2, 100_000);
    int tasks = (int) parsed.number(CompareCommand.TASKS, 500, 1, 10_000_000);
    int seeds = (int) parsed.number(SEEDS, 10, 1, 100_000);
    String policy = parsed.text(POLICY, Simulation.POLICIES.getFirst());
    String tune = parsed.text(TUNE, "differential");
    List<String> values = List.of(parsed.text(VALUES, "0,0.5,1,2,4,8").split(",", -1));
    List<String> workloads =
        parsed.operands().isEmpty() ? List.of("bursty", "unequal", "tides") : parsed.operands();
    workloads.forEach(workload -> CompareCommand.WORKLOADS.check("WORKLOAD", workload));
    Map<String, String> fixedTunes = RunCommand.parseTunes(parsed.text(RunCommand.TUNES, ""));
    List<Map<String, String>> tuneSets = new ArrayList<>();
    for (String value : values) {
      Map<String, String> tunes = new TreeMap<>(fixedTunes);
      tunes.putAll(RunCommand.parseTunes(tune + "=" + value));
      tuneSets.add(tunes);
    }
    List<Point> points = new ArrayList<>();
    for (String workload : workloads) {
      for (int i = 0; i < values.size(); i++) {
        List<SimulationResult> results =
            Comparison.of(workload, List.of(policy), nodes, tasks, seeds, tuneSets.get(i))
                .outcomes()
                .get(policy);
        points.add(point(workload, values.get(i), results));
      }
    }
    String svg = parsed.text(SVG);
    if (svg != null) {
      RunCommand.write(Path.of(svg), chart(tune, policy, workloads, values, points).toSvg());
    }
    if (invocation.json()) {
      invocation.out().println(Mosim.toJson(Page.of(points)));
    } else {
      invocation
          .out()
          .printf(
              Locale.ROOT,
              "%s, %d nodes, %d tasks, seeds 1 to %d; means with 95%% confidence intervals%n",
              policy,
              nodes,
              tasks,
              seeds);
      invocation.out().print(table(tune, points));
    }
    return 0;
  }

  private static Point point(String workload, String value, List<SimulationResult> results) {
    return new Point(
        workload,
        value,
        estimate(results, SimulationResult::makespanSeconds),
        estimate(results, SimulationResult::meanSlowdown),
        estimate(results, SimulationResult::movesPerTask),
        estimate(results, SimulationResult::cameBackSoon));
  }

  private static Estimate estimate(
      List<SimulationResult> results, ToDoubleFunction<SimulationResult> metric) {
    return Estimate.of(results.stream().map(metric::applyAsDouble).toList());
  }

  private static TextTable table(String tune, List<Point> points) {
    TextTable table =
        new TextTable(
            "workload",
            tune,
            "makespan s",
            "95%",
            "slowdown",
            "95%",
            "moves/task",
            "95%",
            "soon %");
    for (Point point : points) {
      table.add(
          point.workload(),
          point.value(),
          point.makespanSeconds().mean(),
          String.format(Locale.ROOT, "+-%.2f", point.makespanSeconds().halfWidth()),
          String.format(Locale.ROOT, "%.3f", point.slowdown().mean()),
          "+-" + point.slowdown().halfWidthText(),
          String.format(Locale.ROOT, "%.3f", point.movesPerTask().mean()),
          "+-" + point.movesPerTask().halfWidthText(),
          100 * point.cameBackPart().mean());
    }
    return table;
  }

  private static CurveChart chart(
      String tune, String policy, List<String> workloads, List<String> values, List<Point> points) {
    CurveChart chart = new CurveChart(tune + " under " + policy, values);
    chart.addPanel("makespan (s)", lines(workloads, points, Point::makespanSeconds));
    chart.addPanel("mean slowdown", lines(workloads, points, Point::slowdown));
    chart.addPanel("migrations per task", lines(workloads, points, Point::movesPerTask));
    return chart;
  }

  private static List<CurveChart.Line> lines(
      List<String> workloads, List<Point> points, Function<Point, Estimate> metric) {
    return workloads.stream()
        .map(workload ->
            new CurveChart.Line(
                workload,
                points.stream()
                    .filter(point -> point.workload().equals(workload))
                    .map(metric)
                    .toList()))
        .toList();
  }
}
