package dev.mosey.policy.home.books;

import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Keeps running totals of each user's running and pending tasks at one home, so that no command
 * scans all jobs. User limits and listings of other nodes use them.
 */
public final class UserLoads {
  private final Map<String, UserLoad> loadsByUser = new HashMap<>();

  UserLoads() {}

  /**
   * Adds the job to the totals, or removes it if {@code sign} is -1. Call this before and after
   * each change.
   */
  void updateTotals(Job job, int sign) {
    UserLoad pendingLoad = new UserLoad(0, job.waiting().size(), 0, 0);
    Collection<JobSpec> replacedSpecs = job.replacedSpecsInUse();
    UserLoad load =
        replacedSpecs.stream()
            .map(spec -> runningLoad(spec, 1))
            .reduce(
                runningLoad(job.spec(), job.placedCount() - replacedSpecs.size()), UserLoad::plus)
            .plus(pendingLoad);
    loadsByUser.compute(
        job.spec().user(),
        (user, existing) -> {
          UserLoad previous = existing == null ? UserLoad.NONE : existing;
          UserLoad sum = sign > 0 ? previous.plus(load) : previous.minus(load);
          return sum.running() == 0 && sum.waiting() == 0 ? null : sum;
        });
  }

  /** Returns the load of this many running tasks of a job. */
  public static UserLoad runningLoad(JobSpec spec, int tasks) {
    double cores = Loads.demand(spec.resources());
    return new UserLoad(
        tasks,
        0,
        tasks * cores,
        tasks * spec.resources().memoryMb(),
        tasks * chargedResources(spec).get(Resources.GPU));
  }

  /** Returns a task's request, including the GPUs that come with exclusive nodes. */
  public static Resources chargedResources(JobSpec spec) {
    Resources request = spec.resources();
    return request.exclusive() && spec.options().chargedGpus() > request.get(Resources.GPU)
        ? request.with(Resources.GPU, (double) spec.options().chargedGpus())
        : request;
  }

  /** Returns a user's load, which is zero for an unknown user. */
  public UserLoad loadOf(String user) {
    return loadsByUser.getOrDefault(user, UserLoad.NONE);
  }

  /** Returns the loads of the users with the most running tasks. */
  public Map<String, UserLoad> topUsers(int count) {
    Map<String, UserLoad> result = new TreeMap<>();
    loadsByUser.entrySet().stream()
        .sorted(
            Comparator.comparingLong(
                    (Map.Entry<String, UserLoad> entry) -> -entry.getValue().running())
                .thenComparingLong(entry -> -entry.getValue().waiting())
                .thenComparing(Map.Entry::getKey))
        .limit(count)
        .forEach(entry -> result.put(entry.getKey(), entry.getValue()));
    return result;
  }
}
