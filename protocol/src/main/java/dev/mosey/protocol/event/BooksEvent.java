package dev.mosey.protocol.event;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;

/**
 * An event in a home's journal. Events hold only ids, ranges, offsets and hashes. Fields are only
 * ever added, and names are never reused. Tasks are identified by their zero-based position in the
 * job, in ranges of consecutive positions. Times are epoch milliseconds on the home's clock.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "e")
@JsonSubTypes({
  @JsonSubTypes.Type(value = BooksEvent.Opened.class, name = "opened"),
  @JsonSubTypes.Type(value = BooksEvent.Submitted.class, name = "submitted"),
  @JsonSubTypes.Type(value = BooksEvent.Held.class, name = "held"),
  @JsonSubTypes.Type(value = BooksEvent.Released.class, name = "released"),
  @JsonSubTypes.Type(value = BooksEvent.Ordered.class, name = "ordered"),
  @JsonSubTypes.Type(value = BooksEvent.Placed.class, name = "placed"),
  @JsonSubTypes.Type(value = BooksEvent.Moved.class, name = "moved"),
  @JsonSubTypes.Type(value = BooksEvent.MoveAborted.class, name = "move-aborted"),
  @JsonSubTypes.Type(value = BooksEvent.Requeued.class, name = "requeued"),
  @JsonSubTypes.Type(value = BooksEvent.ShareEnded.class, name = "share-ended"),
  @JsonSubTypes.Type(value = BooksEvent.Cleared.class, name = "cleared"),
  @JsonSubTypes.Type(value = BooksEvent.Checkpointed.class, name = "checkpointed"),
  @JsonSubTypes.Type(value = BooksEvent.ImageLost.class, name = "image-lost"),
  @JsonSubTypes.Type(value = BooksEvent.CancelAsked.class, name = "cancel-asked"),
  @JsonSubTypes.Type(value = BooksEvent.Ended.class, name = "ended"),
  @JsonSubTypes.Type(value = BooksEvent.DependencyMet.class, name = "dependency-met"),
  @JsonSubTypes.Type(value = BooksEvent.Retried.class, name = "retried"),
  @JsonSubTypes.Type(value = BooksEvent.Updated.class, name = "updated"),
  @JsonSubTypes.Type(value = BooksEvent.SingletonChecked.class, name = "singleton-checked")
})
@JsonInclude(JsonInclude.Include.NON_NULL)
public sealed interface BooksEvent {
  /** Returns the number of the affected job, or 0 for an event about the job records as a whole. */
  default long job() {
    return 0;
  }

  /**
   * A range of consecutive task positions in one job.
   *
   * @param from the first position
   * @param to the last position, inclusive
   */
  record Run(int from, int to) {
    /** Rejects a negative or reversed range. */
    public Run {
      if (from < 0 || to < from) {
        throw new IllegalArgumentException("invalid task range: " + from + ".." + to);
      }
    }

    /** Returns the range that contains only this position. */
    public static Run of(int position) {
      return new Run(position, position);
    }

    /** Returns the number of positions. */
    public int size() {
      return to - from + 1;
    }
  }

  /**
   * The job records were opened; always the first event after recovery. The wait for earlier leases
   * to expire starts at {@code at}.
   *
   * @param nextJob after a restore from backup, the lowest number for new jobs; otherwise 0
   * @param leastIncarnation after a restore from backup, the lowest number for new attempts of
   *     restored jobs; otherwise 0
   */
  record Opened(
      long epoch,
      long opening,
      String storeId,
      HostId by,
      long at,
      long nextJob,
      int leastIncarnation)
      implements BooksEvent {
    /** Creates the event for job records that were not restored from a backup. */
    public Opened(long epoch, long opening, String storeId, HostId by, long at) {
      this(epoch, opening, storeId, by, at, 0, 0);
    }
  }

  /**
   * A job was accepted under this number.
   *
   * @param key the submitter's idempotency key, or null
   * @param held true if the job was submitted on hold
   */
  record Submitted(long job, JobSpec spec, String key, boolean held, long at)
      implements BooksEvent {}

  /**
   * Tasks were put on hold and cannot start until released.
   *
   * @param tasks the affected tasks, or null for the whole job
   * @param why a one-line reason, or null if a user requested the hold
   * @param frozen the initiator if running tasks must also be frozen, or null to let them run
   */
  record Held(long job, long at, List<Run> tasks, String why, FrozenBy frozen)
      implements BooksEvent {
    /** Creates a user-requested hold of the whole job. */
    public Held(long job, long at) {
      this(job, at, /* tasks= */ null, /* why= */ null, /* frozen= */ null);
    }

    /** Creates a hold that does not freeze running tasks. */
    public Held(long job, long at, List<Run> tasks, String why) {
      this(job, at, tasks, why, /* frozen= */ null);
    }
  }

  /**
   * A hold was released. This also thaws frozen tasks and clears the incidents counted against the
   * tasks.
   *
   * @param tasks the affected tasks, or null for the whole job
   */
  record Released(long job, long at, List<Run> tasks) implements BooksEvent {
    /** Creates a release of the whole job. */
    public Released(long job, long at) {
      this(job, at, /* tasks= */ null);
    }
  }

  /**
   * A job's queue position changed. Jobs are ordered by priority and then by rank, lowest first.
   * The rank is the job number unless the job was manually reordered.
   */
  record Ordered(long job, int priority, long rank) implements BooksEvent {}

  /**
   * A user changed the job. Placed tasks keep their resources and nodes until they are requeued.
   */
  record Updated(long job, JobSpec spec, long at) implements BooksEvent {}

  /**
   * The other homes were searched for jobs with the user and name of this singleton job.
   *
   * @param blocker the job that must finish first, or null if the singleton job may start
   */
  record SingletonChecked(long job, JobId blocker) implements BooksEvent {}

  /**
   * Tasks were assigned to a host, all with the same attempt number. This is the commit point of a
   * start.
   *
   * @param witnesses the attempts' witnesses, or null if the host may not extend their leases
   * @param shares all nodes of a multi-node task, starting with the host; otherwise null
   */
  record Placed(
      long job,
      List<Run> tasks,
      HostId host,
      int incarnation,
      long at,
      Witnesses witnesses,
      List<NodeShare> shares)
      implements BooksEvent {
    /** Creates a placement on a single node. */
    public Placed(
        long job, List<Run> tasks, HostId host, int incarnation, long at, Witnesses witnesses) {
      this(job, tasks, host, incarnation, at, witnesses, /* shares= */ null);
    }

    /** Creates a placement whose leases the host may not extend. */
    public Placed(long job, List<Run> tasks, HostId host, int incarnation, long at) {
      this(job, tasks, host, incarnation, at, /* witnesses= */ null);
    }
  }

  /**
   * A task was reassigned from its host to a target. This is the commit point of a migration.
   *
   * @param incarnation the new attempt number
   * @param image the image to resume from, or null if the task restarts
   * @param witnesses the new attempt's witnesses, or null if the target may not extend its lease
   */
  record Moved(
      long job,
      int task,
      HostId from,
      HostId to,
      int incarnation,
      int move,
      Image image,
      String reason,
      double predictedGainSeconds,
      long pausedAt,
      long at,
      Witnesses witnesses)
      implements BooksEvent {
    /** Creates a migration whose lease the target may not extend. */
    public Moved(
        long job,
        int task,
        HostId from,
        HostId to,
        int incarnation,
        int move,
        Image image,
        String reason,
        double predictedGainSeconds,
        long pausedAt,
        long at) {
      this(
          job,
          task,
          from,
          to,
          incarnation,
          move,
          image,
          reason,
          predictedGainSeconds,
          pausedAt,
          at,
          /* witnesses= */ null);
    }
  }

  /**
   * The task's migrations with numbers up to and including {@code move} will never be committed.
   */
  record MoveAborted(long job, int task, int move, String why, long at) implements BooksEvent {}

  /**
   * An attempt is known to have stopped, and its task is pending again.
   *
   * @param proof how the home knows that the attempt has stopped
   * @param image the image to resume from, or null to restart
   * @param hostLostAt when the host was lost while running the task, or 0 if it was not lost
   * @param notBefore the earliest time of the next start, or 0 for no delay
   * @param frozen the initiator of the freeze, or null if the task was not frozen
   * @param cause the code for {@code why}
   * @param unsaved true if the host could not save the task, so that the image is an older one
   */
  record Requeued(
      long job,
      int task,
      int incarnation,
      Proof proof,
      Image image,
      String why,
      boolean countsAsFailure,
      long at,
      long hostLostAt,
      long notBefore,
      FrozenBy frozen,
      Cause cause,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean unsaved)
      implements BooksEvent {
    /** Derives the cause from the text if an older version wrote no code. */
    public Requeued {
      cause = Cause.resolve(cause, why);
    }

    /** Creates the event for a task whose host has reported no failure to save it. */
    public Requeued(
        long job,
        int task,
        int incarnation,
        Proof proof,
        Image image,
        String why,
        boolean countsAsFailure,
        long at,
        long hostLostAt,
        long notBefore,
        FrozenBy frozen,
        Cause cause) {
      this(
          job,
          task,
          incarnation,
          proof,
          image,
          why,
          countsAsFailure,
          at,
          hostLostAt,
          notBefore,
          frozen,
          cause,
          /* unsaved= */ false);
    }

    /** Creates the event as an older version wrote it, without a code. */
    public Requeued(
        long job,
        int task,
        int incarnation,
        Proof proof,
        Image image,
        String why,
        boolean countsAsFailure,
        long at,
        long hostLostAt,
        long notBefore,
        FrozenBy frozen) {
      this(
          job,
          task,
          incarnation,
          proof,
          image,
          why,
          countsAsFailure,
          at,
          hostLostAt,
          notBefore,
          frozen,
          /* cause= */ null);
    }

    /** Creates the event for a task that was not frozen. */
    public Requeued(
        long job,
        int task,
        int incarnation,
        Proof proof,
        Image image,
        String why,
        boolean countsAsFailure,
        long at,
        long hostLostAt,
        long notBefore) {
      this(
          job,
          task,
          incarnation,
          proof,
          image,
          why,
          countsAsFailure,
          at,
          hostLostAt,
          notBefore,
          /* frozen= */ null);
    }
  }

  /**
   * A multi-node attempt is known to have stopped on one of its nodes.
   *
   * @param share the node's index in the placement
   * @param verdict the {@link Requeued} or {@link Ended} that would follow if this were the task's
   *     only node; null for a secondary node that has stopped as ordered
   */
  record ShareEnded(long job, int task, int share, BooksEvent verdict) implements BooksEvent {}

  /** This attempt's host, presumed lost, was only partitioned and has reconnected. */
  record Cleared(long job, int task, int incarnation, long at) implements BooksEvent {}

  /** A checkpoint of this attempt was stored at the home. */
  record Checkpointed(long job, int task, int incarnation, Image image, long at)
      implements BooksEvent {}

  /**
   * A checkpoint stored at the home is corrupt or missing. The task falls back to the previous
   * checkpoint, or restarts.
   */
  record ImageLost(long job, int task, Blob image, String why, long at) implements BooksEvent {}

  /** A user requested cancellation. From this point on, the tasks are never started again. */
  record CancelAsked(long job, List<Run> tasks, String user, long at) implements BooksEvent {}

  /**
   * Tasks finished with the same outcome, and their output is on disk.
   *
   * @param ends the final output offsets of a single task; null for several tasks
   * @param files the result files stored at the home; null if there are none or they have been
   *     delivered
   * @param delivery null while the results have yet to be delivered to the user's paths
   * @param exitedAt when the task exited, if its host could not reach the home then; otherwise null
   */
  record Ended(
      long job,
      List<Run> tasks,
      Outcome outcome,
      Exit exit,
      int incarnation,
      HostId host,
      OutputEnds ends,
      long startedAt,
      long at,
      Blob files,
      Delivery delivery,
      Long exitedAt)
      implements BooksEvent {
    /** Creates the event for tasks whose exit was reported at once. */
    public Ended(
        long job,
        List<Run> tasks,
        Outcome outcome,
        Exit exit,
        int incarnation,
        HostId host,
        OutputEnds ends,
        long startedAt,
        long at,
        Blob files,
        Delivery delivery) {
      this(
          job,
          tasks,
          outcome,
          exit,
          incarnation,
          host,
          ends,
          startedAt,
          at,
          files,
          delivery,
          /* exitedAt= */ null);
    }

    /** Creates the event for tasks whose results have yet to be delivered. */
    public Ended(
        long job,
        List<Run> tasks,
        Outcome outcome,
        Exit exit,
        int incarnation,
        HostId host,
        OutputEnds ends,
        long startedAt,
        long at,
        Blob files) {
      this(
          job,
          tasks,
          outcome,
          exit,
          incarnation,
          host,
          ends,
          startedAt,
          at,
          files,
          /* delivery= */ null);
    }

    /** Creates the event for tasks without result files. */
    public Ended(
        long job,
        List<Run> tasks,
        Outcome outcome,
        Exit exit,
        int incarnation,
        HostId host,
        OutputEnds ends,
        long startedAt,
        long at) {
      this(job, tasks, outcome, exit, incarnation, host, ends, startedAt, at, /* files= */ null);
    }

    /** Returns the tasks' end time in epoch milliseconds. */
    public long endMillis() {
      return exitedAt == null ? at : exitedAt;
    }
  }

  /**
   * A dependency was satisfied.
   *
   * @param dependency its index in the job's dependency list
   * @param tasks for an {@code EACH} dependency, the tasks for which it is satisfied
   */
  record DependencyMet(long job, int dependency, List<Run> tasks) implements BooksEvent {}

  /**
   * A user asked to rerun tasks of a job that is still in the job records. Finished tasks become
   * pending again.
   *
   * @param running true to also terminate and restart running tasks; null to let them run
   * @param attempts the attempts so far if a single finished task is retried, because only the
   *     history has them; otherwise null
   */
  record Retried(long job, List<Run> tasks, long at, Boolean running, List<PastAttempt> attempts)
      implements BooksEvent {
    /** Creates a retry that keeps no earlier attempts. */
    public Retried(long job, List<Run> tasks, long at, Boolean running) {
      this(job, tasks, at, running, /* attempts= */ null);
    }

    /** Creates a retry that does not affect running tasks. */
    public Retried(long job, List<Run> tasks, long at) {
      this(job, tasks, at, /* running= */ null);
    }
  }

  /**
   * Records that a task's output and result files were delivered to the user's paths.
   *
   * @param note describes anything that could not be delivered, or null
   */
  record Delivery(String note) {}

  /** An attempt that preceded a manual retry, with the reason why it ended. */
  record PastAttempt(
      NodeName host, int incarnation, long startedAt, long endedAt, String why, Cause cause) {}

  /** The final outcome of a task. */
  enum Outcome {
    /** Exited with status 0. */
    DONE,
    /** Exited with a non-zero status or was killed by a signal. */
    FAILED,
    /** Cancelled by a user, or because a dependency failed. */
    CANCELLED,
    /** The host was lost, and the task must not be run again. */
    LOST
  }

  /** The home's evidence that an attempt is not running. */
  enum Proof {
    /** The host confirmed that the attempt is not running there and never will. */
    HOST_WORD,
    /** The host refused the attempt, so it never ran there. */
    REFUSED,
    /** The last lease granted has expired. */
    LEASE_LAPSED,
    /** An operator declared the host dead with {@code mosctl forget}. */
    FORGOTTEN
  }
}
