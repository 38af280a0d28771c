package dev.mosey.sim.cluster;

import java.util.Arrays;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * The per-job statistics of a batch workload. A job waits until its last task has started, and
 * finishes with its last task.
 *
 * @param meanTurnaroundSeconds the mean time from submission to finish
 * @param meanBoundedSlowdown the mean of max(1, turnaround / max(10 s, logged run time))
 * @param utilization the work done, as a fraction of the capacity up to the last finish
 */
public record QueueStatistics(
    int jobs,
    double meanWaitSeconds,
    double p95WaitSeconds,
    double meanTurnaroundSeconds,
    double meanBoundedSlowdown,
    double utilization) {
  private static final double RUN_SECONDS_MIN = 10;

  /** Summarizes a run of a scenario with at least one job. */
  public static QueueStatistics of(Scenario scenario, Simulation.Result result) {
    Tasks tasks = scenario.tasks();
    double[] waits = new double[tasks.size()];
    int jobs = 0;
    double turnaroundSum = 0;
    double slowdownSum = 0;
    double work = 0;
    for (int first = 0; first < tasks.size(); first += tasks.job(first).taskCount()) {
      BatchJob job = tasks.job(first);
      double arrival = tasks.arrivalSeconds(first);
      double turnaround = latest(job, result.times()::finishSeconds) - arrival;
      waits[jobs++] = Math.max(0, latest(job, result.times()::startSeconds) - arrival);
      turnaroundSum += turnaround;
      slowdownSum += Math.max(1, turnaround / Math.max(RUN_SECONDS_MIN, tasks.cpuSeconds(first)));
      work += tasks.cpuSeconds(first) * job.cores() * job.taskCount();
    }
    Arrays.sort(waits, 0, jobs);
    double capacity =
        Workloads.capacity(scenario.machines()) * result.statistics().makespanSeconds();
    return new QueueStatistics(
        jobs,
        Arrays.stream(waits).sum() / jobs,
        waits[ResultRecorder.p95Index(jobs)],
        turnaroundSum / jobs,
        slowdownSum / jobs,
        work / capacity);
  }

  private static double latest(BatchJob job, IntToDoubleFunction time) {
    return IntStream.range(job.firstTask(), job.firstTask() + job.taskCount())
        .mapToDouble(time)
        .max()
        .orElseThrow();
  }
}
