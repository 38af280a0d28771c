package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.UserLimits;
import dev.mosey.policy.home.books.UserLimits.Limit;
import dev.mosey.policy.home.books.UserLoads;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;

/**
 * Checks jobs against the per-user limits, counting the user's load at this home and at all others.
 */
final class UserQuota {
  private static final double MB_PER_GB = 1024;
  private static final String CORE_UNIT = "core";
  private static final String GPU_UNIT = "GPU";
  private static final String MEMORY_UNIT = "GB of memory";

  private final Books books;
  private final HomeLinks links;
  private final UserLimits limits;

  UserQuota(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
    this.limits = books.limits().users();
  }

  private UserLoad totalLoad(String user) {
    return books.index().userLoads().loadOf(user).plus(links.remoteLoad(user));
  }

  /** Returns how many tasks of the job the user's limits allow to start. */
  int allowedTasks(Job job) {
    return allowedTasks(job, UserLoad.NONE);
  }

  /** Returns how many tasks of the job may start in addition to the {@code starting} load. */
  int allowedTasks(Job job, UserLoad starting) {
    String user = job.spec().user();
    return limits.isDisabled()
        ? Integer.MAX_VALUE
        : limits
            .limitFor(user)
            .allowedTasks(UserLoads.chargedResources(job.spec()), totalLoad(user).plus(starting));
  }

  /** Explains which limit blocks the job, or returns null if a task may start. */
  String blockingReason(Job job) {
    if (allowedTasks(job) > 0) {
      return null;
    }
    String user = job.spec().user();
    String oversizeReason = oversizeReason(job.spec());
    if (oversizeReason != null) {
      return oversizeReason;
    }
    Limit limit = limits.limitFor(user);
    UserLoad load = totalLoad(user);
    if (limit.running() > 0 && load.running() >= limit.running()) {
      return limitReachedMessage(user, (double) load.running(), limit.running(), "running task");
    }
    Resources request = UserLoads.chargedResources(job.spec());
    if (new Limit(0, 0, limit.cores(), limit.memoryMb()).allowedTasks(request, load) > 0) {
      return limitReachedMessage(user, load.gpus(), limit.gpus(), GPU_UNIT);
    }
    boolean isCoreLimit = new Limit(0, 0, limit.cores(), 0).allowedTasks(request, load) == 0;
    return isCoreLimit
        ? limitReachedMessage(user, load.cores(), limit.cores(), CORE_UNIT)
        : limitReachedMessage(
            user, load.memoryMb() / MB_PER_GB, (double) limit.memoryMb() / MB_PER_GB, MEMORY_UNIT);
  }

  private static String limitReachedMessage(String user, double used, double limit, String unit) {
    String prefix = used < limit ? "the task would exceed a user limit: " : "user limit reached: ";
    return prefix
        + user
        + " has "
        + formatAmount(used, unit)
        + " (the limit is "
        + formatLimit(limit, unit)
        + ")";
  }

  /** Explains why even a single task exceeds the user's limit, or returns null if it fits. */
  private String oversizeReason(JobSpec spec) {
    Limit limit = limits.limitFor(spec.user());
    Resources request = UserLoads.chargedResources(spec);
    if (limit.allowedTasks(request, UserLoad.NONE) > 0) {
      return null;
    }
    if (limit.gpus() > 0 && request.get(Resources.GPU) > limit.gpus()) {
      return "the job needs "
          + formatAmount(request.get(Resources.GPU), GPU_UNIT)
          + " at once, but the limit for "
          + spec.user()
          + " is "
          + formatNumber(limit.gpus())
          + (request.exclusive()
              ? "; --exclusive takes all GPUs of a node, so exclude the nodes with more"
              : "");
    }
    boolean isCoreLimit = limit.cores() > 0 && Loads.demand(request) > limit.cores();
    return isCoreLimit
        ? tooLargeMessage(spec.user(), Loads.demand(request), limit.cores(), CORE_UNIT)
        : tooLargeMessage(
            spec.user(),
            request.memoryMb() / MB_PER_GB,
            (double) limit.memoryMb() / MB_PER_GB,
            MEMORY_UNIT);
  }

  private static String tooLargeMessage(String user, double requested, double limit, String unit) {
    return "each task requests "
        + formatAmount(requested, unit)
        + ", but the limit for "
        + user
        + " is "
        + formatLimit(limit, unit);
  }

  /** Returns a refusal if a single task exceeds the user's limits, otherwise null. */
  Decision checkTaskSize(JobSpec spec) {
    String oversizeReason = limits.isDisabled() ? null : oversizeReason(spec);
    return oversizeReason == null
        ? null
        : Decision.refused(
            "user-limit",
            oversizeReason,
            "request fewer resources; run 'mosq share' to see the limits");
  }

  /** Gives a job without a time limit the longest that its user may have. */
  JobSpec withDefaultTimeLimit(JobSpec spec) {
    long millisMax = spec.user() == null ? 0 : limits.limitFor(spec.user()).timeMillis();
    return millisMax > 0 && spec.timeLimitMillis() == 0
        ? spec.toBuilder().timeLimitMillis(millisMax).build()
        : spec;
  }

  /** Returns a refusal if the time limit exceeds the user's, otherwise null. */
  Decision checkTimeLimit(JobSpec spec) {
    long millisMax = limits.limitFor(spec.user()).timeMillis();
    return millisMax == 0 || (spec.timeLimitMillis() > 0 && spec.timeLimitMillis() <= millisMax)
        ? null
        : Decision.refused(
            "user-limit",
            "tasks of "
                + spec.user()
                + " may run for at most "
                + ExitReasons.formatLimit(millisMax),
            "set a shorter limit with -t, or ask an administrator to raise"
                + " mosd.books.each-user.time");
  }

  /** Returns a refusal if the submission exceeds the user's limits, otherwise null. */
  Decision checkSubmission(JobSpec spec) {
    if (limits.isDisabled()) {
      return null;
    }
    Decision refusal = checkTaskSize(spec);
    if (refusal == null) {
      refusal = checkTimeLimit(spec);
    }
    return refusal != null ? refusal : checkPendingTasks(spec.user(), spec.tasks());
  }

  /** Returns a refusal if the user may not have this many more pending tasks, otherwise null. */
  Decision checkPendingTasks(String user, int tasks) {
    int pendingMax = limits.limitFor(user).waiting();
    if (pendingMax == 0 || tasks == 0) {
      return null;
    }
    long pendingTasks = totalLoad(user).waiting();
    if (pendingTasks + tasks <= pendingMax) {
      return null;
    }
    return Decision.refused(
        "user-limit",
        user
            + " has "
            + formatAmount((double) pendingTasks, "pending task")
            + "; "
            + tasks
            + " more would exceed the user limit of "
            + pendingMax,
        tasks > pendingMax
            ? "split the job into arrays of at most " + pendingMax + " tasks"
            : "submit the job again when some of those tasks have started");
  }

  /** Formats a limit as a bare number, or in GB for memory. */
  private static String formatLimit(double limit, String unit) {
    return formatNumber(limit) + (unit.equals(MEMORY_UNIT) ? " GB" : "");
  }

  /** Formats an amount with its unit, in the plural if needed. */
  private static String formatAmount(double count, String unit) {
    return formatNumber(count) + " " + unit + (count == 1 || unit.equals(MEMORY_UNIT) ? "" : "s");
  }

  /** Formats a number with at most two decimals and no trailing zeros. */
  private static String formatNumber(double value) {
    double rounded = Math.rint(value * 100) / 100;
    return rounded == Math.rint(rounded) ? Long.toString((long) rounded) : Double.toString(rounded);
  }
}
