package dev.mosey.node.host.guest;

import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.function.Consumer;
import java.util.function.Function;

/** The messages that a {@link GuestProcess} accepts. */
public sealed interface ProcessCommand {
  /** A message that the actor sends to itself. */
  non-sealed interface Internal extends ProcessCommand {}

  /**
   * Supplies the workload's factory once all blobs are local, or the failure that prevents a start.
   *
   * @param request the request that the factory would use, for a lane; may be null
   */
  record Ready(
      Function<Consumer<WorkloadEvent>, Workload> factory,
      WorkloadRequest request,
      WorkloadEvent.Refused failure)
      implements ProcessCommand {
    public static Ready of(Function<Consumer<WorkloadEvent>, Workload> factory) {
      return new Ready(factory, /* request= */ null, /* failure= */ null);
    }

    public static Ready refused(WorkloadEvent.Refused failure) {
      return new Ready(/* factory= */ null, /* request= */ null, failure);
    }

    public static Ready refused(RefusalCode code, String reason) {
      return refused(new WorkloadEvent.Refused(code, reason));
    }
  }

  /**
   * Brings the workload to a safe point.
   *
   * @param forMigration true if another host resumes the task immediately, so the home must first
   *     have all output
   * @param isForHome true if the pause is pointless unless the home can store its checkpoint
   */
  record Pause(boolean forMigration, NodeName target, boolean isForHome) implements ProcessCommand {
    /** Creates a pause whose checkpoint is useful on this node too. */
    public Pause(boolean forMigration, NodeName target) {
      this(forMigration, target, /* isForHome= */ false);
    }

    /** Creates a pause without a known target. */
    public Pause(boolean forMigration) {
      this(forMigration, null);
    }
  }

  /** Suspends the workload for the machine's owner, or lifts the suspension. */
  record SetSuspended(boolean suspended) implements ProcessCommand {}

  /** Resumes the workload after a pause. */
  record Resume() implements ProcessCommand {}

  /** Sends SIGTERM, and SIGKILL after the grace period. */
  record Stop(long graceMillis, Reason reason) implements ProcessCommand {}

  /** Kills the workload immediately. Its output is still delivered if the home accepts it. */
  record Kill(Reason reason) implements ProcessCommand {}

  /** Sets the lease deadline on the boot clock; {@link Long#MAX_VALUE} means no lease. */
  record SetLease(long deadlineBootMillis) implements ProcessCommand {}

  /** Replaces the time limit; 0 removes it. */
  record SetTimeLimit(long limitMillis) implements ProcessCommand {}

  /** Asks for proof that the keeper has the latest deadline. */
  record ConfirmLease(long shortLeaseId) implements ProcessCommand {}

  /** Delivers a signal to the workload. {@code step} is the only job step to signal, or null. */
  record Signal(int number, SignalTarget target, Integer step) implements ProcessCommand {}

  /** Takes a checkpoint and leaves the workload running. */
  record Checkpoint() implements ProcessCommand {}

  /** Executes a step of a direct migration. */
  record Memory(HostEffect.MemoryEffect effect) implements ProcessCommand {}

  /** The home has acknowledged output. */
  record OutputAcked(OutputTaken ack) implements ProcessCommand {}

  /** Discards the remaining output, because the home has recorded the exit. */
  record Forget() implements ProcessCommand {}

  /** Requests the state for the next daemon. The actor ignores all later messages. */
  record HandOver(Guest guest, Consumer<HostHandoverState.GuestState> callback)
      implements ProcessCommand {}
}
