package dev.mosey.policy.home;

import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.UserLoad;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Keeps running totals of each user's running and pending tasks at one home, so that no command
 * scans all jobs. Does nothing if no user has a limit.
 */
final class UserLoads {
  private final boolean isOff;
  private final Map<String, UserLoad> users = new HashMap<>();

  UserLoads(UserLimits limits) {
    this.isOff = limits.isOff();
  }

  /**
   * Adds the job to the totals, or removes it if {@code sign} is -1. Call this before and after
   * each change.
   */
  void count(Job job, int sign) {
    if (isOff) {
      return;
    }
    UserLoad waiting = new UserLoad(0, job.waiting().size(), 0, 0);
    UserLoad load = running(job.spec(), job.placedCount()).plus(waiting);
    users.compute(
        job.spec().user(),
        (user, old) -> {
          UserLoad before = old == null ? UserLoad.NONE : old;
          UserLoad sum = sign > 0 ? before.plus(load) : before.minus(load);
          return sum.running() == 0 && sum.waiting() == 0 ? null : sum;
        });
  }

  /** Returns the load of this many running tasks of a job. */
  static UserLoad running(JobSpec spec, int tasks) {
    double cores = Loads.demand(spec.resources());
    return new UserLoad(tasks, 0, tasks * cores, tasks * spec.resources().memoryMb());
  }

  UserLoad of(String user) {
    return users.getOrDefault(user, UserLoad.NONE);
  }

  /** Returns the loads of the users with the most running tasks. */
  Map<String, UserLoad> most(int count) {
    Map<String, UserLoad> result = new TreeMap<>();
    users.entrySet().stream()
        .sorted(
            Comparator.comparingLong(
                    (Map.Entry<String, UserLoad> user) -> -user.getValue().running())
                .thenComparing(user -> -user.getValue().waiting())
                .thenComparing(Map.Entry::getKey))
        .limit(count)
        .forEach(user -> result.put(user.getKey(), user.getValue()));
    return result;
  }
}
