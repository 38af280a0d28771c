package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import java.util.List;

/** Cancels the pending tasks of an array that has reached its {@code --max-failures}. */
final class FailureLimit {
  private FailureLimit() {}

  static boolean isFailure(Outcome outcome) {
    return outcome == Outcome.FAILED || outcome == Outcome.LOST;
  }

  static boolean hasCancelled(RecordedExit recorded) {
    return recorded.exit() != null && recorded.exit().cause() == Cause.FAILURE_LIMIT;
  }

  /** Called only after a task has failed, so that a user can still retry single tasks. */
  static List<BooksEvent> enforce(Job job, ClockReading now) {
    int limit = job.spec().options().failuresMax();
    if (limit == 0 || job.waiting().isEmpty()) {
      return List.of();
    }
    long failures =
        job.tasksByExit().entrySet().stream()
                .filter(entry -> isFailure(entry.getKey().outcome()))
                .mapToLong(entry -> entry.getValue().size())
                .sum()
            + job.taskStates().stream()
                .filter(task -> task.ending() != null && isFailure(task.ending().outcome()))
                .count();
    return failures < limit
        ? List.of()
        : HomeCommands.finishPendingTasks(
            job,
            job.waiting(),
            Outcome.CANCELLED,
            Exit.withoutStatus(ExitReasons.failureLimit(limit)),
            now);
  }
}
