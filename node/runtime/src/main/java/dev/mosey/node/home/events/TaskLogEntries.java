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
          case BooksEvent.Cleared e -> null;
          case BooksEvent.Checkpointed e -> null;
          case BooksEvent.CancelAsked e -> null;
          case BooksEvent.DependencyMet e -> null;
          case BooksEvent.Retried e -> null;
        });
  }

  private static TaskLogEntry started(NodeName home, Job job, BooksEvent.Placed e) {
    return new Subject(home, job, e.tasks(), e.incarnation(), e.host())
        .entry(Level.DEBUG, "task-started", null, null, null);
  }

  private static TaskLogEntry migrated(NodeName home, Job job, BooksEvent.Moved e) {
    return new Subject(home, job, List.of(Run.of(e.task())), e.incarnation(), e.to())
        .entry(Level.INFO, "task-migrated", "from=" + e.from().node(), null, e.reason());
  }

  private static TaskLogEntry migrationAborted(NodeName home, Job job, BooksEvent.MoveAborted e) {
    return currentAttempt(home, job, e.task())
        .entry(
            Level.INFO, "task-migration-failed", "requeued=false", Cause.MIGRATION_FAILED, e.why());
  }

  private static TaskLogEntry requeued(NodeName home, Job job, BooksEvent.Requeued e) {
    Subject subject = currentAttempt(home, job, e.task());
    TaskState task = job.taskState(e.task());
    if (e.proof() == Proof.REFUSED && task != null && task.arrivedByMigration()) {
      String details = "from=" + task.moves().getLast().from().node() + " requeued=true";
      return subject.entry(Level.WARN, "task-migration-failed", details, e.cause(), e.why());
    }
    String details = e.image() == null ? "checkpoint=false" : "checkpoint=true";
    return subject.entry(requeueLevel(e), "task-requeued", details, e.cause(), e.why());
  }

  private static Level requeueLevel(BooksEvent.Requeued e) {
    if (ROUTINE_REFUSALS.contains(e.cause())) {
      return Level.DEBUG;
    }
    boolean isExpected = e.countsAsFailure() || EXPECTED_CAUSES.contains(e.cause());
    return isExpected ? Level.INFO : Level.WARN;
  }

  private static TaskLogEntry ended(NodeName home, Job job, BooksEvent.Ended e) {
    Subject subject = new Subject(home, job, e.tasks(), e.incarnation(), e.host());
    Cause cause = e.exit() == null ? null : e.exit().cause();
    String reason = e.exit() == null ? null : e.exit().why();
    return switch (e.outcome()) {
      case DONE -> subject.entry(Level.DEBUG, "task-succeeded", null, null, null);
      case FAILED ->
          subject.entry(
              Level.INFO,
              "task-failed",
              exitStatus(e.exit()),
              cause == null ? Cause.FAILED : cause,
              reason);
      case CANCELLED ->
          cause == null || cause == Cause.CANCELLED
              ? subject.entry(Level.DEBUG, "task-cancelled", null, Cause.CANCELLED, null)
              : subject.entry(Level.INFO, "task-cancelled", null, cause, reason);
      case LOST -> subject.entry(Level.WARN, "task-lost", null, cause, reason);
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
    return new Subject(home, job, tasks, 0, null)
        .entry(Level.WARN, "task-held", null, cause, e.why());
  }

  private static TaskLogEntry checkpointDiscarded(NodeName home, Job job, BooksEvent.ImageLost e) {
    return new Subject(home, job, List.of(Run.of(e.task())), 0, null)
        .entry(Level.WARN, "task-checkpoint-discarded", null, null, e.why());
  }

  private static Subject currentAttempt(NodeName home, Job job, int position) {
    TaskState task = job.taskState(position);
    List<Run> tasks = List.of(Run.of(position));
    return task == null
        ? new Subject(home, job, tasks, 0, null)
        : new Subject(home, job, tasks, task.incarnation(), task.host());
  }

  /** The tasks and the attempt that an entry is about. */
  private record Subject(NodeName home, Job job, List<Run> tasks, int attempt, HostId host) {
    TaskLogEntry entry(Level level, String event, String details, Cause cause, String reason) {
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
