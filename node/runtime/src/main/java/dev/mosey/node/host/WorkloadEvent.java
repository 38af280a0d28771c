package dev.mosey.node.host;

import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;

/** An event that a {@link Workload} reports to the actor that drives it. */
sealed interface WorkloadEvent {
  /** The program is running. */
  record Started() implements WorkloadEvent {}

  /** The program could not be started. */
  record Refused(RefusalCode code, String why) implements WorkloadEvent {
    /** Converts the keeper's start failure of a command. */
    static Refused of(StartFailure refusal) {
      RefusalCode code =
          switch (refusal.reason()) {
            case FULL, NO_PROCESS, LEASE -> RefusalCode.FULL;
            case DIRECTORY -> RefusalCode.NO_DIRECTORY;
            case INPUT -> RefusalCode.NO_IMAGE;
            case LIMIT, USER -> RefusalCode.NOT_ABLE;
            case NOT_FOUND -> RefusalCode.NO_COMMAND;
            case NOT_EXECUTABLE -> RefusalCode.NOT_EXECUTABLE;
          };
      return of(code, refusal);
    }

    /**
     * Adds context to a directory error, because the system's error text does not name the
     * directory.
     */
    static Refused of(RefusalCode code, StartFailure refusal) {
      String what =
          code == RefusalCode.NO_DIRECTORY ? "cannot enter the job's working directory: " : "";
      return new Refused(code, what + refusal.text());
    }
  }

  /** The program has written to stream 1 (stdout) or 2 (stderr). */
  record Output(int stream, byte[] bytes) implements WorkloadEvent {}

  /** The program has reported its progress. */
  record Progress(String line) implements WorkloadEvent {}

  /** The current resource usage. */
  record Usage(long cpuMillis, long rssBytes, int processes) implements WorkloadEvent {}

  /** The workload has exceeded a resource limit and must be killed. */
  record Exceeds(Reason why) implements WorkloadEvent {}

  /**
   * The image of a paused workload can be read; {@link Paused} or {@link NotPaused} follows. Sent
   * only if storing the image is slow.
   *
   * @param request the ID of the pause request
   * @param packed the image, which is not durable yet
   */
  record Packing(int request, Packed packed) implements WorkloadEvent {}

  /**
   * The workload has paused at a safe point.
   *
   * @param request the ID of the pause request
   * @param packed the image, or null if another node would restart the program from the beginning
   * @param stoodMillis how long the workload has already been paused
   */
  record Paused(int request, Packed packed, long stoodMillis) implements WorkloadEvent {
    /** Creates the event for a workload that has just paused. */
    Paused(int request, Packed packed) {
      this(request, packed, 0);
    }
  }

  /** The pause failed, and the program keeps running or is about to resume. */
  record NotPaused(int request, String why) implements WorkloadEvent {}

  /** A checkpoint committed by the running program could not be stored. */
  record CheckpointFailed(String why) implements WorkloadEvent {}

  /** A checkpoint was stored, and the program keeps running. */
  record Checkpointed(Packed packed) implements WorkloadEvent {}

  /**
   * The program has exited, and all its output has been reported.
   *
   * @param exit the exit status
   * @param cpuMillis the total CPU time
   * @param itself true if the host certainly did not cause the exit
   * @param files the archived result files, or null
   */
  record Ended(Exit exit, long cpuMillis, boolean itself, Packed files) implements WorkloadEvent {
    private static final int SIGTERM = 15;

    /** Creates the event for a task without result files. */
    Ended(Exit exit, long cpuMillis, boolean itself) {
      this(exit, cpuMillis, itself, null);
    }

    /** Converts the keeper's exit status. */
    static Exit exit(WorkloadExit told) {
      Integer left = told.endedWithIt() == 0 ? null : Integer.valueOf(told.endedWithIt());
      return told.signalled()
          ? new Exit(null, told.value(), null, left)
          : new Exit(told.value(), null, null, left);
    }

    /** A process with an exit code was not killed, so only SIGTERM could have prompted its exit. */
    static boolean byItself(WorkloadExit told) {
      return !told.signalled() && !told.hasHeard(SIGTERM);
    }
  }

  /**
   * The workload was lost through no fault of its own, for example because the keeper died. None of
   * its processes is still running.
   */
  record Lost(Reason why, long cpuMillis) implements WorkloadEvent {

    static Lost of(String error, long cpuMillis) {
      return new Lost(InterruptionReasons.processLost(error), cpuMillis);
    }

    /**
     * The keeper killed the workload when its lease expired. This counts as a loss even if a
     * renewal arrived at the same moment.
     */
    static Lost leaseLapsed(long cpuMillis) {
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
  record Packed(Blob blob, String format, long stdout, long stderr) {}
}
