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
import dev.mosey.sim.cluster.Workloads;
import dev.mosey.sim.trace.JobLog;
import dev.mosey.sim.trace.TaskTrace;
import dev.mosey.sim.trace.Trace;
import dev.mosey.sim.trace.Traces;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Implements {@code mosim run}, which simulates one workload under one or all policies. */
final class RunCommand {
  static final Option NODES = Option.value("--nodes", "N", "Simulate N nodes (default: 16).");
  static final Option TUNES =
      Option.value("--tunes", "T=V,...", "Set tuning parameters, e.g. differential=0.5.");
  static final Option SEED = Option.value("--seed", "S", "Set the random seed (default: 1).");

  static final Option POLICY =
      Option.value(
              "--policy",
              "P",
              "Simulate only this policy (default: all; for a job log, fcfs, easy, static and"
                  + " opportunity-cost).")
          .of(Values.words(policies()));
  private static final Option TASKS =
      Option.value("--tasks", "N", "Simulate N tasks (default: 1000).");
  private static final Option TRACE =
      Option.value(
              "--trace",
              "FILE",
              "Replay a job log (Standard Workload Format or 'sacct -P' output), the output of"
                  + " 'mosq history --export', or JSON lines. FILE may be gzipped.")
          .of(Values.FILE);
  static final Option SVG =
      Option.value(
              "--svg", "FILE", "Write a heat map of each node's load to FILE; requires --policy.")
          .of(Values.FILE);
  private static final Values WORKLOADS = Values.words(workloads());

  private RunCommand() {}

  static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "run", "Simulate one workload under one or all policies")
        .operands(
            Operand.maybe("WORKLOAD", WORKLOADS, "The workload to simulate (default: poisson)."))
        .options(
            Stream.concat(
                    Stream.of(POLICY, NODES, TASKS, SEED, TUNES, TRACE, SVG),
                    ReplayCommand.OPTIONS.stream())
                .toArray(Option[]::new))
        .does(RunCommand::run);
  }

  private static List<String> policies() {
    List<String> policies = new ArrayList<>(Simulation.POLICIES);
    policies.addAll(Simulation.CENTRAL_POLICIES);
    policies.add("all");
    return policies;
  }

  private static List<String> workloads() {
    List<String> names = new ArrayList<>(Workloads.NAMES);
    names.addAll(Workloads.FURTHER_NAMES);
    return names;
  }

  private static int run(SimulatorInvocation invocation) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    long seed = parsed.number(SEED, 1, 0, Long.MAX_VALUE);
    int nodes = (int) parsed.number(NODES, 16, 2, 100_000);
    int tasks = (int) parsed.number(TASKS, 1_000, 1, 10_000_000);
    String policy = parsed.text(POLICY, "all");
    Map<String, String> tunes = parseTunes(parsed.text(TUNES, ""));
    if (parsed.has(SVG) && policy.equals("all")) {
      throw Failure.usage("--svg requires a single policy", "choose one with --policy");
    }
    Trace trace = readTrace(invocation, nodes);
    if (trace instanceof JobLog log) {
      if (parsed.has(TASKS)) {
        throw Failure.usage(
            "--tasks does not apply to a job log", "shorten the log with 'head' instead");
      }
      ReplayCommand.run(invocation, log, tunes, seed);
      return 0;
    }
    rejectJobLogOptions(parsed, policy);
    if (trace instanceof TaskTrace recorded) {
      printWarnings(invocation, recorded, nodes);
    }
    List<SimulationResult> results = new ArrayList<>();
    for (String name : policy.equals("all") ? Simulation.POLICIES : List.of(policy)) {
      Simulation.Result output =
          trace instanceof TaskTrace recorded
              ? Simulation.replay(recorded.scenario(), name, tunes, seed)
              : Simulation.run(scenario(parsed, nodes, tasks, seed), name, tunes, seed);
      results.add(output.statistics());
      writeHeatmap(parsed, output);
    }
    if (invocation.json()) {
      invocation.out().println(Mosim.toJson(Page.of(results)));
    } else {
      invocation.out().println(heading(results.getFirst()));
      invocation.out().print(table(results));
      if (trace instanceof TaskTrace recorded && recorded.skippedJobs() > 0) {
        invocation
            .out()
            .println("jobs skipped because no CPU time was recorded: " + recorded.skippedJobs());
      }
    }
    return 0;
  }

  private static void rejectJobLogOptions(Parsed<SimulatorInvocation> parsed, String policy) {
    String option =
        Simulation.CENTRAL_POLICIES.contains(policy)
            ? "--policy " + policy
            : ReplayCommand.OPTIONS.stream()
                .filter(parsed::has)
                .map(Option::name)
                .findFirst()
                .orElse(null);
    if (option != null) {
      throw Failure.usage(
          option + " requires a job log",
          "pass an SWF file or the output of 'sacct -P' to --trace");
    }
  }

  private static void rejectOverwrite(Path trace, String chart) {
    try {
      if (chart != null
          && Files.exists(trace)
          && Files.exists(Path.of(chart))
          && Files.isSameFile(trace, Path.of(chart))) {
        throw Failure.usage(
            "the chart would overwrite the trace " + trace, "choose another file name");
      }
    } catch (IOException e) {
      throw Failure.usage("cannot access " + chart, "choose another file name");
    }
  }

  private static void printWarnings(SimulatorInvocation invocation, TaskTrace trace, int nodes) {
    List<String> warnings = new ArrayList<>(trace.warnings());
    if (invocation.arguments().has(TASKS)) {
      warnings.add("ignoring --tasks, because the trace lists the tasks");
    }
    if (invocation.arguments().has(NODES) && trace.scenario().machines().size() != nodes) {
      warnings.add("ignoring --nodes, because the trace lists the machines");
    }
    warnings.forEach(invocation::warn);
  }

  static void writeHeatmap(Parsed<SimulatorInvocation> parsed, Simulation.Result result) {
    if (parsed.has(SVG)) {
      write(Path.of(parsed.text(SVG)), result.heatmap().toSvg());
    }
  }

  private static Trace readTrace(SimulatorInvocation invocation, int nodes) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    String traceFile = parsed.text(TRACE);
    if (traceFile != null && !parsed.operands().isEmpty()) {
      throw Failure.usage("cannot use both --trace and a WORKLOAD argument", "omit one of them");
    }
    if (traceFile != null) {
      Stream.of(SVG, ReplayCommand.PLOT)
          .forEach(chart -> rejectOverwrite(Path.of(traceFile), parsed.text(chart)));
    }
    return traceFile == null
        ? null
        : Traces.read(
            Path.of(traceFile), nodes, message -> ReplayCommand.onBadLine(invocation, message));
  }

  private static Scenario scenario(
      Parsed<SimulatorInvocation> parsed, int nodes, int tasks, long seed) {
    String name = parsed.operands().isEmpty() ? "poisson" : parsed.operand();
    WORKLOADS.check("WORKLOAD", name);
    return Workloads.of(name, nodes, tasks, seed);
  }

  /** Parses and validates tunes of the form {@code differential=0.5,residency=10}. */
  static Map<String, String> parseTunes(String text) {
    Map<String, String> tunes = new TreeMap<>();
    for (String assignment : text.isBlank() ? new String[0] : text.split(",")) {
      int separatorIndex = assignment.indexOf('=');
      if (separatorIndex < 1) {
        throw Failure.usage(
            "invalid value '" + assignment + "' for --tunes: expected NAME=VALUE",
            "use the form --tunes differential=0.5");
      }
      tunes.put(assignment.substring(0, separatorIndex), assignment.substring(separatorIndex + 1));
    }
    Map<String, String> errors = Tunes.DEFAULTS.validate(tunes);
    if (!errors.isEmpty()) {
      Map.Entry<String, String> firstError = errors.entrySet().iterator().next();
      throw Failure.usage(
          "--tunes: " + firstError.getKey() + ": " + firstError.getValue(),
          "run 'tune' to list the tuning parameters");
    }
    return tunes;
  }

  static void write(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException e) {
      String reason =
          switch (e) {
            case NoSuchFileException _ -> "no such directory";
            case AccessDeniedException _ -> "permission denied";
            case FileSystemException other -> other.getReason();
            case IOException other -> other.getMessage();
          };
      throw Failure.usage(
          "cannot write " + file + ": " + reason, "specify a file in a writable directory");
    }
  }

  private static String heading(SimulationResult result) {
    return result.workload()
        + ", "
        + result.nodes()
        + (result.nodes() == 1 ? " node, " : " nodes, ")
        + result.tasks()
        + " tasks, seed "
        + result.seed()
        + "; slowdown = (finish - arrival) / CPU demand";
  }

  private static TextTable table(List<SimulationResult> results) {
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
    for (SimulationResult result : results) {
      table.add(
          result.policy(),
          result.meanSlowdown(),
          result.medianSlowdown(),
          result.p95Slowdown(),
          result.makespanSeconds(),
          result.movesPerTask(),
          100 * result.cameBack(),
          100 * result.cameBackSoon(),
          result.predictedGainSeconds(),
          result.realisedGainSeconds(),
          result.reportAgeMeanSeconds(),
          result.reportAgeMaxSeconds());
    }
    return table;
  }
}
