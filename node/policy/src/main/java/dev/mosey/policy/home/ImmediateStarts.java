package dev.mosey.policy.home;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Who is to start whatever the load without anybody's word: the first tasks of each user, and the
 * first urgent ones ({@link BooksLimits.StartNow}). It keeps count of those that do, so that no
 * command looks at all jobs; while the rules are off it does nothing at all.
 */
final class ImmediateStarts {
  /** So many jobs of a user are looked at: a large array does not stand in the way of the next. */
  private static final int LOOK = 8;

  private static final Tally NONE = new Tally(0, 0);

  private final BooksLimits.StartNow rules;
  private final Map<String, Tally> users = new HashMap<>();

  /** Tasks of a user that run or are to start now; and how many of them whatever the load. */
  private record Tally(int all, int now) {
    Tally plus(int more, boolean areNow) {
      return new Tally(all + more, areNow ? now + more : now);
    }

    /** Those that start now though the user has had his own share of that. */
    int beyond(int eachUser) {
      return Math.max(0, now - eachUser);
    }
  }

  ImmediateStarts(BooksLimits.StartNow rules) {
    this.rules = rules;
  }

  /** Counts the job in, or with a sign of -1 out; to be called on both sides of each change. */
  void count(Job job, int sign) {
    int tasks = rules.isOff() ? 0 : job.runsNow() ? wanted(job) : job.placedCount();
    if (tasks > 0) {
      // Attached programs have never been in the queue: they take nothing from those that are.
      boolean now = job.runsNow() && !job.spec().startsNow();
      users.compute(
          job.spec().user(),
          (user, old) -> {
            Tally sum = (old == null ? NONE : old).plus(sign * tasks, now);
            return sum.equals(NONE) ? null : sum;
          });
    }
  }

  /** How many of its tasks would run at once if there were room for all, and nothing were held. */
  private static int wanted(Job job) {
    int live = job.size() - job.endedCount();
    int bound = job.spec().array() == null ? 0 : job.spec().array().atOnce();
    return bound == 0 ? live : Math.min(live, Math.max(bound, job.placedCount()));
  }

  /** The next job that is to start now; once it is counted as such, there may be another. */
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
