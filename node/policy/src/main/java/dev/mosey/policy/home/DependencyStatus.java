package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.List;

/**
 * The known progress of a job that others depend on, as sets of task positions.
 *
 * @param size the number of tasks, or 0 if the job is unknown
 * @param started the tasks that have started or finished
 */
record DependencyStatus(
    ArraySpec array, int size, TaskRangeSet succeeded, TaskRangeSet failed, TaskRangeSet started) {

  static DependencyStatus of(Job job, BooksView view) {
    TaskRangeSet succeeded = new TaskRangeSet();
    TaskRangeSet failed = new TaskRangeSet();
    TaskRangeSet started = TaskRangeSet.all(job.size()).minus(job.waiting());
    job.tasksByExit()
        .forEach((exit, tasks) ->
            tasks.ranges().forEach((exit.outcome() == Outcome.DONE ? succeeded : failed)::add));
    for (TaskState task : job.taskStates()) {
      if (task.ending() != null) {
        (task.ending().outcome() == Outcome.DONE ? succeeded : failed).add(task.position());
      } else if (hasStarted(task, view.guest(job, task.position()))) {
        started.add(task.position());
      } else {
        started.remove(task.position());
      }
    }
    return new DependencyStatus(job.spec().array(), job.size(), succeeded, failed, started);
  }

  static DependencyStatus of(BooksCommand.DependencyEnded outcome) {
    boolean isFinal = outcome.started() == null;
    boolean isUnknown = isFinal && outcome.ok().isEmpty() && outcome.bad().isEmpty();
    int size = isUnknown ? 0 : outcome.array() == null ? 1 : outcome.array().size();
    return new DependencyStatus(
        outcome.array(),
        size,
        TaskRangeSet.of(outcome.ok()),
        TaskRangeSet.of(outcome.bad()),
        isFinal ? TaskRangeSet.all(size) : TaskRangeSet.of(outcome.started()));
  }

  /** A placement is not a start, because the host may still queue or refuse the task. */
  private static boolean hasStarted(TaskState task, Report.Guest guest) {
    return task.movesCount() > 0
        || (guest != null
            && guest.state() instanceof GuestState.Running running
            && running.startedAtMillis() != 0);
  }

  BooksCommand.DependencyEnded toProgress(JobId job) {
    return new BooksCommand.DependencyEnded(
        job, array, succeeded.ranges(), failed.ranges(), started.ranges());
  }

  /** Returns the tasks that the dependency waits for; empty if they do not exist. */
  TaskRangeSet tasksOf(After dependency) {
    if (dependency.task() == null) {
      return TaskRangeSet.all(size);
    }
    int position = array == null ? -1 : array.positionOf(dependency.task());
    return TaskRangeSet.of(position < 0 ? List.of() : List.of(Run.of(position)));
  }
}
