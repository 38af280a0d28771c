package dev.mosey.policy.home;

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
  private static final int LOOK = 8;

  private static final Tally NONE = new Tally(0, 0);

  private final BooksLimits.StartNow rules;
  private final Map<String, Tally> users = new HashMap<>();

  /**
   * Counts a user's tasks that are running or about to start, and how many of those are immediate
   * starts.
   */
  private record Tally(int all, int now) {
    Tally plus(int more, boolean areNow) {
      return new Tally(all + more, areNow ? now + more : now);
    }

    /** Returns the number of immediate starts above the per-user quota. */
    int beyond(int eachUser) {
      return Math.max(0, now - eachUser);
    }
  }

  ImmediateStarts(BooksLimits.StartNow rules) {
    this.rules = rules;
  }

  /**
   * Adds the job to the totals, or removes it if {@code sign} is -1. Call this before and after
   * each change.
   */
  void count(Job job, int sign) {
    int tasks = rules.isOff() ? 0 : job.runsNow() ? wanted(job) : job.placedCount();
    if (tasks > 0) {
      // Attached programs bypass the queue, so they do not count as immediate starts.
      boolean now = job.runsNow() && !job.spec().startsNow();
      users.compute(
          job.spec().user(),
          (user, old) -> {
            Tally sum = (old == null ? NONE : old).plus(sign * tasks, now);
            return sum.equals(NONE) ? null : sum;
          });
    }
  }

  /**
   * Returns how many of the job's tasks would run at once, given unlimited capacity and no holds.
   */
  private static int wanted(Job job) {
    int live = job.size() - job.endedCount();
    int bound = job.spec().array() == null ? 0 : job.spec().array().atOnce();
    return bound == 0 ? live : Math.min(live, Math.max(bound, job.placedCount()));
  }

  /** Returns the next job to start immediately. Call this again after promoting that job. */
  Optional<Job> next(QueueOrder queue, Predicate<Job> mayStart) {
    if (rules.isOff()) {
      return Optional.empty();
    }
    int beyond = users.values().stream().mapToInt(user -> user.beyond(rules.eachUser())).sum();
    return queue
        .firsts(LOOK)
        .filter(job -> !job.runsNow() && (isFirstOfUser(job) || isFirstUrgent(job, beyond)))
        .filter(mayStart)
        .min(
            Comparator.comparingInt(Job::priority)
                .thenComparingLong(Job::rank)
                .thenComparingLong(Job::number));
  }

  private boolean isFirstOfUser(Job job) {
    int others = user(job).all() - job.placedCount();
    return others + wanted(job) <= rules.eachUser();
  }

  private boolean isFirstUrgent(Job job, int beyond) {
    Tally before = user(job);
    Tally after = before.plus(wanted(job), true);
    int more = after.beyond(rules.eachUser()) - before.beyond(rules.eachUser());
    return rules.urgent() > 0 && job.priority() == 0 && beyond + more <= rules.urgent();
  }

  private Tally user(Job job) {
    return users.getOrDefault(job.spec().user(), NONE);
  }
}
