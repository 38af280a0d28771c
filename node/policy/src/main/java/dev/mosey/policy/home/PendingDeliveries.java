package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Delivery;
import dev.mosey.protocol.event.BooksEvent.Ended;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Defers the exit events of tasks until their output and result files have been delivered.
 * Otherwise dependent jobs could read stale files. The state is not durable: after a restart the
 * hosts report the exits again.
 */
final class PendingDeliveries {
  /** The exit code that Mosey reports when a job's input or result files cannot be transferred. */
  static final int FILE_ERROR_EXIT_CODE = 125;

  private final Map<TaskKey, Ended> deferredExits = new HashMap<>();

  PendingDeliveries copy() {
    PendingDeliveries copy = new PendingDeliveries();
    copy.deferredExits.putAll(deferredExits);
    return copy;
  }

  /**
   * Returns true if the event must be deferred or dropped. A task that awaits delivery is not
   * requeued, even if its host is lost.
   *
   * @param effects receives the delivery to start, if any
   */
  boolean intercept(BooksEvent event, Books books, List<HomeEffect> effects) {
    return switch (event) {
      case Ended ended -> intercept(ended, books, effects);
      case BooksEvent.Requeued requeued ->
          isDeferred(new TaskKey(requeued.job(), requeued.task()), requeued.incarnation());
      case BooksEvent other -> false;
    };
  }

  private boolean intercept(Ended ended, Books books, List<HomeEffect> effects) {
    JobSpec spec = books.job(ended.job()).spec();
    boolean hasNothingToDeliver =
        ended.files() == null && spec.stdoutFile() == null && spec.stderrFile() == null;
    // An event without output offsets is for tasks that finish without having run.
    if (ended.delivery() != null || ended.ends() == null || hasNothingToDeliver) {
      return false;
    }
    TaskKey task = new TaskKey(ended.job(), ended.tasks().getFirst().from());
    if (!isDeferred(task, ended.incarnation())) {
      deferredExits.put(task, ended);
      effects.add(
          new HomeEffect.Deliver(
              books.processOf(task),
              ended.incarnation(),
              spec,
              ended.files(),
              ended.outcome(),
              ended.exit()));
    }
    return true;
  }

  boolean isDeferred(TaskKey task, int incarnation) {
    Ended exitEvent = deferredExits.get(task);
    return exitEvent != null && exitEvent.incarnation() == incarnation;
  }

  /**
   * Returns the final exit event after a delivery. A successful task fails if its files could not
   * be delivered.
   */
  Decision decide(BooksCommand.Delivered delivered, Books books, long atMillis) {
    TaskKey task = books.taskOf(delivered.process());
    // If the lease expired before the host reported the exit, the task may have been placed again.
    boolean isCurrent =
        task != null
            && isDeferred(task, delivered.incarnation())
            && books.taskState(task) != null
            && books.taskState(task).incarnation() == delivered.incarnation();
    if (!isCurrent) {
      return Decision.EMPTY;
    }
    // The user may have cancelled or restarted the task while its files were delivered.
    TaskState taskState = books.taskState(task);
    if (taskState.again()) {
      deferredExits.remove(task);
      Requeue restart = Requeue.requestedByUser(task, taskState, BooksEvent.Proof.HOST_WORD);
      return Decision.withoutReply(List.of(restart.toEvent(atMillis)));
    }
    Ended exitEvent = deferredExits.get(task);
    Outcome outcome = taskState.cancelled() ? Outcome.CANCELLED : exitEvent.outcome();
    boolean failsOnDelivery = delivered.failure() != null && outcome == Outcome.DONE;
    Blob keptFiles = delivered.filesDelivered() ? null : exitEvent.files();
    // Undelivered results expire by the end time, which must then not precede their arrival.
    long shiftMillis = keptFiles == null ? 0 : exitEvent.at() - exitEvent.endMillis();
    return Decision.withoutReply(
        List.of(
            new Ended(
                exitEvent.job(),
                exitEvent.tasks(),
                failsOnDelivery ? Outcome.FAILED : outcome,
                failsOnDelivery
                    ? Exit.code(FILE_ERROR_EXIT_CODE)
                        .withReason(ExitReasons.resultsNotDelivered(delivered.failure()))
                    : exitEvent.exit(),
                exitEvent.incarnation(),
                exitEvent.host(),
                exitEvent.ends(),
                exitEvent.startedAt() + shiftMillis,
                atMillis,
                keptFiles,
                new Delivery(delivered.failure()),
                keptFiles == null ? exitEvent.exitedAt() : null)));
  }

  void remove(TaskKey task) {
    deferredExits.remove(task);
  }
}
