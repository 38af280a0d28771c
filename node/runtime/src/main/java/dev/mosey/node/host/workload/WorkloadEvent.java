package dev.mosey.node.host.workload;

import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;

/** An event that a {@link Workload} reports to the actor that drives it. */
public sealed interface WorkloadEvent {
  /** The program is running. */
  record Started() implements WorkloadEvent {}

  /** The program is restored and stopped, ahead of the commit of its migration. */
  record Staged() implements WorkloadEvent {}

  /** An event of a direct migration, which only the host acts on. */
  record Memory(HostInput.MemoryEvent event) implements WorkloadEvent {}

  /** The keeper has applied every deadline that was set before the request with this ID. */
  record LeaseConfirmed(long shortLeaseId) implements WorkloadEvent {}

  /** The program could not be started. */
  record Refused(RefusalCode code, String reason) implements WorkloadEvent {
    /** Converts the keeper's start failure of a command. */
    public static Refused of(StartFailure failure) {
      RefusalCode code =
          switch (failure.reason()) {
            case FULL, NO_PROCESS, LEASE -> RefusalCode.FULL;
            case DIRECTORY -> RefusalCode.NO_DIRECTORY;
            case INPUT -> RefusalCode.NO_IMAGE;
            case LIMIT, USER -> RefusalCode.NOT_ABLE;
            case NOT_FOUND -> RefusalCode.NO_COMMAND;
            case NOT_EXECUTABLE -> RefusalCode.NOT_EXECUTABLE;
          };
      return of(code, failure);
    }

    /**
     * Adds context to a directory error, because the system's error text does not name the
     * directory.
     */
    public static Refused of(RefusalCode code, StartFailure failure) {
      if (failure.isAccountRejected()) {
        // With this code, homes of every version fail the job once all hosts have refused it.
        return new Refused(RefusalCode.NOT_EXECUTABLE, failure.text());
      }
      String prefix =
          code == RefusalCode.NO_DIRECTORY ? "cannot enter the job's working directory: " : "";
      return new Refused(code, prefix + failure.text());
    }

    /**
     * Converts a preparation failure. A full disk has its own code, so that the image is not
     * blamed.
     */
    public static Refused ofPreparation(Throwable failure) {
      Throwable cause = ErrorMessages.unwrap(failure);
      RefusalCode code =
          StoreException.isDiskFull(cause) ? RefusalCode.NO_SPACE : RefusalCode.NO_IMAGE;
      return new Refused(code, ErrorMessages.of(cause));
    }
  }

  /** The program has written to stream 1 (stdout) or 2 (stderr). */
  record Output(int stream, byte[] bytes) implements WorkloadEvent {}

  /** The program has reported its progress. */
  record Progress(String line) implements WorkloadEvent {}

  /** The current resource usage. */
  record Usage(long cpuMillis, long rssBytes, int processes, int runnable)
      implements WorkloadEvent {
    /** Creates a sample without a count of runnable threads. */
    public Usage(long cpuMillis, long rssBytes, int processes) {
      this(cpuMillis, rssBytes, processes, 0);
    }
  }

  /** The workload has exceeded a resource limit and must be killed. */
  record LimitExceeded(Reason reason) implements WorkloadEvent {}

  /**
   * The image of a paused workload can be read; {@link Paused} or {@link PauseFailed} follows. Sent
   * only if storing the image is slow.
   *
   * @param pauseId the ID of the pause request
   * @param image the image, which is not durable yet
   */
  record ImageReadable(int pauseId, StoredImage image) implements WorkloadEvent {}

  /**
   * The workload has paused at a safe point.
   *
   * @param pauseId the ID of the pause request
   * @param image the image, or null if another node would restart the program from the beginning
   * @param pausedMillis how long the workload has already been paused
   */
  record Paused(int pauseId, StoredImage image, long pausedMillis) implements WorkloadEvent {
    /** Creates the event for a workload that has just paused. */
    public Paused(int pauseId, StoredImage image) {
      this(pauseId, image, 0);
    }
  }

  /** The pause failed, and the program keeps running or is about to resume. */
  record PauseFailed(int pauseId, String reason) implements WorkloadEvent {}

  /** A checkpoint could not be taken or stored, and the program keeps running. */
  record CheckpointFailed(String reason) implements WorkloadEvent {}

  /**
   * A checkpoint was stored, and the program keeps running.
   *
   * @param pausedMillis how long the checkpoint has paused the program; 0 if unknown
   */
  record Checkpointed(StoredImage image, long pausedMillis) implements WorkloadEvent {}

  /**
   * The program has exited, and all its output has been reported.
   *
   * @param exit the exit status
   * @param cpuMillis the total CPU time
   * @param unprompted true if the host certainly did not cause the exit
   * @param files the archived result files, or null
   */
  record Exited(Exit exit, long cpuMillis, boolean unprompted, StoredImage files)
      implements WorkloadEvent {
    private static final int SIGTERM = 15;

    /** Creates the event for a task without result files. */
    public Exited(Exit exit, long cpuMillis, boolean unprompted) {
      this(exit, cpuMillis, unprompted, /* files= */ null);
    }

    /** Creates the event for a program that exited by itself. */
    public static Exited byProgram(Exit exit, long cpuMillis) {
      return new Exited(exit, cpuMillis, /* unprompted= */ true);
    }

    /** Creates the event for a program that the host terminated. */
    public static Exited byHost(Exit exit, long cpuMillis) {
      return new Exited(exit, cpuMillis, /* unprompted= */ false);
    }

    /** Converts the keeper's exit status. */
    public static Exit toExit(WorkloadExit status) {
      Integer leftoversKilled =
          status.leftoversKilled() == 0 ? null : Integer.valueOf(status.leftoversKilled());
      return status.signalled()
          ? new Exit(/* code= */ null, status.value(), /* why= */ null, leftoversKilled)
          : new Exit(status.value(), /* signal= */ null, /* why= */ null, leftoversKilled);
    }

    /** A process with an exit code was not killed, so only SIGTERM could have prompted its exit. */
    public static boolean isUnprompted(WorkloadExit status) {
      return !status.signalled() && !status.mayHaveReceived(SIGTERM);
    }
  }

  /**
   * The workload was lost through no fault of its own, for example because the keeper died. None of
   * its processes is still running.
   */
  record Lost(Reason reason, long cpuMillis) implements WorkloadEvent {

    public static Lost of(String error, long cpuMillis) {
      return new Lost(InterruptionReasons.processLost(error), cpuMillis);
    }

    /**
     * The keeper killed the workload when its lease expired. This counts as a loss even if a
     * renewal arrived at the same moment.
     */
    public static Lost leaseExpired(long cpuMillis) {
      return new Lost(InterruptionReasons.LEASE_NOT_RENEWED, cpuMillis);
    }
  }

  /**
   * An image in this node's blob store.
   *
   * @param blob the image's content
   * @param format the image format
   * @param stdout the bytes that this attempt had written to stdout, or -1 for all output reported
   *     so far
   * @param stderr the same for stderr
   */
  record StoredImage(Blob blob, String format, long stdout, long stderr) {}
}
