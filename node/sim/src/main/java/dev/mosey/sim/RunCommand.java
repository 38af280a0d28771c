package dev.mosey.sim;

import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.sim.cli.TextTable;
import dev.mosey.sim.cluster.Scenario;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.cluster.SimulationResult;
import dev.mosey.sim.cluster.Traces;
import dev.mosey.sim.cluster.Workloads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Implements {@code mosim run}, which simulates one workload under one or all policies. */
final class RunCommand {
  static final Option NODES = Option.value("--nodes", "N", "Simulate N nodes (default: 16).");
  static final Option TUNES =
      Option.value("--tunes", "T=V,...", "Set tuning parameters, e.g. differential=0.5.");
  static final Option SEED = Option.value("--seed", "S", "Set the random seed (default: 1).");

  private static final Option POLICY =
      Option.value("--policy", "P", "Simulate only this policy (default: all).")
          .of(Values.words(policies()));
  private static final Option TASKS =
      Option.value("--tasks", "N", "Simulate N tasks (default: 1000).");
  private static final Option TRACE =
      Option.value("--trace", "FILE", "Replay a workload exported with 'mosq history --export'.")
          .of(Values.FILE);
  private static final Option SVG =
      Option.value("--svg", "FILE", "Write a chart of each node's load to FILE; requires --policy.")
          .of(Values.FILE);
  private static final Values WORKLOADS = Values.words(workloads());

  private RunCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "run", "Simulate one workload under one or all policies")
        .operands(
            Operand.maybe("WORKLOAD", WORKLOADS, "The workload to simulate (default: poisson)."))
        .options(POLICY, NODES, TASKS, SEED, TUNES, TRACE, SVG)
        .does(RunCommand::run);
  }

  private static List<String> policies() {
    List<String> policies = new ArrayList<>(Simulation.POLICIES);
    policies.add("all");
    return policies;
  }

  private static List<String> workloads() {
    List<String> names = new ArrayList<>(Workloads.NAMES);
    names.add("scale");
    return names;
  }

  private static int run(SimulatorInvocation call) {
    Parsed<SimulatorInvocation> in = call.in();
    long seed = in.number(SEED, 1, 0, Long.MAX_VALUE);
    int nodes = (int) in.number(NODES, 16, 2, 100_000);
    int tasks = (int) in.number(TASKS, 1_000, 1, 10_000_000);
    String policy = in.text(POLICY, "all");
    Map<String, String> tunes = tunes(in.text(TUNES, ""));
    String svg = in.text(SVG);
    if (svg != null && policy.equals("all")) {
      throw Failure.usage("--svg requires a single policy", "choose one with --policy");
    }
    Traces.Trace trace = trace(in, nodes);
    List<SimulationResult> outcomes = new ArrayList<>();
    for (String name : policy.equals("all") ? Simulation.POLICIES : List.of(policy)) {
      Scenario scenario = trace == null ? scenario(in, nodes, tasks, seed) : trace.scenario();
      Simulation.Result result = Simulation.run(scenario, name, tunes, seed);
      outcomes.add(result.outcome());
      if (svg != null) {
        write(Path.of(svg), result.picture().svg());
      }
    }
    if (call.json()) {
      call.out().println(Mosim.json(Page.of(outcomes)));
    } else {
      call.out().println(heading(outcomes.getFirst()));
      call.out().print(table(outcomes));
      if (trace != null && trace.leftOut() > 0) {
        call.out().println("jobs skipped because no CPU time was recorded: " + trace.leftOut());
      }
    }
    return 0;
  }

  private static Traces.Trace trace(Parsed<SimulatorInvocation> in, int nodes) {
    String trace = in.text(TRACE);
    if (trace != null && !in.operands().isEmpty()) {
      throw Failure.usage("cannot use both --trace and a WORKLOAD argument", "omit one of them");
    }
    return trace == null ? null : Traces.read(Path.of(trace), nodes);
  }

  private static Scenario scenario(
      Parsed<SimulatorInvocation> in, int nodes, int tasks, long seed) {
    String name = in.operands().isEmpty() ? "poisson" : in.operand();
    WORKLOADS.check("WORKLOAD", name);
    return Workloads.of(name, nodes, tasks, seed);
  }

  /** Parses and validates tunes of the form {@code differential=0.5,residency=10}. */
  static Map<String, String> tunes(String text) {
    Map<String, String> tunes = new TreeMap<>();
    for (String one : text.isBlank() ? new String[0] : text.split(",")) {
      int equals = one.indexOf('=');
      if (equals < 1) {
        throw Failure.usage(
            "invalid value '" + one + "' for --tunes: expected NAME=VALUE",
            "use the form --tunes differential=0.5");
      }
      tunes.put(one.substring(0, equals), one.substring(equals + 1));
    }
    Map<String, String> refused = Tunes.DEFAULTS.refusals(tunes);
    if (!refused.isEmpty()) {
      Map.Entry<String, String> first = refused.entrySet().iterator().next();
      throw Failure.usage(
          "--tunes: " + first.getKey() + ": " + first.getValue(),
          "run 'tune' to list the tuning parameters");
    }
    return tunes;
  }

  static void write(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException failed) {
      throw Failure.usage(
          "cannot write " + file + ": " + failed.getClass().getSimpleName(),
          "specify a file in a writable directory");
    }
  }

  private static String heading(SimulationResult outcome) {
    return outcome.workload()
        + ", "
        + outcome.nodes()
        + " nodes, "
        + outcome.tasks()
        + " tasks, seed "
        + outcome.seed()
        + "; slowdown = (finish - arrival) / CPU demand";
  }

  private static TextTable table(List<SimulationResult> outcomes) {
    TextTable table =
        new TextTable(
            "policy",
            "slowdown",
            "median",
            "p95",
            "makespan s",
            "moves/task",
            "back %",
            "soon %",
            "gain s",
            "realised s",
            "age s",
            "max s");
    for (SimulationResult one : outcomes) {
      table.add(
          one.policy(),
          one.meanSlowdown(),
          one.medianSlowdown(),
          one.p95Slowdown(),
          one.makespanSeconds(),
          one.movesPerTask(),
          100 * one.cameBack(),
          100 * one.cameBackSoon(),
          one.predictedGainSeconds(),
          one.realisedGainSeconds(),
          one.reportAgeMeanSeconds(),
          one.reportAgeMaxSeconds());
    }
    return table;
  }
}
