package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.ArraySpec.Range;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Decides which dependencies of a job are satisfied, and cancels the tasks whose dependencies have
 * failed.
 */
final class DependencyResolver {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  DependencyResolver(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * The known task outcomes of a job that others depend on. The size is 0 if the job does not
   * exist. {@code failureReason} describes one of its failures, or is null.
   */
  private record DependencyStatus(
      ArraySpec array,
      int size,
      TaskRangeSet succeeded,
      TaskRangeSet failed,
      String failureReason) {
    boolean isFinished() {
      return succeeded.size() + failed.size() >= size;
    }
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
      DependencyStatus status = statusOf(dependency);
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
        cancelExit = Exit.withoutStatus(cancelReason(dependency, status));
      }
    }
    cancelled = cancelled.intersect(job.waiting());
    if (!cancelled.isEmpty()) {
      events.addAll(
          HomeCommands.finishPendingTasks(job, cancelled, Outcome.CANCELLED, cancelExit, now));
    }
    return new Resolution(events, dependenciesToQuery);
  }

  private static Reason cancelReason(After dependency, DependencyStatus status) {
    return status.size == 0
        ? ExitReasons.dependencyUnknown(dependency.job())
        : ExitReasons.dependencyFailed(dependency.job(), status.failureReason);
  }

  private DependencyStatus statusOf(After dependency) {
    Job localJob =
        dependency.job().home().equals(books.home()) ? books.job(dependency.job().number()) : null;
    if (localJob != null) {
      return new DependencyStatus(
          localJob.spec().array(),
          localJob.size(),
          finishedTasks(localJob, /* isSuccess= */ true),
          finishedTasks(localJob, /* isSuccess= */ false),
          firstFailureReason(localJob));
    }
    BooksCommand.DependencyEnded queryResult = links.dependencyOutcome(dependency.job());
    if (queryResult == null) {
      return null;
    }
    boolean isUnknown = queryResult.ok().isEmpty() && queryResult.bad().isEmpty();
    int size = isUnknown ? 0 : queryResult.array() == null ? 1 : queryResult.array().size();
    return new DependencyStatus(
        queryResult.array(),
        size,
        TaskRangeSet.of(queryResult.ok()),
        TaskRangeSet.of(queryResult.bad()),
        null);
  }

  private static String firstFailureReason(Job job) {
    return Stream.concat(
            job.tasksByExit().keySet().stream(), job.taskStates().stream().map(TaskState::ending))
        .filter(recordedExit -> recordedExit != null && recordedExit.outcome() == Outcome.FAILED)
        .map(recordedExit -> recordedExit.exit().why())
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  private static TaskRangeSet finishedTasks(Job job, boolean isSuccess) {
    TaskRangeSet result = new TaskRangeSet();
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : job.tasksByExit().entrySet()) {
      if ((entry.getKey().outcome() == Outcome.DONE) == isSuccess) {
        entry.getValue().ranges().forEach(result::add);
      }
    }
    for (TaskState task : job.taskStates()) {
      if (task.ending() != null && (task.ending().outcome() == Outcome.DONE) == isSuccess) {
        result.add(task.position());
      }
    }
    return result;
  }

  private static TaskRangeSet resolveWholeJob(
      Job job,
      int dependencyIndex,
      After dependency,
      DependencyStatus status,
      List<BooksEvent> events) {
    boolean hasFailed =
        dependency.kind() != After.Kind.ANY && (!status.failed.isEmpty() || status.size == 0);
    if (hasFailed) {
      return TaskRangeSet.all(job.size());
    }
    if (status.isFinished()) {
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
    if (status.size > 0 && haveSameIndices(array, status.array)) {
      succeeded = unresolved.intersect(status.succeeded);
      failed = unresolved.intersect(status.failed);
      // A task without a counterpart in the other array can never start.
      TaskRangeSet.all(job.size())
          .minus(TaskRangeSet.all(status.size))
          .ranges()
          .forEach(failed::add);
    } else {
      succeeded = new TaskRangeSet();
      failed = new TaskRangeSet();
      for (Run range : unresolved.ranges()) {
        for (int position = range.from(); position <= range.to(); position++) {
          int otherPosition = position(status, array == null ? 0 : array.indexAt(position));
          if (otherPosition < 0 || status.failed.contains(otherPosition)) {
            failed.add(position);
          } else if (status.succeeded.contains(otherPosition)) {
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
    if (status.size == 0) {
      return -1;
    }
    return status.array == null ? (index == 0 ? 0 : -1) : status.array.positionOf(index);
  }
}
