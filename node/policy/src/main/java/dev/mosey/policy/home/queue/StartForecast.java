package dev.mosey.policy.home.queue;

import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/**
 * Estimates when pending tasks will get one resource. Run times are unknown, so like the balancer
 * this class assumes that each running task is halfway done, capped by its time limit. Each
 * completion starts the next task, which is assumed to run for the median duration.
 */
public final class StartForecast {
  private record Release(long atMillis, double amount) {}

  private final PriorityQueue<Release> finishTimes =
      new PriorityQueue<>(Comparator.comparingLong(Release::atMillis));
  private final long medianMillis;

  /**
   * A running task.
   *
   * @param limitMillis the time limit, or 0 for none
   */
  public record RunningTask(long elapsedMillis, long limitMillis, double amount) {
    private long remainingMillis() {
      return limitMillis == 0
          ? elapsedMillis
          : Math.clamp(limitMillis - elapsedMillis, 0, Math.max(0, elapsedMillis));
    }
  }

  /** Starts a forecast from the tasks that are running now. */
  public StartForecast(List<RunningTask> runningTasks) {
    runningTasks.forEach(
        task -> finishTimes.add(new Release(task.remainingMillis(), task.amount())));
    medianMillis =
        runningTasks.stream()
            .mapToLong(task -> task.elapsedMillis() + task.remainingMillis())
            .sorted()
            .skip(runningTasks.size() / 2)
            .findFirst()
            .orElse(0);
  }

  /** True if no task is running, so no estimate is possible. */
  public boolean isEmpty() {
    return finishTimes.isEmpty();
  }

  /**
   * Appends tasks to the forecast, and returns the delay in milliseconds until the first one
   * starts.
   *
   * @param limitMillis the time limit of each task, or 0 for none
   */
  public long schedule(int tasks, long limitMillis, double amount) {
    long durationMillis = limitMillis == 0 ? medianMillis : Math.min(limitMillis, medianMillis);
    long firstStartMillis = scheduleOne(durationMillis, amount);
    for (int i = 1; i < tasks; i++) {
      scheduleOne(durationMillis, amount);
    }
    return firstStartMillis;
  }

  private long scheduleOne(long durationMillis, double amount) {
    long startMillis = 0;
    double freed = 0;
    while (freed < amount && !finishTimes.isEmpty()) {
      Release next = finishTimes.remove();
      startMillis = next.atMillis();
      freed += next.amount();
    }
    if (freed > amount) {
      finishTimes.add(new Release(startMillis, freed - amount));
    }
    finishTimes.add(new Release(startMillis + durationMillis, amount));
    return startMillis;
  }
}
