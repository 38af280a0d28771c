package dev.mosey.policy.eligibility;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Set;

/**
 * Decides whether a command without {@code --move} is live when that is the default. Unlike {@code
 * --move live}, the default never restricts where the job starts.
 */
public final class LiveDefault {
  private static final Resources SUPPORT =
      Resources.NONE.withLabels(List.of(Resources.MOVES_ANY), 1);

  /** The client sends all of these as {@code --move never}, so a node cannot tell them apart. */
  private static final String ATTACHED_OBSTACLE =
      "migration is off for this job: an attached job must be live (--move), without --forward,"
          + " --lock or a terminal";

  private LiveDefault() {}

  /**
   * Returns the job as its home accepts it.
   *
   * @param usesLocalFiles true for {@code --files local}
   */
  public static JobSpec atSubmission(JobSpec spec, boolean usesLocalFiles) {
    Attached attached = spec.attached();
    if (attached != null && attached.terminal() != null) {
      return notLive(spec, "the job has a terminal");
    }
    if (attached != null && attached.beside() != null) {
      return notLive(spec, "the command runs beside another task");
    }
    if (spec.resources().get(Resources.GPU) > 0) {
      return notLive(spec, "the job uses a GPU");
    }
    if (usesLocalFiles) {
      return notLive(spec, "the job uses its host's own files (--files local)");
    }
    return spec.toBuilder()
        .move(MoveMode.LIVE)
        .options(spec.options().withLiveIfPossible().withPlainStart())
        .build();
  }

  /**
   * Returns the job as a host runs it. Once a task is live, its targets need support too.
   *
   * @param devices the names of the host's resources that are devices
   */
  public static JobSpec onHost(
      JobSpec spec, NodeName host, Resources total, Set<String> devices, boolean hasImage) {
    if (!spec.options().liveIfPossible()) {
      return spec;
    }
    if (!hasImage && !isSupported(total)) {
      return notLive(spec, host + " does not support live migration (see 'features " + host + "')");
    }
    if (!hasImage && devices.stream().anyMatch(name -> spec.resources().get(name) > 0)) {
      return notLive(spec, "the job has been assigned a device");
    }
    return spec.toBuilder().resources(spec.resources().withLabels(SUPPORT.labels(), 1)).build();
  }

  /** True if a node with these resources can run live commands. */
  static boolean isSupported(Resources total) {
    return SUPPORT.fits(total);
  }

  /** Returns the job without migration, and records the reason. */
  public static JobSpec notLive(JobSpec spec, String reason) {
    return spec.toBuilder()
        .move(MoveMode.NEVER)
        .options(spec.options().withLiveObstacle(reason))
        .build();
  }

  /** Returns why {@code --move live} alone may not let a job migrate, or null. */
  public static String obstacle(JobSpec spec) {
    return obstacle(spec.options(), spec.attached() != null && spec.move() == MoveMode.NEVER);
  }

  /** Like {@link #obstacle(JobSpec)}, for a job's view. */
  public static String obstacle(JobView job) {
    return obstacle(
        job.options(), JobView.ATTACHED.equals(job.cantMove()) && "never".equals(job.move()));
  }

  private static String obstacle(JobOptions options, boolean isPinnedAndAttached) {
    return options.liveObstacle() == null && isPinnedAndAttached
        ? ATTACHED_OBSTACLE
        : options.liveObstacle();
  }
}
