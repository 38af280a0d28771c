package dev.mosey.node.home.events;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.event.Level;

/**
 * Maps journal events to entries of the task log, without side effects. WARN is for faults of the
 * cluster, INFO for failures of the task itself and deliberate interruptions, and DEBUG is routine.
 */
public final class TaskLogEntries {
  /** A host refuses a task for these causes whenever several homes compete for its capacity. */
  private static final Set<Cause> ROUTINE_REFUSALS =
      EnumSet.of(Cause.NODE_BUSY, Cause.NODE_RESERVED, Cause.NODE_CLOSED);

  /** Deliberate interruptions and mistakes in the job, which need no administrator. */
  private static final Set<Cause> EXPECTED_CAUSES =
      EnumSet.of(
          Cause.RESTART_REQUESTED,
          Cause.FROZEN,
          Cause.OWNER_ACTIVE,
          Cause.HOST_SHUTDOWN,
          Cause.COMMAND_NOT_FOUND,
          Cause.NOT_EXECUTABLE);

  private TaskLogEntries() {}

  /**
   * Returns the entry for an event, or nothing if the event is not logged.
   *
   * @param books the job records before the event is applied
   */
  public static Optional<TaskLogEntry> of(BooksEvent event, Books books) {
    Job job = books.job(event.job());
    if (job == null) {
      return Optional.empty();
    }
    NodeName home = books.home();
    return Optional.ofNullable(
        switch (event) {
          case BooksEvent.Placed e -> started(home, job, e);
          case BooksEvent.Moved e -> migrated(home, job, e);
          case BooksEvent.MoveAborted e -> migrationAborted(home, job, e);
          case BooksEvent.Requeued e -> requeued(home, job, e);
          case BooksEvent.Ended e -> ended(home, job, e);
          case BooksEvent.Held e -> held(home, job, e);
          case BooksEvent.ImageLost e -> checkpointDiscarded(home, job, e);
          case BooksEvent.Opened e -> null;
          case BooksEvent.Submitted e -> null;
          case BooksEvent.Released e -> null;
          case BooksEvent.Ordered e -> null;
          case BooksEvent.Updated e -> null;
          case BooksEvent.SingletonChecked e -> null;
          case BooksEvent.Cleared e -> null;
          case BooksEvent.ShareEnded e -> null;
          case BooksEvent.Checkpointed e -> null;
          case BooksEvent.CancelAsked e -> null;
          case BooksEvent.DependencyMet e -> null;
          case BooksEvent.Retried e -> null;
        });
  }

  private static TaskLogEntry started(NodeName home, Job job, BooksEvent.Placed e) {
    return new EntryBuilder(home, job, e.tasks())
        .attempt(e.incarnation(), e.host())
        .build(Level.DEBUG, "task-started");
  }

  private static TaskLogEntry migrated(NodeName home, Job job, BooksEvent.Moved e) {
    return new EntryBuilder(home, job, List.of(Run.of(e.task())))
        .attempt(e.incarnation(), e.to())
        .details("from=" + e.from().node())
        .reason(e.reason())
        .build(Level.INFO, "task-migrated");
  }

  private static TaskLogEntry migrationAborted(NodeName home, Job job, BooksEvent.MoveAborted e) {
    return currentAttempt(home, job, e.task())
        .details("requeued=false")
        .cause(Cause.MIGRATION_FAILED)
        .reason(e.why())
        .build(Level.INFO, "task-migration-failed");
  }

  private static TaskLogEntry requeued(NodeName home, Job job, BooksEvent.Requeued e) {
    EntryBuilder entry = currentAttempt(home, job, e.task());
    TaskState task = job.taskState(e.task());
    if (e.proof() == Proof.REFUSED && task != null && task.arrivedByMigration()) {
      String details = "from=" + task.moves().getLast().from().node() + " requeued=true";
      return entry
          .details(details)
          .cause(e.cause())
          .reason(e.why())
          .build(Level.WARN, "task-migration-failed");
    }
    String details = e.image() == null ? "checkpoint=false" : "checkpoint=true";
    return entry
        .details(details)
        .cause(e.cause())
        .reason(e.why())
        .build(requeueLevel(e), "task-requeued");
  }

  private static Level requeueLevel(BooksEvent.Requeued e) {
    if (ROUTINE_REFUSALS.contains(e.cause())) {
      return Level.DEBUG;
    }
    boolean isExpected = e.countsAsFailure() || EXPECTED_CAUSES.contains(e.cause());
    return isExpected ? Level.INFO : Level.WARN;
  }

  private static TaskLogEntry ended(NodeName home, Job job, BooksEvent.Ended e) {
    EntryBuilder entry = new EntryBuilder(home, job, e.tasks()).attempt(e.incarnation(), e.host());
    Cause cause = e.exit() == null ? null : e.exit().cause();
    String reason = e.exit() == null ? null : Reason.textOf(e.exit().displayReason());
    return switch (e.outcome()) {
      case DONE -> entry.build(Level.DEBUG, "task-succeeded");
      case FAILED ->
          entry
              .details(exitStatus(e.exit()))
              .cause(cause == null ? Cause.FAILED : cause)
              .reason(reason)
              .build(Level.INFO, "task-failed");
      case CANCELLED ->
          cause == null || cause == Cause.CANCELLED
              ? entry.cause(Cause.CANCELLED).build(Level.DEBUG, "task-cancelled")
              : entry.cause(cause).reason(reason).build(Level.INFO, "task-cancelled");
      case LOST -> entry.cause(cause).reason(reason).build(Level.WARN, "task-lost");
    };
  }

  private static String exitStatus(Exit exit) {
    if (exit != null && exit.code() != null) {
      return "exit_code=" + exit.code();
    }
    return exit != null && exit.signal() != null ? "signal=" + exit.signal() : null;
  }

  /** Holds and freezes that a user has requested are not logged. */
  private static TaskLogEntry held(NodeName home, Job job, BooksEvent.Held e) {
    if (e.why() == null || e.frozen() != null) {
      return null;
    }
    // The event has no cause code. A whole job is held automatically only after a restore from a
    // backup.
    boolean isWholeJob = e.tasks() == null;
    List<Run> tasks = isWholeJob ? List.of(new Run(0, job.size() - 1)) : e.tasks();
    Cause cause = isWholeJob ? Cause.FROM_BACKUP : Cause.HOSTS_DIED;
    return new EntryBuilder(home, job, tasks)
        .cause(cause)
        .reason(e.why())
        .build(Level.WARN, "task-held");
  }

  private static TaskLogEntry checkpointDiscarded(NodeName home, Job job, BooksEvent.ImageLost e) {
    return new EntryBuilder(home, job, List.of(Run.of(e.task())))
        .reason(e.why())
        .build(Level.WARN, "task-checkpoint-discarded");
  }

  private static EntryBuilder currentAttempt(NodeName home, Job job, int position) {
    TaskState task = job.taskState(position);
    EntryBuilder entry = new EntryBuilder(home, job, List.of(Run.of(position)));
    return task == null ? entry : entry.attempt(task.incarnation(), task.host());
  }

  /** Collects the optional fields of an entry about some tasks of a job. */
  private static final class EntryBuilder {
    private final NodeName home;
    private final Job job;
    private final List<Run> tasks;
    private int attempt;
    private HostId host;
    private String details;
    private Cause cause;
    private String reason;

    EntryBuilder(NodeName home, Job job, List<Run> tasks) {
      this.home = home;
      this.job = job;
      this.tasks = tasks;
    }

    EntryBuilder attempt(int attempt, HostId host) {
      this.attempt = attempt;
      this.host = host;
      return this;
    }

    EntryBuilder details(String details) {
      this.details = details;
      return this;
    }

    EntryBuilder cause(Cause cause) {
      this.cause = cause;
      return this;
    }

    EntryBuilder reason(String reason) {
      this.reason = reason;
      return this;
    }

    TaskLogEntry build(Level level, String event) {
      int count = 0;
      for (Run run : tasks) {
        count += run.size();
      }
      int index = count == 1 ? job.indexOf(tasks.getFirst().from()) : ProcessId.SINGLE;
      ProcessId task = new ProcessId(home, job.number(), index);
      NodeName node = host == null ? null : host.node();
      return new TaskLogEntry(level, event, task, count, attempt, node, details, cause, reason);
    }
  }
}
