package dev.mosey.policy.host;

import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Decides which tasks may run in a lane, and which may share one. */
@NullMarked
public final class LaneSharing {
  /** A shorter time limit could expire before the promotion. */
  private static final long TIME_LIMIT_MILLIS_MIN = 1_000;

  private LaneSharing() {}

  /** True if a lane can give the task everything that it would have alone. */
  static boolean isEligible(Guest guest) {
    JobSpec spec = guest.spec();
    return guest.id().isElement()
        && guest.startImage() == null
        && !guest.forced()
        && spec.kind() == Kind.COMMAND
        && spec.move() != MoveMode.CHECKPOINT
        && spec.restartsWhenLost()
        // The set-up of a sandbox depends on variables such as PATH and TMPDIR.
        && spec.taskVariables().isEmpty()
        && spec.attached() == null
        && spec.staging() == null
        && spec.options().layout() == null
        && spec.options().failuresMax() == 0
        && !spec.resources().exclusive()
        && ReservationRequests.fitsAnySlot(spec.resources())
        && (spec.timeLimitMillis() == 0 || spec.timeLimitMillis() >= TIME_LIMIT_MILLIS_MIN)
        && (spec.slurm() == null || spec.slurm().signal() == null);
  }

  /** The home sends some tasks their own specification, with their command and array position. */
  public static boolean differOnlyInCommand(JobSpec spec, JobSpec other) {
    return spec.equals(other) || spec.ofTask(List.of()).equals(other.ofTask(List.of()));
  }
}
