package dev.mosey.policy.home;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Delivery;
import dev.mosey.protocol.event.BooksEvent.Ended;
import dev.mosey.protocol.event.BooksEvent.Outcome;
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
  static final int OWN_FAILURE = 125;

  private final Map<TaskKey, Ended> waiting = new HashMap<>();

  PendingDeliveries copy() {
    PendingDeliveries copy = new PendingDeliveries();
    copy.waiting.putAll(waiting);
    return copy;
  }

  /**
   * Returns true if the event must be deferred or dropped. A task that awaits delivery is not
   * requeued, even if its host is lost.
   *
   * @param effects receives the delivery to start, if any
   */
  boolean holdsUp(BooksEvent event, Books books, List<HomeEffect> effects) {
    return switch (event) {
      case Ended ended -> holdsUp(ended, books, effects);
      case BooksEvent.Requeued again ->
          isWaiting(new TaskKey(again.job(), again.task()), again.incarnation());
      case BooksEvent other -> false;
    };
  }

  private boolean holdsUp(Ended ended, Books books, List<HomeEffect> effects) {
    JobSpec spec = books.job(ended.job()).spec();
    boolean leavesNothing =
        ended.files() == null && spec.stdoutFile() == null && spec.stderrFile() == null;
    // An event without output offsets is for tasks that finish without having run.
    if (ended.delivery() != null || ended.ends() == null || leavesNothing) {
      return false;
    }
    TaskKey task = new TaskKey(ended.job(), ended.tasks().getFirst().from());
    if (!isWaiting(task, ended.incarnation())) {
      waiting.put(task, ended);
      effects.add(
          new HomeEffect.Deliver(books.processOf(task), ended.incarnation(), spec, ended.files()));
    }
    return true;
  }

  private boolean isWaiting(TaskKey task, int incarnation) {
    Ended end = waiting.get(task);
    return end != null && end.incarnation() == incarnation;
  }

  /**
   * Returns the final exit event after a delivery. A successful task fails if its files could not
   * be delivered.
   */
  Decision decide(BooksCommand.Delivered told, Books books, long atMillis) {
    TaskKey task = books.taskOf(told.process());
    // If the lease expired before the host reported the exit, the task may have been placed again.
    boolean counts =
        task != null
            && isWaiting(task, told.incarnation())
            && books.elementOf(task) != null
            && books.elementOf(task).incarnation() == told.incarnation();
    if (!counts) {
      return Decision.NOTHING;
    }
    // The user may have cancelled or restarted the task while its files were delivered.
    TaskState state = books.elementOf(task);
    if (state.again()) {
      waiting.remove(task);
      return new Decision(
          List.of(
              ReportReconciler.restartedByUser(task, state, BooksEvent.Proof.HOST_WORD, atMillis)),
          null);
    }
    Ended end = waiting.get(task);
    Outcome outcome = state.cancelled() ? Outcome.CANCELLED : end.outcome();
    boolean spoilt = told.failure() != null && outcome == Outcome.DONE;
    return new Decision(
        List.of(
            new Ended(
                end.job(),
                end.tasks(),
                spoilt ? Outcome.FAILED : outcome,
                spoilt
                    ? Exit.code(OWN_FAILURE)
                        .withReason(ExitReasons.resultsNotDelivered(told.failure()))
                    : end.exit(),
                end.incarnation(),
                end.host(),
                end.ends(),
                end.startedAt(),
                atMillis,
                told.files() ? null : end.files(),
                new Delivery(told.failure()))),
        null);
  }

  void ended(TaskKey task) {
    waiting.remove(task);
  }
}
