package dev.mosey.sim;

import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.sim.cli.TextTable;
import dev.mosey.sim.cluster.QueueStatistics;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.replay.MachineList;
import dev.mosey.sim.replay.Replay;
import dev.mosey.sim.replay.ReplayChart;
import dev.mosey.sim.replay.ReplayResult;
import dev.mosey.sim.trace.JobLog;
import dev.mosey.sim.trace.LoggedJob;
import dev.mosey.sim.trace.SkipReason;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** Implements {@code mosim run --trace} for job logs. */
final class ReplayCommand {
  private static final Option MACHINES =
      Option.value(
              "--machines",
              "GROUPS",
              "Replay a job log on these machines: COUNTxCORES[/P[+E]][@SPEED][:MEMORY],..., e.g."
                  + " 8x16,2x64@1.5:256G. With /P+E, the cores are hardware threads on P"
                  + " performance and E efficiency cores. Repeat to compare clusters (default:"
                  + " equal machines with the log's total cores).")
          .many();
  private static final Option LOAD =
      Option.value(
          "--load",
          "F,...",
          "Multiply a job log's arrival rate by each factor in turn (default: 1).");
  private static final Option LIMIT_FACTOR =
      Option.value(
          "--limit-factor",
          "F",
          "Give logged jobs without a time limit F times their run time (default: no limit).");
  private static final Option WIDE =
      Option.value(
              "--wide",
              "MODE",
              "Split logged jobs that fit no machine into arrays, run them whole on several"
                  + " machines, or skip them (default: split).")
          .of(Values.words("whole", "split", "skip"));
  private static final Option HOMES =
      Option.value(
          "--homes", "N", "Spread a job log's users over N submit nodes (default: all nodes).");
  private static final Option SKIP_BAD_LINES =
      Option.flag(
          "--skip-bad-lines", "Report and skip a job log's invalid lines instead of stopping.");
  static final Option PLOT =
      Option.value("--plot", "FILE", "Write an SVG bar chart comparing the policies on a job log.")
          .of(Values.FILE);

  /** The options that apply only to job logs. */
  static final List<Option> OPTIONS =
      List.of(MACHINES, LOAD, LIMIT_FACTOR, WIDE, HOMES, SKIP_BAD_LINES, PLOT);

  private static final List<String> DEFAULT_POLICIES =
      List.of("fcfs", "easy", "static", "opportunity-cost");
  private static final int DEFAULT_NODE_CORES_MIN = 8;
  private static final int DEFAULT_NODES_MAX = 16;
  private static final int FACTOR_MAX = 1_000;

  private ReplayCommand() {}

  static void onBadLine(SimulatorInvocation invocation, String message) {
    if (!invocation.arguments().has(SKIP_BAD_LINES)) {
      throw Failure.usage(message, "correct the line, or use --skip-bad-lines");
    }
    invocation.err().println("mosim: skipping " + message);
  }

  static void run(
      SimulatorInvocation invocation, JobLog log, Map<String, String> tunes, long seed) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    List<String> policies = policies(parsed);
    List<Replay> replays = replays(parsed, log);
    if (parsed.has(RunCommand.SVG) && replays.size() > 1) {
      throw Failure.usage(
          "--svg requires a single cluster and load", "use --plot to compare several");
    }
    warnAboutIgnoredOptions(invocation, policies, log);
    if (parsed.has(PLOT)) {
      RunCommand.write(Path.of(parsed.text(PLOT)), ""); // Reports a bad path before the long runs.
    }
    if (!invocation.json()) {
      printLogSummary(invocation.out(), log, seed);
      if (log.jobs().stream().anyMatch(job -> job.limitSeconds() == 0)) {
        invocation
            .out()
            .println(
                parsed.has(LIMIT_FACTOR)
                    ? "missing time limits are set to "
                        + parsed.text(LIMIT_FACTOR)
                        + " times the run time"
                    : "backfilling relies on time limits; --limit-factor supplies missing ones");
      }
    }
    List<List<ReplayResult>> rows = new ArrayList<>();
    for (Replay replay : replays) {
      List<ReplayResult> results = new ArrayList<>();
      for (String policy : policies) {
        Simulation.Result result = Simulation.replay(replay.scenario(), policy, tunes, seed);
        results.add(replay.summarize(result));
        RunCommand.writeHeatmap(parsed, result);
      }
      rows.add(results);
      if (!invocation.json()) {
        printResults(invocation.out(), results);
      }
    }
    if (parsed.has(PLOT)) {
      RunCommand.write(Path.of(parsed.text(PLOT)), ReplayChart.toSvg(rows));
    }
    if (invocation.json()) {
      invocation.out().println(Mosim.toJson(Page.of(rows.stream().flatMap(List::stream).toList())));
    }
  }

  private static void warnAboutIgnoredOptions(
      SimulatorInvocation invocation, List<String> policies, JobLog log) {
    Parsed<SimulatorInvocation> parsed = invocation.arguments();
    if (Simulation.CENTRAL_POLICIES.containsAll(policies)) {
      Stream.of(HOMES, RunCommand.TUNES)
          .filter(parsed::has)
          .forEach(option ->
              invocation.warn(
                  "ignoring " + option.name() + ", which does not apply to a central queue"));
    } else if (parsed.has(HOMES)) {
      for (MachineList cluster : clusters(parsed, log)) {
        int size = cluster.machines().size();
        if (homes(parsed) > size) {
          invocation.warn("reducing --homes to " + size + " for the machines " + cluster.text());
        }
      }
    }
  }

  private static int homes(Parsed<SimulatorInvocation> parsed) {
    return (int)
        parsed.number(HOMES, Simulation.LARGE_CLUSTER_NODES, 1, Simulation.LARGE_CLUSTER_NODES);
  }

  private static List<String> policies(Parsed<SimulatorInvocation> parsed) {
    String policy = parsed.text(RunCommand.POLICY);
    return switch (policy) {
      case null -> DEFAULT_POLICIES;
      case "all" ->
          Stream.concat(Simulation.CENTRAL_POLICIES.stream(), Tune.POLICY.choices().stream())
              .toList();
      case "oracle" ->
          throw Failure.usage(
              "the oracle cannot replay a job log", "use --policy easy as the baseline");
      default -> List.of(policy);
    };
  }

  private static List<Replay> replays(Parsed<SimulatorInvocation> parsed, JobLog log) {
    double limitFactor =
        parsed.has(LIMIT_FACTOR) ? factor(LIMIT_FACTOR, parsed.text(LIMIT_FACTOR), 1) : 0;
    Replay.WideJobs wideJobs =
        Replay.WideJobs.valueOf(parsed.text(WIDE, "split").toUpperCase(Locale.ROOT));
    int homes = homes(parsed);
    List<Replay> replays = new ArrayList<>();
    for (MachineList machines : clusters(parsed, log)) {
      for (String load : parsed.text(LOAD, "1").split(",", -1)) {
        replays.add(
            new Replay(
                log,
                machines,
                new Replay.Settings(factor(LOAD, load, 0.01), limitFactor, wideJobs, homes)));
      }
    }
    return replays;
  }

  private static List<MachineList> clusters(Parsed<SimulatorInvocation> parsed, JobLog log) {
    if (!parsed.has(MACHINES)) {
      long defaultNodes = Math.clamp(log.cores() / DEFAULT_NODE_CORES_MIN, 1, DEFAULT_NODES_MAX);
      return List.of(
          MachineList.equal(
              parsed.number(RunCommand.NODES, defaultNodes, 2, Simulation.LARGE_CLUSTER_NODES),
              log.cores()));
    }
    if (parsed.has(RunCommand.NODES)) {
      throw Failure.usage("cannot use both --machines and --nodes", "omit one of them");
    }
    return parsed.all(MACHINES).stream().map(MachineList::parse).toList();
  }

  private static double factor(Option option, String text, double min) {
    double factor = text.strip().matches("\\d*\\.?\\d+") ? Double.parseDouble(text) : 0;
    if (factor < min || factor > FACTOR_MAX) {
      throw Failure.usage(
          "invalid value '"
              + text
              + "' for "
              + option.name()
              + ": expected a number from "
              + min
              + " to "
              + FACTOR_MAX,
          "use the form " + option.name() + " 1.5");
    }
    return factor;
  }

  private static void printLogSummary(PrintStream out, JobLog log, long seed) {
    out.printf(
        Locale.ROOT,
        "%s, seed %d; jobs: %d, without a time limit: %d, users: %d%n",
        log.name(),
        seed,
        log.jobs().size(),
        log.jobs().stream().filter(job -> job.limitSeconds() == 0).count(),
        log.jobs().stream().map(LoggedJob::user).distinct().count());
    if (!log.skipped().isEmpty()) {
      out.println("skipped " + SkipReason.describe(log.skipped()));
    }
  }

  private static void printResults(PrintStream out, List<ReplayResult> results) {
    ReplayResult first = results.getFirst();
    out.printf(
        Locale.ROOT,
        "%nmachines %s, arrival rate x%s; jobs exceeding every machine's cores or memory:"
            + " %d on several nodes, %d split, %d skipped%n",
        first.machines(),
        first.load(),
        first.multiNodeJobs(),
        first.splitJobs(),
        first.oversizedJobs());
    TextTable table =
        new TextTable(
            "policy",
            "mean wait s",
            "p95 wait s",
            "mean turnaround s",
            "mean bounded slowdown",
            "utilization %",
            "moves/task");
    for (ReplayResult result : results) {
      QueueStatistics queue = result.queue();
      table.add(
          result.statistics().policy(),
          queue.meanWaitSeconds(),
          queue.p95WaitSeconds(),
          queue.meanTurnaroundSeconds(),
          queue.meanBoundedSlowdown(),
          100 * queue.utilization(),
          result.statistics().movesPerTask());
    }
    out.print(table);
  }
}
