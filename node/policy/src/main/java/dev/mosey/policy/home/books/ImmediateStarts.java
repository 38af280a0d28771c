package dev.mosey.policy.home.books;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Selects the jobs that automatically start regardless of load: each user's first tasks and the
 * first urgent tasks (see {@link BooksLimits.StartNow}). Keeps running totals so that no command
 * scans all jobs. Does nothing if both quotas are 0.
 */
final class ImmediateStarts {
  /**
   * The number of jobs examined per user and priority, so that a large array does not block the
   * jobs after it.
   */
  private static final int LOOKAHEAD_JOBS = 8;

  private static final TaskCounts NONE = new TaskCounts(0, 0);

  private final BooksLimits.StartNow quotas;
  private final Map<String, TaskCounts> countsByUser = new HashMap<>();

  /**
   * Counts a user's tasks that are running or about to start, and how many of those are immediate
   * starts.
   */
  private record TaskCounts(int total, int immediate) {
    TaskCounts plus(int delta, boolean areImmediate) {
      return new TaskCounts(total + delta, areImmediate ? immediate + delta : immediate);
    }

    /** Returns the number of immediate starts above the per-user quota. */
    int excess(int perUserQuota) {
      return Math.max(0, immediate - perUserQuota);
    }
  }

  ImmediateStarts(BooksLimits.StartNow quotas) {
    this.quotas = quotas;
  }

  /**
   * Adds the job to the totals, or removes it if {@code sign} is -1. Call this before and after
   * each change.
   */
  void updateTotals(Job job, int sign) {
    int tasks = quotas.isDisabled() ? 0 : job.runsNow() ? maxConcurrency(job) : job.placedCount();
    if (tasks > 0) {
      // Attached programs bypass the queue, so they do not count as immediate starts.
      boolean isImmediate = job.runsNow() && !job.spec().startsNow();
      countsByUser.compute(
          job.spec().user(),
          (user, previous) -> {
            TaskCounts sum = (previous == null ? NONE : previous).plus(sign * tasks, isImmediate);
            return sum.equals(NONE) ? null : sum;
          });
    }
  }

  /**
   * Returns how many of the job's tasks would run at once, given unlimited capacity and no holds.
   */
  private static int maxConcurrency(Job job) {
    int unfinishedTasks = job.size() - job.endedCount();
    int arrayLimit = job.spec().array() == null ? 0 : job.spec().array().atOnce();
    return arrayLimit == 0
        ? unfinishedTasks
        : Math.min(unfinishedTasks, Math.max(arrayLimit, job.placedCount()));
  }

  /** Returns the next job to start immediately. Call this again after promoting that job. */
  Optional<Job> next(QueueOrder queue, Predicate<Job> mayStart) {
    if (quotas.isDisabled()) {
      return Optional.empty();
    }
    int totalExcess =
        countsByUser.values().stream().mapToInt(counts -> counts.excess(quotas.perUser())).sum();
    return queue
        .firstJobsPerUser(LOOKAHEAD_JOBS)
        .filter(job -> !job.runsNow() && (fitsUserQuota(job) || fitsUrgentQuota(job, totalExcess)))
        .filter(mayStart)
        .min(
            Comparator.comparingInt(Job::priority)
                .thenComparingLong(Job::rank)
                .thenComparingLong(Job::number));
  }

  private boolean fitsUserQuota(Job job) {
    int otherTasks = userCounts(job).total() - job.placedCount();
    return otherTasks + maxConcurrency(job) <= quotas.perUser();
  }

  private boolean fitsUrgentQuota(Job job, int totalExcess) {
    TaskCounts before = userCounts(job);
    TaskCounts after = before.plus(maxConcurrency(job), true);
    int delta = after.excess(quotas.perUser()) - before.excess(quotas.perUser());
    return quotas.urgent() > 0 && job.priority() == 0 && totalExcess + delta <= quotas.urgent();
  }

  private TaskCounts userCounts(Job job) {
    return countsByUser.getOrDefault(job.spec().user(), NONE);
  }
}
