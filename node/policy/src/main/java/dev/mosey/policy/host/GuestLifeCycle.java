package dev.mosey.policy.host;

import dev.mosey.policy.host.Guest.Phase;
import java.util.EnumSet;
import java.util.Set;

/** The legal changes of a guest's phase. {@link GuestTable} checks every change against them. */
final class GuestLifeCycle {
  private GuestLifeCycle() {}

  /** Returns the other phases that may follow a phase, or the first phases for null. */
  static Set<Phase> successors(Phase phase) {
    return switch (phase) {
      case null -> EnumSet.of(Phase.QUEUED, Phase.PREPARING, Phase.REFUSED);
      case QUEUED ->
          EnumSet.of(Phase.PREPARING, Phase.STARTING, Phase.BATCHED, Phase.REFUSED, Phase.LEFT);
      case PREPARING -> EnumSet.of(Phase.STARTING, Phase.REFUSED, Phase.LEFT);
      case BATCHED -> endOr(Phase.QUEUED, Phase.RUNNING);
      case STARTING -> endOr(Phase.BATCHED, Phase.RUNNING);
      case ASKING, FROZEN -> endOr(Phase.RUNNING);
      case RUNNING -> endOr(Phase.OFFERING, Phase.PAUSING);
      case OFFERING -> endOr(Phase.RUNNING, Phase.PAUSING);
      case PAUSING -> endOr(Phase.RUNNING, Phase.PACKED, Phase.PARKED, Phase.FROZEN);
      case PACKED -> endOr(Phase.RUNNING, Phase.ASKING, Phase.FROZEN);
      case PARKED -> endOr(Phase.RUNNING, Phase.FROZEN);
      case STOPPING -> EnumSet.of(Phase.DRAINING, Phase.ENDED, Phase.LEFT, Phase.REFUSED);
      // The output is abandoned if the home's job records have been replaced.
      case DRAINING -> EnumSet.of(Phase.ENDED, Phase.LEFT);
      // A user can cancel a refused task on its host while the home is unreachable.
      case REFUSED -> EnumSet.of(Phase.LEFT);
      case ENDED, LEFT -> EnumSet.noneOf(Phase.class);
    };
  }

  /** At any time, a workload can be stopped, exit, be lost, or fail to start or resume. */
  private static Set<Phase> endOr(Phase... others) {
    Set<Phase> phases = EnumSet.of(Phase.STOPPING, others);
    phases.addAll(successors(Phase.STOPPING));
    return phases;
  }

  /**
   * Rejects an illegal change, which is a bug that could run a task twice.
   *
   * @param previous the guest's previous state, or null if it is new
   */
  static void check(Guest previous, Guest next) {
    Phase from = previous == null ? null : previous.phase();
    if (from != next.phase() && !successors(from).contains(next.phase())) {
      throw new IllegalStateException(
          "attempt %d of %s cannot change from %s to %s"
              .formatted(next.incarnation(), next.id(), from, next.phase()));
    }
  }
}
