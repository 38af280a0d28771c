package dev.mosey.policy.home;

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
 * Jobs that can begin nowhere any more, because their home can't read what they name: whatever
 * waits of them ends. Nothing of it is journalled: who is tried again finds it out anew.
 */
final class LostInputs {
  private final Map<Long, Reason> reasons = new TreeMap<>();

  LostInputs copy() {
    LostInputs copy = new LostInputs();
    copy.reasons.putAll(reasons);
    return copy;
  }

  void lost(long job, Reason why) {
    reasons.put(job, why);
  }

  boolean has(long job) {
    return reasons.containsKey(job);
  }

  void forget(long job) {
    reasons.remove(job);
  }

  /** The ends of all that waits in vain. */
  List<BooksEvent> ends(Books books, ClockReading now) {
    List<BooksEvent> events = new ArrayList<>();
    reasons.forEach(
        (number, why) -> {
          Job job = books.job(number);
          if (job != null && !job.waiting().isEmpty()) {
            Exit exit = Exit.code(PendingDeliveries.OWN_FAILURE).withReason(why);
            events.addAll(HomeCommands.endWaiting(job, job.waiting(), Outcome.FAILED, exit, now));
          }
        });
    return events;
  }
}
