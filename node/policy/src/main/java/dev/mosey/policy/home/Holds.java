package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.ArrayList;
import java.util.List;

/** Holds and releases jobs and array tasks. Replies count only the tasks that change. */
final class Holds {
  private Holds() {}

  static Decision hold(Job job, List<Run> tasks, ClockReading now) {
    if (job.isHeld()) {
      return Decision.done(0, List.of());
    }
    TaskRangeSet newlyHeld = job.waiting().intersect(selection(job, tasks)).minus(job.heldTasks());
    if (tasks == null) {
      return Decision.done(
          newlyHeld.size(), List.of(new BooksEvent.Held(job.number(), now.epochMillis())));
    }
    return Decision.done(newlyHeld.size(), holdEvents(job, newlyHeld, now));
  }

  static Decision release(Job job, List<Run> tasks, ClockReading now) {
    TaskRangeSet selection = selection(job, tasks);
    TaskRangeSet released = (job.isHeld() ? job.waiting() : job.heldTasks()).intersect(selection);
    boolean hasLosses = false;
    for (TaskState task : job.taskStates()) {
      hasLosses |= !task.losses().isEmpty();
      if (task.frozen() != null && selection.contains(task.position())) {
        released.add(task.position());
      }
    }
    if (released.isEmpty() && (tasks != null || !(job.isHeld() || hasLosses))) {
      return Decision.done(0, List.of());
    }
    if (tasks != null && job.isHeld()) {
      return Decision.done(released.size(), splitHold(job, released, now));
    }
    return Decision.done(
        released.size(),
        List.of(
            new BooksEvent.Released(
                job.number(), now.epochMillis(), tasks == null ? null : released.ranges())));
  }

  /** Replaces the hold on a whole job with holds on the tasks that are not released. */
  private static List<BooksEvent> splitHold(Job job, TaskRangeSet released, ClockReading now) {
    List<BooksEvent> events = new ArrayList<>();
    events.add(new BooksEvent.Released(job.number(), now.epochMillis()));
    events.addAll(holdEvents(job, job.waiting().minus(released), now));
    // Releasing the job also thaws its tasks.
    for (TaskState task : job.taskStates()) {
      if (task.hasFreezeRequest() && !released.contains(task.position())) {
        events.add(
            new BooksEvent.Held(
                job.number(),
                now.epochMillis(),
                List.of(Run.of(task.position())),
                PendingReasons.FROZEN.text(),
                task.frozen()));
      }
    }
    return events;
  }

  private static List<BooksEvent> holdEvents(Job job, TaskRangeSet tasks, ClockReading now) {
    return tasks.isEmpty()
        ? List.of()
        : List.of(
            new BooksEvent.Held(job.number(), now.epochMillis(), tasks.ranges(), /* why= */ null));
  }

  private static TaskRangeSet selection(Job job, List<Run> tasks) {
    return TaskRangeSet.of(HomeCommands.selection(job, tasks));
  }
}
