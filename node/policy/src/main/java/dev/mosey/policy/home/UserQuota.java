package dev.mosey.policy.home;

import dev.mosey.policy.home.UserLimits.Limit;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;

/**
 * Checks jobs against the per-user limits, counting the user's load at this home and at all others.
 */
final class UserQuota {
  private static final double MB_OF_GB = 1024;
  private static final String CORE = "core";
  private static final String GB = "GB of memory";

  private final Books books;
  private final HomeLinks links;
  private final UserLimits limits;

  UserQuota(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
    this.limits = books.limits().users();
  }

  private UserLoad has(String user) {
    return books.index().userLoads().of(user).plus(links.elsewhere(user));
  }

  /** Returns how many tasks of the job the user's limits allow to start. */
  int of(Job job) {
    return of(job, UserLoad.NONE);
  }

  /** Returns how many tasks of the job may start in addition to the {@code starting} load. */
  int of(Job job, UserLoad starting) {
    String user = job.spec().user();
    return limits.isOff()
        ? Integer.MAX_VALUE
        : limits.of(user).room(job.spec().resources(), has(user).plus(starting));
  }

  /** Explains which limit blocks the job, or returns null if a task may start. */
  String lack(Job job) {
    if (of(job) > 0) {
      return null;
    }
    String user = job.spec().user();
    String never = never(job.spec());
    if (never != null) {
      return never;
    }
    Limit limit = limits.of(user);
    UserLoad has = has(user);
    if (limit.running() > 0 && has.running() >= limit.running()) {
      return enough(user, (double) has.running(), limit.running(), "running task");
    }
    Resources task = job.spec().resources();
    boolean cores = new Limit(0, 0, limit.cores(), 0).room(task, has) == 0;
    return cores
        ? enough(user, has.cores(), limit.cores(), CORE)
        : enough(user, has.memoryMb() / MB_OF_GB, (double) limit.memoryMb() / MB_OF_GB, GB);
  }

  private static String enough(String user, double has, double limit, String what) {
    String prefix = has < limit ? "the task would exceed a user limit: " : "user limit reached: ";
    return prefix + user + " has " + of(has, what) + " (the limit is " + bare(limit, what) + ")";
  }

  /** Explains why even a single task exceeds the user's limit, or returns null if it fits. */
  private String never(JobSpec spec) {
    Limit limit = limits.of(spec.user());
    Resources task = spec.resources();
    if (limit.room(task, UserLoad.NONE) > 0) {
      return null;
    }
    boolean cores = limit.cores() > 0 && Loads.demand(task) > limit.cores();
    return cores
        ? tooLarge(spec.user(), Loads.demand(task), limit.cores(), CORE)
        : tooLarge(
            spec.user(), task.memoryMb() / MB_OF_GB, (double) limit.memoryMb() / MB_OF_GB, GB);
  }

  private static String tooLarge(String user, double asked, double limit, String what) {
    return "each task requests "
        + of(asked, what)
        + ", but the limit for "
        + user
        + " is "
        + bare(limit, what);
  }

  /** Returns a refusal if the submission exceeds the user's limits, otherwise null. */
  Decision refusal(JobSpec spec) {
    if (limits.isOff()) {
      return null;
    }
    String never = never(spec);
    if (never != null) {
      return Decision.refused(
          "user-limit", never, "request fewer resources; run 'mosq share' to see the limits");
    }
    int most = limits.of(spec.user()).waiting();
    long waiting = has(spec.user()).waiting();
    if (most == 0 || waiting + spec.tasks() <= most) {
      return null;
    }
    return Decision.refused(
        "user-limit",
        spec.user()
            + " has "
            + of((double) waiting, "pending task")
            + "; "
            + spec.tasks()
            + " more would exceed the user limit of "
            + most,
        spec.tasks() > most
            ? "split the job into arrays of at most " + most + " tasks"
            : "submit the job again when some of those tasks have started");
  }

  /** Formats a limit whose noun the sentence has already named. */
  private static String bare(double limit, String what) {
    return number(limit) + (what.equals(GB) ? " GB" : "");
  }

  /** Formats an amount with its unit, in the plural if needed. */
  private static String of(double count, String what) {
    return number(count) + " " + what + (count == 1 || what.equals(GB) ? "" : "s");
  }

  /** Formats a number with at most two decimals and no trailing zeros. */
  private static String number(double value) {
    double rounded = Math.rint(value * 100) / 100;
    return rounded == Math.rint(rounded) ? Long.toString((long) rounded) : Double.toString(rounded);
  }
}
