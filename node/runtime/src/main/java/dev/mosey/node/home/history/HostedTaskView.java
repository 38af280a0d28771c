package dev.mosey.node.home.history;

import dev.mosey.policy.host.Guest;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Reason;

/**
 * Builds the view of a task from its host's state, for use while its home is unreachable. Only the
 * home can finish a task, so one that has exited is shown as completing: scripts must not look for
 * results that are not delivered yet.
 */
public record HostedTaskView(
    NodeName host,
    Guest guest,
    boolean isSuspendedForOwner,
    boolean isSuspendedForHome,
    boolean isBlocked) {
  public JobView build(long nowMillis) {
    JobViewAssembler builder =
        JobViewAssembler.ofGuest(guest, host)
            .started(guest.startedAtMillis())
            .migrationBlocker(JobViews.migrationBlocker(guest.spec()))
            .note(
                "reported by "
                    + host
                    + "; only "
                    + home()
                    + (guest.spec().submittedAtMillis() == null
                        ? " has the submit time and earlier attempts"
                        : " has earlier attempts"));
    if (guest.bodyThere() || guest.endedAtMillis() != 0) {
      builder.runMillis(
          (guest.endedAtMillis() == 0 ? nowMillis : guest.endedAtMillis())
              - guest.startedAtMillis());
    }
    return (guest.isCancelledOnHost() ? withCancelledState(builder) : withState(builder)).build();
  }

  private NodeName home() {
    return guest.id().home();
  }

  private JobViewAssembler withCancelledState(JobViewAssembler builder) {
    Reason reason =
        Reason.causeOf(guest.leaving()) == Cause.CANCELLED_ON_HOST ? guest.leaving() : guest.why();
    return builder
        .state(guest.bodyThere() ? State.RUNNING : State.CANCELLED, reason)
        .ended(guest.bodyThere() ? 0 : guest.endedAtMillis());
  }

  private JobViewAssembler withState(JobViewAssembler builder) {
    if (isSuspendedForHome) {
      return builder.state(State.FROZEN, InterruptionReasons.homeUnreachable(home()));
    }
    if (isBlocked && !isSuspendedForOwner && guest.phase() == Guest.Phase.RUNNING) {
      builder.options(guest.spec().options().withBlockedTasks(1));
    }
    return switch (guest.phase()) {
      case QUEUED, BATCHED, PREPARING, STARTING ->
          builder.state(State.STARTING, awaitingHome("assigned"));
      case RUNNING, OFFERING, PAUSING, STOPPING ->
          isSuspendedForOwner
              ? builder
                  .state(State.FROZEN, InterruptionReasons.ownerActive(host))
                  .frozenBy(FrozenBy.OWNER)
              : builder.state(
                  State.RUNNING,
                  new Reason(
                      Cause.HOME_UNREACHABLE,
                      "its home " + home() + " is unreachable, and the task " + outlook()));
      case PACKED, ASKING, PARKED, FROZEN -> builder.state(State.FROZEN, awaitingHome("suspended"));
      case DRAINING, ENDED ->
          builder
              .state(
                  State.RUNNING,
                  awaitingHome(
                      guest.exit() == null
                          ? "exited"
                          : "exited with status " + guest.exit().shellStatus()))
              .completing(1);
      case LEFT, REFUSED ->
          guest.image() == null
              ? builder.state(State.UNKNOWN, awaitingHome("stopped"))
              : builder.state(State.FROZEN, awaitingHome("checkpointed"));
    };
  }

  private Reason awaitingHome(String condition) {
    return new Reason(
        Cause.HOME_UNREACHABLE, condition + " and waiting for its home " + home() + " to return");
  }

  private String outlook() {
    if (isBlocked) {
      return "is blocked until it returns; other jobs may use its cores";
    }
    if (guest.lease().witnesses() != null) {
      return "keeps running";
    }
    if (guest.spec().survivesLeaseExpiry()) {
      return "pauses when its lease expires";
    }
    return "stops when its lease expires";
  }
}
