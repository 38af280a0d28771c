package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import java.util.List;

/**
 * A host's full list of the tasks that it holds for one home, sent every second and immediately
 * after a change. Unless the report is partial, an unlisted task does not exist in this host
 * session. The home replies with {@link Orders}. Both messages are level-triggered, so the next
 * exchange makes up for a lost one.
 *
 * @param host the host and its current session
 * @param seq increases with every report from this session to this home; orders refer to it to fix
 *     the start of their leases
 * @param books the newest job records of this home from which the host has accepted orders, or null
 * @param guests all of this home's tasks on the host
 * @param partial true if tasks were omitted, for lack of space or because this version does not
 *     know their state. An unlisted task may then still exist, even in a newer session
 * @param continues the oldest session whose tasks may have survived into this one through daemon
 *     handovers; 0 if none
 * @param machine distinguishes the machines that have used this host name, because one cannot
 *     report on another's tasks. Null from older versions, which means the same machine as before
 * @param restartMillis if positive, the daemon is about to be replaced, which may take this long.
 *     Its tasks stay on the host meanwhile
 */
public record Report(
    HostId host,
    long seq,
    BooksId books,
    List<Guest> guests,
    boolean partial,
    long continues,
    String machine,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) long restartMillis)
    implements WireMessage {
  /**
   * Copies the list. Drops guests whose state this version does not know, and then marks the report
   * as partial.
   */
  public Report {
    List<Guest> knownGuests =
        guests.stream().filter(guest -> guest != null && guest.state() != null).toList();
    partial = partial || knownGuests.size() < guests.size();
    guests = knownGuests;
  }

  /** Creates a complete report from a session that inherited no tasks. */
  public Report(HostId host, long seq, BooksId books, List<Guest> guests) {
    this(host, seq, books, guests, /* partial= */ false, 0);
  }

  /** Creates a report without a machine id. */
  public Report(
      HostId host, long seq, BooksId books, List<Guest> guests, boolean partial, long continues) {
    this(host, seq, books, guests, partial, continues, /* machine= */ null);
  }

  /** Creates a report that announces no restart. */
  public Report(
      HostId host,
      long seq,
      BooksId books,
      List<Guest> guests,
      boolean partial,
      long continues,
      String machine) {
    this(host, seq, books, guests, partial, continues, machine, /* restartMillis= */ 0);
  }

  /** Returns a copy with these guests. */
  public Report with(List<Guest> newGuests) {
    return new Report(host, seq, books, newGuests, partial, continues, machine, restartMillis);
  }

  /** Returns a copy with this machine id. */
  public Report from(String machineId) {
    return new Report(host, seq, books, guests, partial, continues, machineId, restartMillis);
  }

  /**
   * One attempt of a task, as its host sees it.
   *
   * @param id the task
   * @param incarnation the attempt number
   * @param state the attempt's state on the host
   * @param cpuMillis the attempt's CPU time so far
   * @param rssBytes the current resident memory; after the exit, the peak of its largest process,
   *     if significant
   * @param progress the workload's progress line of at most 200 characters, or null
   * @param wroteAtMillis the time of its last output on this host, in epoch milliseconds on the
   *     host's clock; 0 if none
   * @param checkpointFailure the attempt's last failed checkpoint, or null
   * @param shortLease the ID of the {@link ShortLease} that the keeper enforces, or 0
   * @param gpus the indices of the assigned GPUs, separated by commas, or null
   * @param lastSignal the request ID of the last signal that this attempt has received, or an empty
   *     string. Null from older versions, which do not acknowledge signals
   * @param restoreFailure why the target of this attempt's last migration could not restore it, or
   *     null
   * @param copy the progress of a direct migration, or null
   */
  public record Guest(
      ProcessId id,
      int incarnation,
      GuestState state,
      long cpuMillis,
      long rssBytes,
      String progress,
      long wroteAtMillis,
      @JsonInclude(JsonInclude.Include.NON_NULL) CheckpointFailure checkpointFailure,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) long shortLease,
      @JsonInclude(JsonInclude.Include.NON_NULL) String gpus,
      @JsonInclude(JsonInclude.Include.NON_NULL) String lastSignal,
      @JsonInclude(JsonInclude.Include.NON_NULL) String restoreFailure,
      @JsonInclude(JsonInclude.Include.NON_NULL) MemoryCopy copy) {
    /** Creates a guest whose memory is not being copied. */
    public Guest(
        ProcessId id,
        int incarnation,
        GuestState state,
        long cpuMillis,
        long rssBytes,
        String progress,
        long wroteAtMillis,
        CheckpointFailure checkpointFailure,
        long shortLease,
        String gpus,
        String lastSignal,
        String restoreFailure) {
      this(
          id,
          incarnation,
          state,
          cpuMillis,
          rssBytes,
          progress,
          wroteAtMillis,
          checkpointFailure,
          shortLease,
          gpus,
          lastSignal,
          restoreFailure,
          /* copy= */ null);
    }

    /** Creates a guest whose host does not acknowledge signals. */
    public Guest(
        ProcessId id,
        int incarnation,
        GuestState state,
        long cpuMillis,
        long rssBytes,
        String progress,
        long wroteAtMillis,
        CheckpointFailure checkpointFailure,
        long shortLease,
        String gpus) {
      this(
          id,
          incarnation,
          state,
          cpuMillis,
          rssBytes,
          progress,
          wroteAtMillis,
          checkpointFailure,
          shortLease,
          gpus,
          /* lastSignal= */ null,
          /* restoreFailure= */ null);
    }

    /** Creates a guest with its job's full lease. */
    public Guest(
        ProcessId id,
        int incarnation,
        GuestState state,
        long cpuMillis,
        long rssBytes,
        String progress,
        long wroteAtMillis,
        CheckpointFailure checkpointFailure) {
      this(
          id,
          incarnation,
          state,
          cpuMillis,
          rssBytes,
          progress,
          wroteAtMillis,
          checkpointFailure,
          /* shortLease= */ 0,
          /* gpus= */ null);
    }

    /** Creates a guest without failed checkpoints. */
    public Guest(
        ProcessId id,
        int incarnation,
        GuestState state,
        long cpuMillis,
        long rssBytes,
        String progress,
        long wroteAtMillis) {
      this(
          id,
          incarnation,
          state,
          cpuMillis,
          rssBytes,
          progress,
          wroteAtMillis,
          /* checkpointFailure= */ null);
    }

    /** Returns a copy in another state. */
    public Guest in(GuestState newState) {
      return new Guest(
          id,
          incarnation,
          newState,
          cpuMillis,
          rssBytes,
          progress,
          wroteAtMillis,
          checkpointFailure,
          shortLease,
          gpus,
          lastSignal,
          restoreFailure,
          copy);
    }

    /** Creates a guest that has written no output. */
    public Guest(
        ProcessId id,
        int incarnation,
        GuestState state,
        long cpuMillis,
        long rssBytes,
        String progress) {
      this(id, incarnation, state, cpuMillis, rssBytes, progress, 0);
    }

    /** Creates a guest without usage measurements. */
    public static Guest of(ProcessId id, int incarnation, GuestState state) {
      return new Guest(id, incarnation, state, 0, 0, /* progress= */ null);
    }
  }

  /**
   * A checkpoint that could not be taken, whether periodic or for a migration or freeze.
   *
   * @param count how many checkpoints of the attempt have failed, including this one
   * @param atMillis epoch milliseconds on the host's clock
   * @param why the reason, in one line
   */
  public record CheckpointFailure(int count, long atMillis, String why) {}

  /** The state of an attempt on its host. */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "s")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = GuestState.Preparing.class, name = "preparing"),
    @JsonSubTypes.Type(value = GuestState.Running.class, name = "running"),
    @JsonSubTypes.Type(value = GuestState.AsksToMove.class, name = "asks-to-move"),
    @JsonSubTypes.Type(value = GuestState.Left.class, name = "left"),
    @JsonSubTypes.Type(value = GuestState.Refused.class, name = "refused"),
    @JsonSubTypes.Type(value = GuestState.Ended.class, name = "ended")
  })
  public sealed interface GuestState {
    /** The attempt was accepted, but is still waiting for a lease, an image or a slot. */
    record Preparing() implements GuestState {}

    /**
     * The workload is running, about to run, or paused by the host.
     *
     * @param startedAtMillis the start time, in epoch milliseconds on the host's clock
     * @param checkpoint the attempt's newest checkpoint, which the home may not have yet, or null
     * @param frozen true if the workload is suspended in place, either because a freeze could not
     *     checkpoint it or for the host's owner
     * @param by {@code OWNER} if it resumes automatically when the owner no longer needs the
     *     machine; otherwise null
     */
    record Running(long startedAtMillis, Image checkpoint, boolean frozen, FrozenBy by)
        implements GuestState {
      /** Creates the state of a task that is not suspended for the host's owner. */
      public Running(long startedAtMillis, Image checkpoint, boolean frozen) {
        this(startedAtMillis, checkpoint, frozen, /* by= */ null);
      }

      /** Creates the state of a task that is not frozen. */
      public Running(long startedAtMillis, Image checkpoint) {
        this(startedAtMillis, checkpoint, /* frozen= */ false);
      }
    }

    /**
     * The host asks the home to commit a migration. The workload is paused at a safe point, or
     * terminated if it will restart on the target. The host does nothing with it until the home
     * commits or aborts.
     *
     * @param move the migration number, which increases with every attempted migration of this task
     *     across all hosts
     * @param target the host that holds the verified image
     * @param image the checkpoint, or null if the task restarts
     * @param ends the output offsets at the safe point
     * @param reason the reason code for the move ledger, such as {@code balance}, {@code hand} or
     *     {@code drain}
     * @param predictedGainSeconds the time that the balancer expects to save; 0 for a manual
     *     migration
     * @param pausedAtMillis the time of the safe point, in epoch milliseconds
     * @param pausedMillis how long the task had been paused when the host requested the commit;
     *     null from older versions. Unlike {@code pausedAtMillis}, it is unaffected by clock skew
     */
    record AsksToMove(
        int move,
        HostId target,
        Image image,
        OutputEnds ends,
        String reason,
        double predictedGainSeconds,
        long pausedAtMillis,
        @JsonInclude(JsonInclude.Include.NON_NULL) Long pausedMillis)
        implements GuestState {
      /** Creates the request of an older version. */
      public AsksToMove(
          int move,
          HostId target,
          Image image,
          OutputEnds ends,
          String reason,
          double predictedGainSeconds,
          long pausedAtMillis) {
        this(
            move,
            target,
            image,
            ends,
            reason,
            predictedGainSeconds,
            pausedAtMillis,
            /* pausedMillis= */ null);
      }
    }

    /**
     * The workload is gone and this attempt will never run here again, for example after a
     * migration, an expired lease or a refused first start. The host keeps the attempt's data until
     * the home orders a drop.
     *
     * @param image the last checkpoint taken on this host, or null
     * @param ends the offsets up to which the host has delivered output
     * @param why a one-line reason
     * @param cutOff true if the lease expired while the host was running normally, so that a
     *     partition is to blame rather than a task
     * @param frozen the initiator of the freeze, or null if the task left for another reason
     * @param cause the code for {@code why}
     */
    record Left(
        Image image, OutputEnds ends, String why, boolean cutOff, FrozenBy frozen, Cause cause)
        implements GuestState {

      /** Derives the cause from the text if an older host sent no code. */
      public Left {
        cause = Cause.resolve(cause, why);
      }

      /** Creates the state as an older host reports it, without a code. */
      public Left(Image image, OutputEnds ends, String why, boolean cutOff, FrozenBy frozen) {
        this(image, ends, why, cutOff, frozen, /* cause= */ null);
      }

      /** Returns the cause and its text, or null if the host gave no reason. */
      public Reason reason() {
        return Reason.of(cause, why);
      }

      /** Creates the state of a task that was not frozen. */
      public Left(Image image, OutputEnds ends, String why, boolean cutOff) {
        this(image, ends, why, cutOff, /* frozen= */ null);
      }

      /** Creates the state of a task that was neither frozen nor cut off from its home. */
      public Left(Image image, OutputEnds ends, String why) {
        this(image, ends, why, /* cutOff= */ false);
      }
    }

    /**
     * The attempt never started on this host and never will.
     *
     * @param code the reason, for scheduling decisions
     * @param why the reason, as a sentence for users
     */
    record Refused(RefusalCode code, String why) implements GuestState {}

    /**
     * The workload exited, or was killed by a signal or a limit, and the home has acknowledged all
     * its output.
     *
     * @param exit how it exited
     * @param ends the final output offsets
     * @param startedAtMillis the start time, in epoch milliseconds
     * @param endedAtMillis the exit time, in epoch milliseconds
     * @param files the archive of result files for the home to fetch, or null
     */
    record Ended(Exit exit, OutputEnds ends, long startedAtMillis, long endedAtMillis, Image files)
        implements GuestState {
      /** Creates the state of a task without result files. */
      public Ended(Exit exit, OutputEnds ends, long startedAtMillis, long endedAtMillis) {
        this(exit, ends, startedAtMillis, endedAtMillis, /* files= */ null);
      }
    }
  }

  /** The reason why a host refuses to start an attempt. */
  public enum RefusalCode {
    /** The host has no free slot or memory. The task can run elsewhere or later. */
    FULL,
    /** The host is blocked, draining or shutting down. */
    BLOCKED,
    /** The working directory does not exist on the host. */
    NO_DIRECTORY,
    /** The command does not exist on the host. */
    NO_COMMAND,
    /** The command exists but is not executable. */
    NOT_EXECUTABLE,
    /** An image or blob could not be fetched or failed its checksum. */
    NO_IMAGE,
    /**
     * The order was addressed to another session, or came from job records that the host does not
     * accept.
     */
    STALE,
    /** The attempt was stopped before it started. */
    STOPPED,
    /** The host cannot run this kind of workload. */
    NOT_ABLE,
    /** The host lacks the disk space for an image or blob, which may itself be intact. */
    NO_SPACE,
    /** The user is unknown or not allowed on the host. This applies to all of that user's jobs. */
    NO_USER,
    /** The host has the image, but could not restore it. Another host may succeed. */
    RESTORE_FAILED,
    /** The task has changed a file since the image was taken, so no host can restore it. */
    IMAGE_STALE,
    /** A code that this version does not know: treated as {@link #BLOCKED}. */
    @JsonEnumDefaultValue
    UNKNOWN
  }

  /**
   * The end offsets of an attempt's output streams, counted from the task's first start.
   *
   * @param stdout the length of stdout in bytes
   * @param stderr the length of stderr in bytes
   */
  public record OutputEnds(long stdout, long stderr) {
    /** The offsets before any output. */
    public static final OutputEnds NONE = new OutputEnds(0, 0);
  }
}
