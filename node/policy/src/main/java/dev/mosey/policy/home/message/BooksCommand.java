package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent.PastAttempt;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import java.util.Set;

/**
 * A command to a home. Jobs are identified by their number at this home, and tasks by their
 * zero-based position in the job. A null {@code tasks} selects all tasks.
 */
public sealed interface BooksCommand {
  /**
   * Opens the job records. Must be the first command after recovery.
   *
   * @param openedBy the opening node and its session; tasks on that node normally need no lease
   * @param storeId generated with the data directory; a changed ID increments the epoch
   * @param newEpoch true after a restore, replacement or takeover. The epoch is then raised to at
   *     least the current time in seconds, so that two restores of one backup get different epochs
   * @param fromBackup true if the records are out of date, so job and attempt numbers must skip
   *     ahead
   */
  record Open(HostId openedBy, String storeId, boolean newEpoch, boolean fromBackup)
      implements BooksCommand {
    /** Opens job records that are up to date. */
    public Open(HostId openedBy, String storeId, boolean newEpoch) {
      this(openedBy, storeId, newEpoch, false);
    }
  }

  /**
   * Submits a job. The reply is {@link BooksReply.Accepted}.
   *
   * @param key the submitter's idempotency key, or null
   * @param held whether the job is held until released
   */
  record Submit(String key, JobSpec spec, boolean held) implements BooksCommand {}

  /**
   * Cancels tasks.
   *
   * @param waitingOnly true to cancel only tasks that are not on a host
   */
  record Cancel(long job, List<Run> tasks, String user, boolean waitingOnly, TaskFilter filter)
      implements BooksCommand {
    /** Cancels tasks without a filter. */
    public Cancel(long job, List<Run> tasks, String user, boolean waitingOnly) {
      this(job, tasks, user, waitingOnly, TaskFilter.ANY);
    }

    /** Cancels both pending and running tasks. */
    public Cancel(long job, List<Run> tasks, String user) {
      this(job, tasks, user, false);
    }
  }

  /** Holds a job's pending tasks until released. Running tasks continue. */
  record Hold(long job, List<Run> tasks) implements BooksCommand {
    /** Holds the whole job. */
    public Hold(long job) {
      this(job, /* tasks= */ null);
    }
  }

  /** Releases held tasks. */
  record Release(long job, List<Run> tasks) implements BooksCommand {
    /** Releases the whole job. */
    public Release(long job) {
      this(job, /* tasks= */ null);
    }
  }

  /**
   * Changes an unfinished job.
   *
   * @param base the specification from which {@code spec} was derived; the command is refused if
   *     another update has replaced it
   * @param priority the new priority, or null to keep the job's place in the queue
   * @param needsPendingTasks true if some of the changes cannot apply to running tasks
   */
  record Update(long job, JobSpec base, JobSpec spec, Integer priority, boolean needsPendingTasks)
      implements BooksCommand {}

  /**
   * Sets the number of unfinished slots of {@code mosrun --spread}, also for a finished job.
   *
   * @param memoryMb the memory of each slot that has yet to start
   * @param excluded the nodes on which those must not run
   */
  record SetSlots(long job, int count, double memoryMb, List<NodeName> excluded)
      implements BooksCommand {}

  /**
   * Answers {@link HomeEffect.CheckSingleton}.
   *
   * @param name the job name that was searched for
   * @param claims the claims at each of the other homes that answered
   * @param unreachable the members that did not answer
   * @param departed the former members, which were not asked
   */
  record SingletonClaims(
      long job,
      String name,
      List<SingletonClaim> claims,
      Set<NodeName> unreachable,
      Set<NodeName> departed)
      implements BooksCommand {}

  /** Changes a job's priority. Lower values start sooner. */
  record Prioritise(long job, int priority) implements BooksCommand {}

  /** Moves a job ahead of all others with the same priority. */
  record MoveToFront(long job) implements BooksCommand {}

  /** Moves a job behind all others with the same priority. */
  record MoveToBack(long job) implements BooksCommand {}

  /** Starts a job immediately, regardless of load, holds and begin time. */
  record RunNow(long job) implements BooksCommand {}

  /**
   * Requeues finished tasks.
   *
   * @param failedOnly true to requeue only failed and lost tasks
   * @param includeRunning true to also terminate and requeue running tasks
   * @param attempts the attempts so far if a single finished task is selected, otherwise null
   * @param update a change to the job that takes effect together with the retry, or null
   * @param held true to hold the requeued tasks
   */
  record Retry(
      long job,
      List<Run> tasks,
      boolean failedOnly,
      boolean includeRunning,
      List<PastAttempt> attempts,
      Update update,
      boolean held)
      implements BooksCommand {
    /** Creates a retry that keeps no earlier attempts. */
    public Retry(long job, List<Run> tasks, boolean failedOnly, boolean includeRunning) {
      this(
          job,
          tasks,
          failedOnly,
          includeRunning,
          /* attempts= */ null,
          /* update= */ null,
          /* held= */ false);
    }

    /** Creates a retry that leaves running tasks alone. */
    public Retry(long job, List<Run> tasks, boolean failedOnly) {
      this(job, tasks, failedOnly, false);
    }
  }

  /**
   * Sends a signal to running tasks.
   *
   * @param requestId a unique ID with which hosts deduplicate repeated orders
   * @param step the only job step to signal, or null
   * @param cancelledBy if not null, the tasks are also cancelled in the name of this user
   */
  record Signal(
      long job,
      List<Run> tasks,
      int signal,
      String requestId,
      TaskFilter filter,
      SignalTarget target,
      Integer step,
      String cancelledBy)
      implements BooksCommand {
    /** Signals all processes of the tasks. */
    public Signal(long job, List<Run> tasks, int signal, String requestId) {
      this(
          job,
          tasks,
          signal,
          requestId,
          TaskFilter.ANY,
          SignalTarget.ALL,
          /* step= */ null,
          /* cancelledBy= */ null);
    }
  }

  /**
   * Checkpoints running tasks and keeps them frozen until {@link Thaw}. Tasks that cannot be
   * checkpointed are suspended in place.
   */
  record Freeze(long job, List<Run> tasks) implements BooksCommand {}

  /** Resumes frozen tasks. Checkpointed tasks resume as soon as a host has capacity. */
  record Thaw(long job, List<Run> tasks) implements BooksCommand {}

  /**
   * Requests an immediate checkpoint of running tasks.
   *
   * @param requestId a unique ID with which hosts deduplicate repeated orders
   */
  record Checkpoint(long job, List<Run> tasks, String requestId) implements BooksCommand {}

  /** Places pending tasks on hosts. The reply is {@link BooksReply.Placed}. */
  record Place(List<Assignment> assignments) implements BooksCommand {
    /** Copies the list. */
    public Place {
      assignments = List.copyOf(assignments);
    }
  }

  /**
   * Reports that no node has a CPU and C library that can restore the images of these pending
   * tasks. The images are discarded once the tasks have waited for an hour.
   */
  record NoHostFitsImage(long job, List<Run> tasks, String reason) implements BooksCommand {}

  /**
   * Lists all nodes that are eligible for a job. If none can start the command, the pending tasks
   * fail with exit code 127 (not found) or 126 (not executable).
   */
  record NoHostLeft(long job, Set<NodeName> candidates) implements BooksCommand {
    /** Copies the set. */
    public NoHostLeft {
      candidates = Set.copyOf(candidates);
    }
  }

  /** Delivers a report from a host. */
  record HostReport(Report report) implements BooksCommand {}

  /**
   * Reports that an image was fetched, verified and synced at this home.
   *
   * @param incarnation the attempt that created the image
   * @param image the local copy, whose {@code at} is this home
   */
  record ImageStored(ProcessId process, int incarnation, Image image) implements BooksCommand {}

  /** Reports that fetching an image failed. The fetch may be retried. */
  record ImageFetchFailed(ProcessId process, int incarnation, String reason)
      implements BooksCommand {}

  /**
   * Reports that an image stored at this home was unreadable and has been deleted.
   *
   * @param reason a one-line description of the error
   */
  record ImageDamaged(ProcessId process, Blob image, String reason) implements BooksCommand {}

  /**
   * Reports that a blob which the job needs to start was unreadable at this home and has been
   * deleted.
   */
  record InputLost(long job, Blob blob) implements BooksCommand {}

  /**
   * Reports that the delivery of a task's output and result files has finished.
   *
   * @param failure a one-line description of the error, or null on success
   * @param filesDelivered whether the result files were delivered
   */
  record Delivered(ProcessId process, int incarnation, String failure, boolean filesDelivered)
      implements BooksCommand {}

  /**
   * Declares that nothing runs on the node any more ({@code mosctl forget}).
   *
   * @param atMillis when that was declared, in epoch milliseconds. Later attempts are not affected
   */
  record ForgetNode(NodeName node, long atMillis) implements BooksCommand {
    /** Applies to all attempts. */
    public ForgetNode(NodeName node) {
      this(node, Long.MAX_VALUE);
    }
  }

  /** Resets a host's circuit breaker at the operator's request. */
  record TrustHost(NodeName node) implements BooksCommand {}

  /**
   * Reports the outcome of a dependency, obtained from another home or from the local history. Sent
   * repeatedly until it covers all tasks. If a final outcome lists no tasks, the job is unknown,
   * and dependents that require its success are cancelled.
   *
   * <p>Homes exchange this record as JSON, so its component names must not change.
   *
   * @param array the job's array indices, or null for a single task
   * @param ok the positions of the successful tasks
   * @param bad the positions of the tasks that finished unsuccessfully
   * @param started the positions of the tasks that have started or finished; null if the outcome is
   *     final
   */
  record DependencyEnded(JobId job, ArraySpec array, List<Run> ok, List<Run> bad, List<Run> started)
      implements BooksCommand {
    /** Creates the final outcome of a job. */
    public DependencyEnded(JobId job, ArraySpec array, List<Run> ok, List<Run> bad) {
      this(job, array, ok, bad, /* started= */ null);
    }

    /** Copies the lists. */
    public DependencyEnded {
      ok = List.copyOf(ok);
      bad = List.copyOf(bad);
    }
  }

  /** The periodic timer, sent about once per second. */
  record Tick() implements BooksCommand {}
}
