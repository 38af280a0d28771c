package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.ArraySpec.Range;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides which dependencies of a job are satisfied, and cancels the tasks whose dependencies have
 * failed.
 */
final class DependencyResolver {
  private final Books books;
  private final HomeLinks links;
  private final BooksView view;
  private final ClockReading now;

  /** Shared by all dependents of a job, so an instance must serve only one pass over them. */
  private final Map<JobId, DependencyStatus> statuses = new HashMap<>();

  DependencyResolver(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.view = new BooksView(books, links);
    this.now = now;
  }

  /** The events for the dependent job, and the dependencies whose outcome must be queried. */
  record Resolution(List<BooksEvent> events, List<After> dependenciesToQuery) {}

  Resolution resolve(Job job) {
    List<BooksEvent> events = new ArrayList<>();
    List<After> dependenciesToQuery = new ArrayList<>();
    TaskRangeSet cancelled = new TaskRangeSet();
    Exit cancelExit = null;
    for (int i = 0; i < job.spec().after().size() && !job.isEnded(); i++) {
      After dependency = job.dependency(i);
      if (job.isDependencyMet(i)) {
        continue;
      }
      DependencyStatus status = statuses.computeIfAbsent(dependency.job(), this::statusOf);
      if (status == null) {
        dependenciesToQuery.add(dependency);
        continue;
      }
      TaskRangeSet tasksToCancel =
          dependency.kind() == After.Kind.EACH
              ? resolvePerTask(job, i, status, events)
              : resolveWholeJob(job, i, dependency, status, events);
      if (!tasksToCancel.isEmpty()) {
        tasksToCancel.ranges().forEach(cancelled::add);
        cancelExit = Exit.withoutStatus(cancelReason(job, dependency, status));
      }
    }
    cancelled = cancelled.intersect(job.waiting());
    if (!cancelled.isEmpty()) {
      events.addAll(
          HomeCommands.finishPendingTasks(job, cancelled, Outcome.CANCELLED, cancelExit, now));
    }
    return new Resolution(events, dependenciesToQuery);
  }

  private Reason cancelReason(Job dependent, After dependency, DependencyStatus status) {
    if (status.size() == 0) {
      return ExitReasons.dependencyUnknown(dependency.job());
    }
    if (dependency.kind() == After.Kind.EACH) {
      return ExitReasons.correspondingTaskFailed(dependency.job());
    }
    TaskRangeSet tasks = status.tasksOf(dependency);
    if (tasks.isEmpty()) {
      return ExitReasons.dependencyTaskUnknown(dependency.target());
    }
    if (dependency.kind() == After.Kind.NOT_OK) {
      return ExitReasons.dependencySucceeded(dependency.target());
    }
    int position = status.failed().intersect(tasks).first(1, 1).getFirst().from();
    Job localJob = localJob(dependency.job());
    // The reason for a failure may name private paths.
    boolean isOwnJob = localJob != null && localJob.spec().user().equals(dependent.spec().user());
    RecordedExit exit = isOwnJob ? localJob.exitOf(position) : null;
    String failure =
        exit != null && exit.outcome() == Outcome.FAILED
            ? Reason.textOf(exit.exit().displayReason())
            : null;
    return status.array() == null || dependency.task() != null
        ? ExitReasons.dependencyFailed(dependency.target(), failure)
        : ExitReasons.dependencyTaskFailed(
            dependency.job().process(status.array().indexAt(position)), failure);
  }

  private Job localJob(JobId id) {
    return id.home().equals(books.home()) ? books.job(id.number()) : null;
  }

  private DependencyStatus statusOf(JobId id) {
    Job localJob = localJob(id);
    if (localJob != null) {
      return DependencyStatus.of(localJob, view);
    }
    BooksCommand.DependencyEnded outcome = links.dependencyQueries().outcome(id);
    return outcome == null ? null : DependencyStatus.of(outcome);
  }

  /** Resolves a dependency that applies to all tasks alike. Returns the tasks to cancel. */
  private static TaskRangeSet resolveWholeJob(
      Job job,
      int dependencyIndex,
      After dependency,
      DependencyStatus status,
      List<BooksEvent> events) {
    TaskRangeSet tasks = status.tasksOf(dependency);
    int failed = status.failed().intersect(tasks).size();
    boolean isFinished = failed + status.succeeded().intersect(tasks).size() == tasks.size();
    boolean isImpossible =
        switch (dependency.kind()) {
          case OK, EACH, UNKNOWN -> failed > 0 || tasks.isEmpty();
          case NOT_OK -> isFinished && failed == 0;
          // A job that is no longer known has finished, unlike a task that its job does not have.
          case ANY, START -> tasks.isEmpty() && status.size() > 0;
        };
    if (isImpossible) {
      return TaskRangeSet.all(job.size());
    }
    if (dependency.kind() == After.Kind.START
        ? tasks.minus(status.started()).isEmpty()
        : isFinished) {
      events.add(
          new BooksEvent.DependencyMet(job.number(), dependencyIndex, List.of(job.allTasks())));
    }
    return new TaskRangeSet();
  }

  /**
   * Resolves a dependency in which each task waits for the other job's task with the same array
   * index. Returns the tasks to cancel.
   */
  private static TaskRangeSet resolvePerTask(
      Job job, int dependencyIndex, DependencyStatus status, List<BooksEvent> events) {
    TaskRangeSet unresolved =
        TaskRangeSet.all(job.size()).minus(job.satisfiedByDependency().get(dependencyIndex));
    ArraySpec array = job.spec().array();
    TaskRangeSet succeeded;
    TaskRangeSet failed;
    if (status.size() > 0 && haveSameIndices(array, status.array())) {
      succeeded = unresolved.intersect(status.succeeded());
      failed = unresolved.intersect(status.failed());
      // A task without a counterpart in the other array can never start.
      TaskRangeSet.all(job.size())
          .minus(TaskRangeSet.all(status.size()))
          .ranges()
          .forEach(failed::add);
    } else {
      succeeded = new TaskRangeSet();
      failed = new TaskRangeSet();
      for (Run range : unresolved.ranges()) {
        for (int position = range.from(); position <= range.to(); position++) {
          int otherPosition = position(status, array == null ? 0 : array.indexAt(position));
          if (otherPosition < 0 || status.failed().contains(otherPosition)) {
            failed.add(position);
          } else if (status.succeeded().contains(otherPosition)) {
            succeeded.add(position);
          }
        }
      }
    }
    if (!succeeded.isEmpty()) {
      events.add(new BooksEvent.DependencyMet(job.number(), dependencyIndex, succeeded.ranges()));
    }
    return failed;
  }

  private static boolean haveSameIndices(ArraySpec array, ArraySpec otherArray) {
    if (array == null || otherArray == null) {
      return array == null && otherArray == null;
    }
    Range first = array.ranges().getFirst();
    Range second = otherArray.ranges().getFirst();
    boolean isAligned = first.first() == second.first() && first.step() == second.step();
    return isAligned && array.ranges().size() == 1 && otherArray.ranges().size() == 1;
  }

  private static int position(DependencyStatus status, int index) {
    if (status.size() == 0) {
      return -1;
    }
    return status.array() == null ? (index == 0 ? 0 : -1) : status.array().positionOf(index);
  }
}
