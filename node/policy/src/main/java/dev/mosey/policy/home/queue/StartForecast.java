package dev.mosey.policy.home.queue;

import java.util.List;
import java.util.PriorityQueue;

/**
 * Estimates when pending tasks will start. Run times are unknown, so like the balancer this class
 * assumes that each running task is halfway done, capped by its time limit. Each completion starts
 * the next task, which is assumed to run for the median duration.
 */
public final class StartForecast {
  private final PriorityQueue<Long> finishTimes = new PriorityQueue<>();
  private final long medianMillis;

  /**
   * A running task.
   *
   * @param limitMillis the time limit, or 0 for none
   */
  public record RunningTask(long elapsedMillis, long limitMillis) {
    private long remainingMillis() {
      return limitMillis == 0
          ? elapsedMillis
          : Math.clamp(limitMillis - elapsedMillis, 0, Math.max(0, elapsedMillis));
    }
  }

  /** Starts a forecast from the tasks that are running now. */
  public StartForecast(List<RunningTask> runningTasks) {
    runningTasks.forEach(task -> finishTimes.add(task.remainingMillis()));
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
  public long schedule(int tasks, long limitMillis) {
    long firstStartMillis = finishTimes.element();
    long durationMillis = limitMillis == 0 ? medianMillis : Math.min(limitMillis, medianMillis);
    for (int i = 0; i < tasks; i++) {
      finishTimes.add(finishTimes.remove() + durationMillis);
    }
    return firstStartMillis;
  }
}
