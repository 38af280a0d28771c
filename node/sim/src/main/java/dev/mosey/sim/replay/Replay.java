package dev.mosey.sim.replay;

import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.option.Failure;
import dev.mosey.sim.cluster.BatchJob;
import dev.mosey.sim.cluster.MachineSpec;
import dev.mosey.sim.cluster.Network;
import dev.mosey.sim.cluster.QueueStatistics;
import dev.mosey.sim.cluster.Scenario;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.cluster.Tasks;
import dev.mosey.sim.trace.JobLog;
import dev.mosey.sim.trace.LoggedJob;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Converts a job log into a scenario for given machines, so that all policies get the same tasks.
 */
public final class Replay {
  private static final int TASKS_MAX = 10_000_000;

  private final JobLog log;
  private final MachineList machines;
  private final Settings settings;
  private final List<MachineSpec> machineTypes;
  private final MachineSpec medianMachine;
  private final double slowestSpeed;
  private final Map<String, Integer> homesByUser = new HashMap<>();
  private final Tasks tasks = new Tasks();
  private int multiNodeJobs;
  private int splitJobs;
  private int oversizedJobs;

  /**
   * How the log is adapted.
   *
   * @param load multiplies the arrival rate
   * @param limitFactor gives jobs without a time limit this multiple of their run time; 0 for none
   * @param wideJobs what becomes of jobs that fit no machine
   * @param homes the maximum number of machines on which users submit
   */
  public record Settings(double load, double limitFactor, WideJobs wideJobs, int homes) {}

  /** The values of {@code --wide}. */
  public enum WideJobs {
    WHOLE,
    SPLIT,
    SKIP
  }

  public Replay(JobLog log, MachineList machines, Settings settings) {
    this.log = log;
    this.machines = machines;
    this.settings = settings;
    this.machineTypes = machines.machines().stream().distinct().toList();
    this.medianMachine = machines.median();
    this.slowestSpeed =
        machineTypes.stream().mapToDouble(type -> type.coreSpeed(type.cores())).min().orElseThrow();
    log.jobs().forEach(this::add);
    if (tasks.size() == 0) {
      throw Failure.usage(
          "no job in " + log.name() + " fits the machines " + machines.text(),
          "specify larger machines with --machines");
    }
  }

  private void add(LoggedJob job) {
    int taskCount =
        switch (settings.wideJobs()) {
          case WHOLE -> nodeCount(job);
          case SPLIT -> fits(job.cores(), job.memoryMb()) ? 1 : splitCount(job);
          case SKIP -> 1;
        };
    boolean isMultiNode = taskCount > 1 && settings.wideJobs() == WideJobs.WHOLE;
    int cores = Math.ceilDiv(job.cores(), taskCount);
    double memoryMb = job.memoryMb() / taskCount;
    if (!fits(cores, memoryMb)) {
      oversizedJobs++;
      return;
    }
    if (tasks.size() + taskCount > TASKS_MAX) {
      throw Failure.usage(
          log.name() + " has more than " + TASKS_MAX + " tasks on the machines " + machines.text(),
          "use a shorter log, larger machines or --wide skip");
    }
    multiNodeJobs += isMultiNode ? 1 : 0;
    splitJobs += taskCount > 1 && !isMultiNode ? 1 : 0;
    int homeCount = Math.min(settings.homes(), machines.machines().size());
    tasks.addJob(
        new BatchJob(job.user(), tasks.size(), taskCount, cores, timeLimitMillis(job), isMultiNode),
        (job.submitSeconds() - log.jobs().getFirst().submitSeconds()) / settings.load(),
        job.runSeconds(),
        (int) Math.ceil(memoryMb),
        homesByUser.computeIfAbsent(job.user(), _ -> homesByUser.size() % homeCount));
  }

  private boolean fits(int cores, double memoryMb) {
    return machineTypes.stream().anyMatch(machine -> machine.canHold(cores, memoryMb));
  }

  /** Returns the fewest machines that hold equal shares of the job, or 1 if none do. */
  private int nodeCount(LoggedJob job) {
    return IntStream.rangeClosed(1, Math.min(job.cores(), NodeRequest.NODES_MAX))
        .filter(count ->
            machines.machines().stream()
                    .filter(machine ->
                        machine.canHold(Math.ceilDiv(job.cores(), count), job.memoryMb() / count))
                    .limit(count)
                    .count()
                == count)
        .findFirst()
        .orElse(1);
  }

  /** Sizes the tasks for the median machine, so that they do not all wait for a few large ones. */
  private int splitCount(LoggedJob job) {
    int countForMemory = (int) Math.ceil(job.memoryMb() / medianMachine.memoryMb());
    return Math.clamp(
        countForMemory, Math.ceilDiv(job.cores(), medianMachine.cores()), job.cores());
  }

  /** Extends the limit so that no job times out. A policy could otherwise win by killing jobs. */
  private long timeLimitMillis(LoggedJob job) {
    double seconds =
        job.limitSeconds() > 0
            ? Math.max(job.limitSeconds(), job.runSeconds())
            : settings.limitFactor() * job.runSeconds();
    return (long) Math.ceil(1_000 * seconds / Math.min(1, slowestSpeed));
  }

  public Scenario scenario() {
    return new Scenario(
        log.name(),
        machines.machines(),
        tasks,
        /* isMemoryDeclared= */ true,
        /* thrashingFactor= */ 1,
        Network.LOCAL,
        /* outages= */ List.of());
  }

  /** Summarizes a run of the {@link #scenario}. */
  public ReplayResult summarize(Simulation.Result result) {
    return new ReplayResult(
        result.statistics(),
        QueueStatistics.of(scenario(), result),
        machines.text(),
        settings.load(),
        multiNodeJobs,
        splitJobs,
        oversizedJobs,
        log.skipped().values().stream().mapToInt(Integer::intValue).sum(),
        log.skipped());
  }
}
