package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.policy.spread.Slots;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;

/** Checks and completes the job that holds the slots of {@code mosrun --spread}. */
final class SlotAdmission {
  private SlotAdmission() {}

  /** The home extends the array, and hosts end its tasks whenever they need the cores. */
  static JobSpec complete(JobSpec spec) {
    boolean isPlainArray =
        spec.kind() == Kind.COMMAND
            && Slots.arrayOf(spec.tasks()).equals(spec.array())
            && spec.entries() == null
            && spec.after().isEmpty()
            && !spec.options().isMultiNode();
    if (!isPlainArray || spec.move() != MoveMode.NEVER || spec.resources().memoryMb() == 0) {
      throw ApiException.refused(
          "slots must be an array from 1 that requests memory, does not migrate and has no"
              + " dependencies",
          "use 'mosrun --spread'");
    }
    return spec.toBuilder()
        .priority(Slots.PRIORITY)
        .resources(spec.resources().with(Resources.RUNS_SLOTS, 1))
        .build();
  }
}
