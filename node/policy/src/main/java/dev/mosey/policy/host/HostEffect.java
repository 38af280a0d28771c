package dev.mosey.policy.host;

import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import java.util.Map;

/** An action that a host performs in response to an input. Effects must be executed in order. */
public sealed interface HostEffect {
  /** Sends a message to another node or to the local home. */
  record Send(NodeName to, WireMessage message) implements HostEffect {}

  /**
   * Schedules a {@link HostInput.ReportDue}. Multiple requests are coalesced.
   *
   * @param slackMillis how long the report can wait for more changes without delaying any work
   */
  record ReportSoon(NodeName home, long slackMillis) implements HostEffect {}

  /**
   * Starts the workload under a keeper, which enforces the deadline even if this daemon fails. The
   * keeper suspends a workload whose job {@link JobSpec#survivesLeaseExpiry}, and kills others.
   *
   * @param image the locally stored image to resume from, or null to start from the beginning
   * @param entry the task's line of {@code --each-line}, or null
   * @param deadlineBootMillis the lease expiry on this machine's boot-time clock, or {@link
   *     Long#MAX_VALUE} for none
   * @param devices the assigned device IDs, by resource
   */
  record StartWorkload(
      ProcessId id,
      int incarnation,
      JobSpec spec,
      Image image,
      String entry,
      long deadlineBootMillis,
      Map<String, List<String>> devices,
      int skipped)
      implements HostEffect {
    /** Creates a start whose earlier attempts may all have started. */
    public StartWorkload(
        ProcessId id,
        int incarnation,
        JobSpec spec,
        Image image,
        String entry,
        long deadlineBootMillis,
        Map<String, List<String>> devices) {
      this(id, incarnation, spec, image, entry, deadlineBootMillis, devices, /* skipped= */ 0);
    }

    /** Returns how many earlier attempts may have started. */
    public int earlierRuns() {
      return Math.max(0, incarnation - 1 - skipped);
    }

    /** Returns the start effect for a guest. */
    public static StartWorkload of(Guest guest) {
      return new StartWorkload(
          guest.id(),
          guest.incarnation(),
          guest.spec(),
          guest.startImage(),
          guest.entry(),
          guest.lease().deadlineMillis(),
          guest.devices(),
          guest.skipped());
    }
  }

  /**
   * Restores an incoming task, and keeps it stopped. The result is {@link
   * HostInput.WorkloadStaged}. The {@link StartWorkload} that follows the commit continues these
   * processes; they are killed if the reservation ends without one.
   */
  record StageWorkload(IncomingMigration migration) implements HostEffect {}

  /**
   * Runs short tasks of one array in a lane, in order, and only while all their leases are valid.
   * {@link HostInput.BatchStopped} follows. Until then, an effect for one of the tasks, other than
   * {@link SetLease}, stops the batch, and applies if that task is running.
   */
  record StartBatch(List<StartWorkload> tasks) implements HostEffect {}

  /** Pauses the workload at a safe point. The result is {@link HostInput.WorkloadPaused}. */
  record PauseWorkload(ProcessId id, int incarnation) implements HostEffect {}

  /**
   * Checkpoints the workload and lets it keep running. {@link HostInput.WorkloadCheckpointed} may
   * follow.
   */
  record CheckpointWorkload(ProcessId id, int incarnation) implements HostEffect {}

  /**
   * Suspends the workload in place, or lifts the suspension. A suspended workload can still be
   * paused, checkpointed and stopped, and is suspended again if it is resumed from a pause.
   */
  record SuspendWorkload(ProcessId id, int incarnation, boolean isSuspended)
      implements HostEffect {}

  /** Replaces the workload's time limit; 0 removes it. */
  record SetTimeLimit(ProcessId id, int incarnation, long limitMillis) implements HostEffect {}

  /** Resumes a paused workload. */
  record ResumeWorkload(ProcessId id, int incarnation) implements HostEffect {}

  /**
   * Sends SIGTERM to the workload, and SIGKILL after the grace period. Also works while it is
   * paused.
   */
  record StopWorkload(ProcessId id, int incarnation, long graceMillis, Reason reason)
      implements HostEffect {}

  /** Kills the workload immediately. Its remaining output is not needed. */
  record KillWorkload(ProcessId id, int incarnation, Reason reason) implements HostEffect {}

  /**
   * Sets the lease's boot-time deadline, which resumes a workload that was suspended at the last
   * one.
   */
  record SetLease(ProcessId id, int incarnation, long deadlineBootMillis) implements HostEffect {}

  /**
   * Requests {@link HostInput.LeaseConfirmed} once the keeper has applied every earlier {@link
   * SetLease}. There may be no answer.
   */
  record ConfirmLease(ProcessId id, int incarnation, long shortLeaseId) implements HostEffect {}

  /** Sends a signal to the workload. {@code step} is the only job step to signal, or null. */
  record SignalWorkload(
      ProcessId id, int incarnation, int signal, SignalTarget target, Integer step)
      implements HostEffect {}

  /**
   * Fetches an image into this node's store, then verifies and syncs it. The result is {@code
   * ImageFetched} or {@code ImageFetchFailed} for the same task and attempt.
   *
   * @param from the node that has the image
   * @param inline the image bytes if they came with the request, otherwise null
   */
  record FetchImage(ProcessId id, int incarnation, Image image, NodeName from, byte[] inline)
      implements HostEffect {}

  /**
   * Persists an exit or image that the home has not recorded yet, so that it survives a daemon
   * restart.
   */
  record SpoolPut(Guest guest) implements HostEffect {}

  /**
   * Deletes a spooled guest, with its image and remaining output, after the home has recorded it.
   */
  record SpoolDrop(ProcessId id, int incarnation) implements HostEffect {}

  /**
   * Persists the ID of the job records whose orders this host accepts, before any of their tasks
   * start.
   */
  record RememberBooks(BooksId books) implements HostEffect {}

  /**
   * Reports the outcome of a migration requested by {@code MoveOut}.
   *
   * @param target the target, or null if it never replied
   * @param failure a one-line error, or null if the home committed the migration
   * @param pauseMillis how long the task was paused here until the home's decision
   * @param imageBytes the image size, or 0 if the task restarts on the target
   * @param obstacle set if the task's own state caused the failure, so the target is not at fault
   */
  record MigrationFinished(
      ProcessId id,
      HostId target,
      String failure,
      long pauseMillis,
      long imageBytes,
      StayReason obstacle)
      implements HostEffect {
    static MigrationFinished notStarted(ProcessId id, String obstacle) {
      return new MigrationFinished(
          id,
          /* target= */ null,
          obstacle,
          /* pauseMillis= */ 0,
          /* imageBytes= */ 0,
          /* obstacle= */ null);
    }

    static MigrationFinished checkpointFailed(ProcessId id, HostId target, String failure) {
      return new MigrationFinished(
          id, target, failure, /* pauseMillis= */ 0, /* imageBytes= */ 0, StayReason.CANNOT_MOVE);
    }
  }

  /** Notifies the scheduler and the load monitor that the guests have changed. */
  record GuestsChanged() implements HostEffect {}

  /** A step of a direct migration on its source. */
  sealed interface MemoryEffect extends HostEffect {
    /** Returns the task. */
    ProcessId id();

    /** Returns the attempt number. */
    int incarnation();
  }

  /** Copies a running task's memory to the target. {@link HostInput.MemoryCopied} follows. */
  record CopyMemory(ProcessId id, int incarnation, int move, NodeName target)
      implements MemoryEffect {}

  /** Ends that copy, because the migration is over. */
  record CancelCopy(ProcessId id, int incarnation) implements MemoryEffect {}

  /** Adds a paused task's memory to its partial image. {@link HostInput.ImageCompleted} follows. */
  record CompleteImage(ProcessId id, int incarnation) implements MemoryEffect {}

  /** Prepares to receive a task's memory, which is kept as long as the migration's reservation. */
  record ReceiveMemory(IncomingMigration migration) implements HostEffect {}
}
