package dev.mosey.policy.home;

import java.util.List;
import java.util.PriorityQueue;

/**
 * Estimates when pending tasks will start. Run times are unknown, so like the balancer this class
 * assumes that each running task is halfway done, capped by its time limit. Each completion starts
 * the next task, which is assumed to run for the median duration.
 */
final class StartForecast {
  private final PriorityQueue<Long> ends = new PriorityQueue<>();
  private final long usualMillis;

  /**
   * A running task.
   *
   * @param limitMillis the time limit, or 0 for none
   */
  record Running(long ranMillis, long limitMillis) {
    private long restMillis() {
      return limitMillis == 0
          ? ranMillis
          : Math.clamp(limitMillis - ranMillis, 0, Math.max(0, ranMillis));
    }
  }

  StartForecast(List<Running> running) {
    running.forEach(one -> ends.add(one.restMillis()));
    usualMillis =
        running.stream()
            .mapToLong(one -> one.ranMillis() + one.restMillis())
            .sorted()
            .skip(running.size() / 2)
            .findFirst()
            .orElse(0);
  }

  /** True if no task is running, so no estimate is possible. */
  boolean isBlind() {
    return ends.isEmpty();
  }

  /**
   * Appends tasks to the forecast, and returns the delay in milliseconds until the first one
   * starts.
   *
   * @param limitMillis the time limit of each task, or 0 for none
   */
  long next(int tasks, long limitMillis) {
    long first = ends.element();
    long lasts = limitMillis == 0 ? usualMillis : Math.min(limitMillis, usualMillis);
    for (int i = 0; i < tasks; i++) {
      ends.add(ends.remove() + lasts);
    }
    return first;
  }
}
