package dev.mosey.node.host;

import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;

/** What a {@link Workload} tells the actor that drives it. */
sealed interface WorkloadEvent {
  /** It runs. */
  record Started() implements WorkloadEvent {}

  /** It was not started and will not be. */
  record Refused(RefusalCode code, String why) implements WorkloadEvent {
    /** A command, as its keeper says it. */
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

    /** The system's own words do not say what is missing. */
    static Refused of(RefusalCode code, StartFailure refusal) {
      String what =
          code == RefusalCode.NO_DIRECTORY ? "cannot enter the job's working directory: " : "";
      return new Refused(code, what + refusal.text());
    }
  }

  /** It has written to stream 1 (standard output) or 2 (standard error). */
  record Output(int stream, byte[] bytes) implements WorkloadEvent {}

  /** What it says of itself. */
  record Progress(String line) implements WorkloadEvent {}

  /** What it uses now. */
  record Usage(long cpuMillis, long rssBytes, int processes) implements WorkloadEvent {}

  /** It takes more than it may, and is to be ended for that. */
  record Exceeds(Reason why) implements WorkloadEvent {}

  /**
   * Stands still at a safe point and is packed; {@link Paused} or {@link NotPaused} follows. Told
   * only where that takes a while.
   *
   * @param request which wish this answers
   * @param packed its state, which can be read here and is not durable yet
   */
  record Packing(int request, Packed packed) implements WorkloadEvent {}

  /**
   * Stands still at a safe point.
   *
   * @param request which wish this answers
   * @param packed its state, or null when it would begin again elsewhere
   * @param stoodMillis for so long it has stood still already
   */
  record Paused(int request, Packed packed, long stoodMillis) implements WorkloadEvent {
    /** It has just come to stand still. */
    Paused(int request, Packed packed) {
      this(request, packed, 0);
    }
  }

  /** Runs on, or will: the pause was refused. */
  record NotPaused(int request, String why) implements WorkloadEvent {}

  /** A checkpoint that it had committed while running could not be stored. */
  record CheckpointFailed(String why) implements WorkloadEvent {}

  /** Took a checkpoint and runs on. */
  record Checkpointed(Packed packed) implements WorkloadEvent {}

  /**
   * It has ended; all its output has been told.
   *
   * @param exit how
   * @param cpuMillis processor time in all
   * @param itself whether it is certain that no wish of its host had a part in it
   * @param files what it leaves behind for its home, or null
   */
  record Ended(Exit exit, long cpuMillis, boolean itself, Packed files) implements WorkloadEvent {
    private static final int SIGTERM = 15;

    /** It leaves no files behind. */
    Ended(Exit exit, long cpuMillis, boolean itself) {
      this(exit, cpuMillis, itself, null);
    }

    /** How its keeper has it. */
    static Exit exit(WorkloadExit told) {
      Integer left = told.endedWithIt() == 0 ? null : Integer.valueOf(told.endedWithIt());
      return told.signalled()
          ? new Exit(null, told.value(), null, left)
          : new Exit(told.value(), null, null, left);
    }

    /** Who has a status of its own was not killed; so only SIGTERM can have had a part in it. */
    static boolean byItself(WorkloadExit told) {
      return !told.signalled() && !told.hasHeard(SIGTERM);
    }
  }

  /**
   * It was ended by no doing of its own or its user's, nor for its lease: the keeper is gone.
   * Nothing of it runs any more.
   */
  record Lost(Reason why, long cpuMillis) implements WorkloadEvent {

    static Lost of(String error, long cpuMillis) {
      return new Lost(InterruptionReasons.processLost(error), cpuMillis);
    }

    /**
     * Ended by its keeper when its lease was over: that is no end of its own, also where a renewal
     * came in the same moment.
     */
    static Lost leaseLapsed(long cpuMillis) {
      return new Lost(InterruptionReasons.LEASE_NOT_RENEWED, cpuMillis);
    }
  }

  /**
   * A packed state, durable in this node's blobs.
   *
   * @param blob the image
   * @param format of the image
   * @param stdout how much this body had written by then since it was made, in bytes; -1 = all that
   *     has been told
   * @param stderr the same for standard error
   */
  record Packed(Blob blob, String format, long stdout, long stderr) {}
}
