package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks jobs whose input blobs are unreadable at the home, and fails their pending tasks. The
 * state is not durable: a retried job detects the loss again.
 */
final class LostInputs {
  private final Map<Long, Reason> reasons = new TreeMap<>();

  LostInputs copy() {
    LostInputs copy = new LostInputs();
    copy.reasons.putAll(reasons);
    return copy;
  }

  void add(long job, Reason reason) {
    reasons.put(job, reason);
  }

  boolean contains(long job) {
    return reasons.containsKey(job);
  }

  void remove(long job) {
    reasons.remove(job);
  }

  /** Returns the events that fail the pending tasks of these jobs. */
  List<BooksEvent> failPendingTasks(Books books, ClockReading now) {
    List<BooksEvent> events = new ArrayList<>();
    reasons.forEach((jobNumber, reason) -> {
      Job job = books.job(jobNumber);
      if (job != null && !job.waiting().isEmpty()) {
        Exit exit = Exit.code(PendingDeliveries.FILE_ERROR_EXIT_CODE).withReason(reason);
        events.addAll(
            HomeCommands.finishPendingTasks(job, job.waiting(), Outcome.FAILED, exit, now));
      }
    });
    return events;
  }
}
