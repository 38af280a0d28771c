package dev.mosey.policy.home.books;

import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.UserLoad;
import java.util.Map;

/**
 * Limits on each user's concurrent usage across all homes.
 *
 * @param defaultLimit the limit for users who have no entry in {@code users}
 * @param users individual limits, by user name
 * @param coresPerGpu the cores that a GPU counts as in fair share
 */
public record UserLimits(Limit defaultLimit, Map<String, Limit> users, double coresPerGpu) {
  /** No limits for any user. */
  public static final UserLimits NONE = new UserLimits(Limit.NONE, Map.of(), 0);

  /** The tolerance for rounding errors in sums of fractional cores. */
  private static final double EPSILON = 1e-6;

  /** Copies the map. */
  public UserLimits {
    users = Map.copyOf(users);
  }

  /**
   * The limits of one user. 0 means unlimited.
   *
   * @param running the maximum number of running tasks
   * @param waiting the maximum number of pending tasks
   * @param cores the maximum total cores of running tasks
   * @param memoryMb the maximum total memory requested by running tasks
   * @param timeMillis the longest time limit, which is also the default
   * @param gpus the maximum total GPUs of running tasks
   */
  public record Limit(
      int running, int waiting, double cores, long memoryMb, long timeMillis, double gpus) {
    /** No limits. */
    public static final Limit NONE = new Limit(0, 0, 0, 0);

    /** Creates limits that allow any run time and any number of GPUs. */
    public Limit(int running, int waiting, double cores, long memoryMb) {
      this(running, waiting, cores, memoryMb, /* timeMillis= */ 0, /* gpus= */ 0);
    }

    /** Returns how many more tasks of this size may start, given the user's current load. */
    public int allowedTasks(Resources request, UserLoad load) {
      double allowed = running == 0 ? Integer.MAX_VALUE : running - load.running();
      if (cores > 0) {
        allowed = Math.min(allowed, tasksThatFit(cores - load.cores(), Loads.demand(request)));
      }
      if (memoryMb > 0 && request.memoryMb() > 0) {
        allowed = Math.min(allowed, tasksThatFit(memoryMb - load.memoryMb(), request.memoryMb()));
      }
      if (gpus > 0 && request.get(Resources.GPU) > 0) {
        allowed = Math.min(allowed, tasksThatFit(gpus - load.gpus(), request.get(Resources.GPU)));
      }
      return (int) Math.max(0, allowed);
    }

    /** Returns the limits for display, or null if there are none. */
    public ShareView.Limits view() {
      return equals(NONE)
          ? null
          : new ShareView.Limits(
              running == 0 ? null : running,
              waiting == 0 ? null : waiting,
              cores == 0 ? null : cores,
              memoryMb == 0 ? null : memoryMb,
              timeMillis == 0 ? null : timeMillis / 1000.0,
              gpus == 0 ? null : gpus);
    }

    private static double tasksThatFit(double free, double perTask) {
      return Math.floor(free / perTask + EPSILON);
    }
  }

  /** True if no user has a limit, so loads need not be tracked. */
  public boolean isDisabled() {
    return defaultLimit.equals(Limit.NONE) && users.values().stream().allMatch(Limit.NONE::equals);
  }

  /** Returns the limit that applies to a user. */
  public Limit limitFor(String user) {
    return users.getOrDefault(user, defaultLimit);
  }

  /** Returns the cores that a running task counts as in fair share. */
  public double chargedCores(Resources request) {
    return Loads.demand(request) + coresPerGpu * request.get(Resources.GPU);
  }
}
