package dev.mosey.policy.host;

import dev.mosey.policy.balance.WriteRate;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** An input to a {@link HostMachine}. Workloads are identified by task and attempt number. */
public sealed interface HostInput {
  /** Orders from a home. */
  record OrdersReceived(Orders orders) implements HostInput {}

  /**
   * A migration source asks this host to reserve capacity.
   *
   * @param source the requesting node
   * @param unsuitableReason why this host cannot run the task (job kind, directory or command), as
   *     checked by the caller; null if it can
   */
  record OfferReceived(NodeName source, Offer offer, String unsuitableReason)
      implements HostInput {}

  /** A migration target has replied to this host's offer. */
  record OfferAnswerReceived(OfferAnswer answer) implements HostInput {}

  /** A migration source has checkpointed the task and asks this host to fetch the image. */
  record TakeImageReceived(NodeName source, TakeImage request) implements HostInput {}

  /** A migration target reports whether it has fetched this host's image. */
  record ImageTakenReceived(ImageTaken reply) implements HostInput {}

  /** A migration source has withdrawn its offer. */
  record OfferWithdrawnReceived(OfferWithdrawn withdrawal) implements HostInput {}

  /** Another node uses this one as a witness. */
  record WitnessRequestReceived(WitnessRequest request) implements HostInput {}

  /** A witness has acknowledged this host's request to extend leases. */
  record WitnessReplyReceived(WitnessReply reply) implements HostInput {}

  /**
   * Cancels a task whose home is unreachable. The home records the cancellation when it returns.
   */
  record Cancel(ProcessId id, String user) implements HostInput {}

  /** The result of {@link HostEffect.StageWorkload}. The failure is null on success. */
  record WorkloadStaged(IncomingMigration migration, String failure) implements HostInput {}

  /** The answer to {@link HostEffect.ConfirmLease}. */
  record LeaseConfirmed(ProcessId id, int incarnation, long shortLeaseId) implements HostInput {}

  /** The workload has started. */
  record WorkloadStarted(ProcessId id, int incarnation, long epochMillis) implements HostInput {}

  /**
   * A lane has stopped working on a batch. The tasks that are not named here have run: {@link
   * BatchExited}, {@link WorkloadLost} or {@link WorkloadStarted} follows for each.
   *
   * @param promoted the task that has taken the lane over, or null
   * @param unstarted the tasks that certainly have not run, in order
   * @param hasFailed true if the lane has ended without being asked to
   */
  record BatchStopped(
      HostEffect.StartWorkload first,
      WorkloadStarted promoted,
      List<HostEffect.StartWorkload> unstarted,
      boolean hasFailed)
      implements HostInput {}

  /** Tasks have exited in a lane, and their writes have reached the home. */
  record BatchExited(List<LaneExit> tasks) implements HostInput {}

  /** The whole run of a task in a lane. */
  record LaneExit(long startedAtMillis, long cpuMillis, long peakRssBytes, WorkloadExited exit) {}

  /** The workload failed to start and left no processes behind. */
  record WorkloadStartFailed(ProcessId id, int incarnation, RefusalCode code, String reason)
      implements HostInput {}

  /**
   * The workload is paused at a safe point until resumed.
   *
   * @param image the checkpoint, synced locally; null if the task would have to restart
   * @param outputEnds the output offsets at the pause
   */
  record WorkloadPaused(
      ProcessId id, int incarnation, Image image, OutputEnds outputEnds, long epochMillis)
      implements HostInput {}

  /**
   * The workload is paused and its image is written, but not yet durable. {@link WorkloadPaused} or
   * {@link WorkloadPauseFailed} follows. This input is optional, and is sent only for large images.
   *
   * @param image readable on this node, but may not survive a crash
   */
  record WorkloadDumped(ProcessId id, int incarnation, Image image) implements HostInput {}

  /** The workload could not be paused and is still running. */
  record WorkloadPauseFailed(ProcessId id, int incarnation, String reason) implements HostInput {}

  /** A checkpoint failed, and the workload is still running. */
  record CheckpointFailed(ProcessId id, int incarnation, String reason) implements HostInput {}

  /**
   * The workload has committed a checkpoint and is still running. The image is synced locally.
   *
   * @param pausedMillis how long the checkpoint has paused the workload
   */
  record WorkloadCheckpointed(ProcessId id, int incarnation, Image image, long pausedMillis)
      implements HostInput {
    /** Creates the input for a checkpoint that the workload has taken by itself. */
    public WorkloadCheckpointed(ProcessId id, int incarnation, Image image) {
      this(id, incarnation, image, /* pausedMillis= */ 0);
    }
  }

  /**
   * The workload and all its child processes have exited. Sent exactly once per started workload,
   * even if the host or the keeper killed it.
   *
   * @param outputAcknowledged true if the home already has all output; otherwise {@link
   *     OutputAcknowledged} follows
   * @param files the archive of result files, synced locally, or null
   */
  record WorkloadExited(
      ProcessId id,
      int incarnation,
      Exit exit,
      OutputEnds outputEnds,
      long epochMillis,
      boolean outputAcknowledged,
      Image files)
      implements HostInput {
    /** Creates an exit without result files. */
    public WorkloadExited(
        ProcessId id,
        int incarnation,
        Exit exit,
        OutputEnds outputEnds,
        long epochMillis,
        boolean outputAcknowledged) {
      this(id, incarnation, exit, outputEnds, epochMillis, outputAcknowledged, null);
    }
  }

  /**
   * The workload was lost, for example because its keeper died. Sent instead of {@link
   * WorkloadExited}. The guest leaves the host with its last checkpoint.
   *
   * @param outputEnds the final output offsets
   */
  record WorkloadLost(ProcessId id, int incarnation, Reason reason, OutputEnds outputEnds)
      implements HostInput {}

  /** The home has acknowledged all output of a workload that has exited. */
  record OutputAcknowledged(ProcessId id, int incarnation) implements HostInput {}

  /**
   * A sample of the workload's resource usage, for reports and views.
   *
   * @param lastOutputMillis when the workload last produced output, in epoch milliseconds, or 0
   * @param cpuUsage the recent use of the CPU
   */
  record UsageSampled(
      ProcessId id,
      int incarnation,
      long cpuMillis,
      long rssBytes,
      String progress,
      long lastOutputMillis,
      CpuUsage cpuUsage,
      boolean isWaitingForHome)
      implements HostInput {}

  /**
   * An image requested by {@link HostEffect.FetchImage} has been fetched, verified and synced.
   *
   * @param image the local copy, whose {@code at} is this node
   */
  record ImageFetched(ProcessId id, int incarnation, Image image) implements HostInput {}

  /** A requested image could not be fetched. */
  record ImageFetchFailed(ProcessId id, int incarnation, RefusalCode code, String reason)
      implements HostInput {}

  /**
   * Requests a migration to another node. {@link HostEffect.MigrationFinished} reports the outcome.
   *
   * @param reason the reason code used in the move ledger
   * @param isDirect true to try a direct migration first
   */
  record MoveOut(
      ProcessId id, NodeName target, String reason, double predictedGainSeconds, boolean isDirect)
      implements HostInput {
    /** Requests a migration through a stored image. */
    public MoveOut(ProcessId id, NodeName target, String reason, double predictedGainSeconds) {
      this(id, target, reason, predictedGainSeconds, /* isDirect= */ false);
    }
  }

  /** An event of a direct migration. */
  sealed interface MemoryEvent extends HostInput {}

  /** This host can receive direct migrations, and has this much free memory. */
  record FreeMemoryMeasured(long bytes) implements MemoryEvent {}

  /** A task that is large enough for a direct migration was sampled; null if it no longer is. */
  record WriteRateMeasured(ProcessId id, int incarnation, WriteRate rate) implements MemoryEvent {}

  /**
   * The copy that {@link HostEffect.CopyMemory} has started makes progress.
   *
   * @param pausedMillis how long it has paused the task since the previous event
   */
  record MemoryCopying(
      ProcessId id, int incarnation, int move, MemoryCopy progress, long pausedMillis)
      implements MemoryEvent {}

  /** The rounds of that copy have ended. The failure is null if the task can now be paused. */
  record MemoryCopied(ProcessId id, int incarnation, int move, String failure)
      implements MemoryEvent {}

  /** The memory that {@link HostEffect.ReceiveMemory} has prepared for will not arrive. */
  record ReceivingFailed(IncomingMigration migration) implements MemoryEvent {}

  /** The result of {@link HostEffect.CompleteImage}: the synced image, or null after a failure. */
  record ImageCompleted(ProcessId id, int incarnation, Blob content) implements MemoryEvent {}

  /**
   * Checkpoints a guest and returns it to its home's queue, on the host's initiative. Ignored if
   * the guest cannot be checkpointed now.
   */
  record Freeze(ProcessId id, FrozenBy frozenBy) implements HostInput {}

  /** Announces {@link GpusSampled}. No GPU is assigned until then. */
  record GpuSampleAwaited() implements HostInput {}

  /**
   * A measurement that began after the previous one had been sent.
   *
   * @param readings by device name; a GPU that could not be measured is absent, and is assigned
   * @param faults the error of each GPU that must not be assigned
   * @param shareMax the share of a GPU above which other programs occupy it
   */
  record GpusSampled(Map<String, GpuReading> readings, Map<String, String> faults, double shareMax)
      implements HostInput {}

  /** Sets the host's capacity and admission mode. */
  record CapacityChanged(Capacity capacity, Mode mode) implements HostInput {}

  /**
   * Sets the job for which this host reserves capacity. Incoming load-balancing migrations must not
   * delay that job.
   *
   * @param reservation the reservation request, or null for none
   */
  record ReservationChanged(RoomWish reservation) implements HostInput {}

  /** The operator has declared a home permanently lost, so new job records may use its name. */
  record HomeForgotten(NodeName home) implements HostInput {}

  /**
   * A node is unreachable or has left. Migrations to it are aborted unless their commit has been
   * requested.
   */
  record NodeUnreachable(NodeName node) implements HostInput {}

  /**
   * Sends a report to a home, either after {@link HostEffect.ReportSoon} or to announce this host.
   */
  record ReportDue(NodeName home) implements HostInput {}

  /**
   * Evicts all guests because the daemon is shutting down. Guests are checkpointed if possible, and
   * terminated otherwise.
   *
   * @param reason the reason reported to the homes
   */
  record EvictAll(Reason reason) implements HostInput {}

  /**
   * Prepares a handover to a new daemon. Command workloads keep running, and all other guests are
   * evicted. If {@link HostMachine#isReadyToHandOver} does not become true in time, the caller
   * should send {@link EvictAll}.
   *
   * @param reason the reason reported for evicted guests
   */
  record HandOver(Reason reason, long restartMillis) implements HostInput {
    /** Does not ask the homes to wait for the successor beyond the leases. */
    public HandOver(Reason reason) {
      this(reason, /* restartMillis= */ 0);
    }
  }

  /**
   * The periodic timer. Sent about once per second, and at least four times within the shortest
   * lease.
   */
  record Tick() implements HostInput {}

  /**
   * The machine's owner has become active or inactive. Guests of other homes are suspended while
   * the owner is active.
   */
  record OwnerActivityChanged(boolean isActive) implements HostInput {}

  /** Determines which tasks a host accepts. */
  enum Mode {
    /** Accepts tasks from all homes. */
    OPEN,
    /** Accepts no tasks. */
    BLOCKED,
    /** Accepts no tasks, and migrates its guests away. */
    DRAINING,
    /** Accepts only this node's own tasks. */
    ISOLATED,
    /** Accepts only this node's own tasks, because the owner is at the keyboard. */
    IN_USE,
    /** Accepts only this node's own tasks, because it is outside the guest hours. */
    OFF_HOURS,
    /** Accepts only this node's own tasks, because the owner's programs are using the CPU. */
    BUSY,
    /** Accepts no tasks, because the health command fails. */
    UNHEALTHY;

    /** True if the host accepts at least its own node's tasks. */
    public boolean admitsLocalTasks() {
      return this != BLOCKED && this != DRAINING && this != UNHEALTHY;
    }

    /**
     * Explains why a node in the named mode accepts no guests. Returns null if the name is
     * self-explanatory.
     */
    public static String explain(String modeName) {
      return switch (modeName == null ? "" : modeName) {
        case "in-use" -> "the owner is at the keyboard";
        case "full" -> "the disk is full";
        case "off-hours" -> "outside the configured guest hours";
        case "busy" -> "the owner's programs are keeping the CPU busy";
        default -> null;
      };
    }

    /**
     * Returns the name that is shown to users, sent to other nodes and stored in the node mode
     * file.
     */
    public String externalName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }
}
