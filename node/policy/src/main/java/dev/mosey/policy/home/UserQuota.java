package dev.mosey.policy.home;

import dev.mosey.policy.home.UserLimits.Limit;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;

/** How much more each user may have, by what the jobs here and those of all other homes have. */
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

  /** How many tasks of the job may start, the user's limit alone counted. */
  int of(Job job) {
    return of(job, UserLoad.NONE);
  }

  /** The same when these of the user start as well. */
  int of(Job job, UserLoad starting) {
    String user = job.spec().user();
    return limits.isOff()
        ? Integer.MAX_VALUE
        : limits.of(user).room(job.spec().resources(), has(user).plus(starting));
  }

  /** Why none of the job may start now; null when one may. */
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

  /** Why the limit lets no task of this ever start; null when it does. */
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

  /** Why this is not taken in; null when it is. */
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

  /** So many of them. */
  private static String of(double count, String what) {
    return number(count) + " " + what + (count == 1 || what.equals(GB) ? "" : "s");
  }

  /** With two digits behind the point at most, and none that says nothing. */
  private static String number(double value) {
    double rounded = Math.rint(value * 100) / 100;
    return rounded == Math.rint(rounded) ? Long.toString((long) rounded) : Double.toString(rounded);
  }
}
