package dev.mosey.policy.host;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.policy.balance.WriteRate;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Map;

/**
 * The immutable state of one task attempt on its host.
 *
 * @param id the task
 * @param incarnation the attempt number
 * @param spec the job spec; null if the guest was refused before its start order or loaded from the
 *     spool
 * @param phase the lifecycle phase
 * @param bodyThere true if a workload was started and is not known to have exited
 * @param lease the lease under which the guest may run
 * @param startImage the image to resume from, or null to start from the beginning
 * @param imageReady true if {@code startImage} is in this node's store or none is needed
 * @param entry the task's line of {@code --each-line}, or null
 * @param lastMove the task's latest migration number, across all hosts
 * @param move the migration in progress, or null
 * @param image the latest checkpoint taken here or, after the exit, the result files; may be null
 * @param ends the output offsets at the checkpoint or the exit
 * @param exit the exit status, or null
 * @param outputTaken true if the task has exited and the home has acknowledged all its output
 * @param refusal why the guest never ran, or null
 * @param why the reason for the exit or refusal, or null; older daemons hand over only a text
 * @param leaving why the host is evicting the guest, or null
 * @param arrivedAtMillis when the guest arrived, in epoch milliseconds
 * @param startedAtMillis when the workload started, in epoch milliseconds, or 0
 * @param endedAtMillis when the workload exited, in epoch milliseconds, or 0
 * @param cpuMillis the CPU time used on this host
 * @param rssBytes the resident memory
 * @param progress the progress that the program reports, or null
 * @param savedAtMillis when the workload started or was last asked to checkpoint, in boot-time
 *     milliseconds
 * @param cutOff true if the lease expired while this daemon was running normally
 * @param frozen the initiator of a pending or completed freeze, or null
 * @param devices the assigned device IDs by resource; older daemons omit this
 * @param wroteAtMillis when the task last produced output here, in epoch milliseconds, or 0
 * @param checkpointFailure the last checkpoint failure, or null
 * @param forced true if the task was started regardless of free slots
 * @param cpuUsage the recent use of the CPU, which the next daemon measures again
 * @param lastSignal the request ID of the last signal that the workload has received, or null
 * @param restoreFailure why a migration's target could not restore the task, or null
 * @param writeRate the measurement for a task that migrates directly, or null
 * @param skipped how many earlier attempts never started
 */
@RecordBuilder
@RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
public record Guest(
    ProcessId id,
    int incarnation,
    JobSpec spec,
    Phase phase,
    boolean bodyThere,
    Lease lease,
    Image startImage,
    boolean imageReady,
    String entry,
    int lastMove,
    Move move,
    Image image,
    OutputEnds ends,
    Exit exit,
    boolean outputTaken,
    RefusalCode refusal,
    @JsonProperty("reason") @JsonAlias("why") Reason why,
    @JsonProperty("leaving_reason") @JsonAlias("leaving") Reason leaving,
    long arrivedAtMillis,
    long startedAtMillis,
    long endedAtMillis,
    long cpuMillis,
    long rssBytes,
    String progress,
    long savedAtMillis,
    boolean cutOff,
    FrozenBy frozen,
    Map<String, List<String>> devices,
    long wroteAtMillis,
    Report.CheckpointFailure checkpointFailure,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean forced,
    @JsonIgnore CpuUsage cpuUsage,
    @JsonInclude(JsonInclude.Include.NON_NULL) String lastSignal,
    @JsonInclude(JsonInclude.Include.NON_NULL) String restoreFailure,
    @JsonIgnore WriteRate writeRate,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) int skipped) {
  /** Supplies defaults for absent values. */
  public Guest {
    devices = devices == null ? Map.of() : devices;
    cpuUsage = cpuUsage == null ? CpuUsage.NONE : cpuUsage;
  }

  static GuestBuilder arriving(ProcessId id, int incarnation, long epochMillis) {
    return GuestBuilder.builder()
        .id(id)
        .incarnation(incarnation)
        .arrivedAtMillis(epochMillis)
        .phase(Phase.PREPARING)
        .lease(Lease.NONE)
        .ends(OutputEnds.NONE);
  }

  GuestBuilder toBuilder() {
    return GuestBuilder.builder(this);
  }

  /**
   * Returns the guest's latest image on this host, either a checkpoint or the start image, or null.
   */
  Image lastImage() {
    Image last = image != null || !imageReady ? image : startImage;
    return Image.isPartial(last) ? null : last;
  }

  /** Returns the latest image taken here if the task could resume from it, or null. */
  Image checkpoint() {
    return Image.isPartial(image) ? null : image;
  }

  /** True if the attempt has left, but its stopped processes may still be needed for an image. */
  boolean isCompletingImage() {
    return phase == Phase.LEFT && bodyThere && Image.isPartial(image);
  }

  /**
   * Estimates a live command's size. Its RSS is too low just after a restore from a periodic
   * checkpoint.
   */
  public long estimatedBytes() {
    Image last = lastImage();
    return Math.max(rssBytes, last == null ? 0 : last.blob().bytes());
  }

  /** True during a direct migration. */
  public boolean copiesMemory() {
    return move != null && move.copy() != null;
  }

  /** True if the keeper has suspended the workload because its lease has expired. */
  public boolean isSuspendedForHome(long bootMillis) {
    return bodyThere
        && !phase.isTerminal()
        && spec.survivesLeaseExpiry()
        && !lease.isValidAt(bootMillis);
  }

  /**
   * True if the guest pauses only to store a checkpoint on its home. One that must leave this host
   * can also resume from an image that stays here.
   */
  @JsonIgnore
  public boolean isPausingForHome() {
    // A task that does not survive its lease also pauses just before the expiry.
    boolean isRequested = frozen == null ? spec.survivesLeaseExpiry() : frozen == FrozenBy.HAND;
    return move == null && leaving == null && isRequested;
  }

  /** True if a user has cancelled the task here, without its home. */
  @JsonIgnore
  public boolean isCancelledOnHost() {
    return Reason.causeOf(leaving) == Cause.CANCELLED_ON_HOST
        || Reason.causeOf(why) == Cause.CANCELLED_ON_HOST;
  }

  /** True for a slot of {@code mosrun --spread}. */
  boolean isSlot() {
    return spec != null && spec.options().isSpread();
  }

  /** The lifecycle phase of a guest on its host. {@code GuestLifeCycle} lists the transitions. */
  public enum Phase {
    /**
     * Prefetched while the host was full. Uses no capacity, and returns to the home unless it
     * starts soon.
     */
    QUEUED,
    /**
     * Handed to a lane, where it may be waiting, running or finished; see {@code Batches}. Uses no
     * capacity.
     */
    BATCHED,
    /** Waiting for a lease, its image, or the exit of an older attempt's workload. */
    PREPARING,
    /** The workload has been asked to start. */
    STARTING,
    /** The workload is running. */
    RUNNING,
    /** Still running while a migration target is asked to reserve capacity. */
    OFFERING,
    /** The workload has been asked to pause for a migration, freeze or checkpoint. */
    PAUSING,
    /** Paused and checkpointed while the migration target fetches and restores the image. */
    PACKED,
    /**
     * Paused until the home commits or aborts the migration; see {@link Guest#isRequestingCommit}.
     */
    ASKING,
    /** Paused because the lease is about to expire. */
    PARKED,
    /** Suspended in place because it cannot be checkpointed. Keeps its slot and memory. */
    FROZEN,
    /** The workload has been asked to terminate. */
    STOPPING,
    /** The workload has exited, and its output is still being sent to the home. */
    DRAINING,
    /** Finished, and retained until the home has recorded the exit. */
    ENDED,
    /**
     * The attempt stopped without finishing the task. It is reported as running until its workload
     * has been killed, and its image is retained until the home drops it.
     */
    LEFT,
    /** The attempt was rejected and never ran. */
    REFUSED;

    /** True if the attempt will not run on this host again. */
    public boolean isTerminal() {
      return this == ENDED || this == LEFT || this == REFUSED;
    }

    /** True if the workload has yet to be started. */
    boolean awaitsStart() {
      return this == QUEUED || this == PREPARING;
    }

    /** True if the workload is paused or pausing, and another attempt may continue from there. */
    boolean mayLeave() {
      return this == PAUSING || this == PACKED || this == ASKING || this == PARKED;
    }

    /** True if a guest in this phase occupies a slot and resources. */
    public boolean usesCapacity() {
      return !isTerminal() && this != DRAINING && this != QUEUED && this != BATCHED;
    }
  }

  /**
   * True if reports ask the home to commit the guest's migration. A workload that will restart on
   * the target must exit first, because it holds locks, ports and files even while paused.
   */
  boolean isRequestingCommit() {
    return phase == Phase.ASKING && !(bodyThere && image == null);
  }

  /**
   * An outgoing migration in progress.
   *
   * @param number the task's migration number
   * @param node the target node
   * @param target the target's session, or null until it has replied
   * @param reason the reason code used in the move ledger
   * @param gainSeconds the predicted time saved
   * @param until when the migration is aborted unless its commit has been requested, in boot-time
   *     milliseconds
   * @param pausedAtMillis when the workload paused, in epoch milliseconds, or 0. It is moved back
   *     by the pauses for pre-copy checkpoints, so that the downtime includes them
   * @param pausedMillis the sum of the pauses until the commit was requested. Before that, only
   *     those for pre-copy checkpoints, or null
   * @param copy the progress of a direct migration, or null for one through a stored image
   * @param needsImage true if a checkpoint was requested during the pause of a direct migration
   */
  @RecordBuilder
  @RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
  public record Move(
      int number,
      NodeName node,
      HostId target,
      String reason,
      double gainSeconds,
      long until,
      long pausedAtMillis,
      Long pausedMillis,
      @JsonInclude(JsonInclude.Include.NON_NULL) MemoryCopy copy,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean needsImage) {
    Move withImageNeeded() {
      return GuestMoveBuilder.builder(this).needsImage(true).build();
    }

    Move withCopy(MemoryCopy progress, long deadlineMillis) {
      return GuestMoveBuilder.builder(this).copy(progress).until(deadlineMillis).build();
    }

    Move withTarget(HostId host, long deadlineMillis) {
      return GuestMoveBuilder.builder(this).target(host).until(deadlineMillis).build();
    }

    Move withPauseTime(long epochMillis, long deadlineMillis) {
      return GuestMoveBuilder.builder(this)
          .pausedAtMillis(epochMillis)
          .until(deadlineMillis)
          .build();
    }

    long earlierPauseMillis() {
      return pausedMillis == null ? 0 : pausedMillis;
    }

    Move withEarlierPause(long millis) {
      return GuestMoveBuilder.builder(this).pausedMillis(earlierPauseMillis() + millis).build();
    }

    Move withCommitRequest(long epochMillis, long deadlineMillis) {
      return GuestMoveBuilder.builder(this)
          .pausedMillis(Math.max(0, epochMillis - pausedAtMillis))
          .until(deadlineMillis)
          .build();
    }
  }
}
