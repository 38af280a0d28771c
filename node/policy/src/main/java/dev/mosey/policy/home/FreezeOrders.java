package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.job.FrozenBy;
import java.util.List;

/**
 * Handles manual freeze, thaw and checkpoint commands.
 *
 * <p>A freeze is a migration without a target. The home first records the request and holds the
 * task, then repeats the order until the host has checkpointed and released the task. A thaw lets
 * the task be placed from the queue again.
 */
final class FreezeOrders {

  private final Books books;
  private final ClockReading now;

  FreezeOrders(Books books, ClockReading now) {
    this.books = books;
    this.now = now;
  }

  /** True if a user has requested a freeze, whether or not it has completed. */
  static boolean isWished(TaskState element) {
    return element.frozen() == FrozenBy.HAND;
  }

  /**
   * Returns the initiator of the freeze for a task that has left its host, or null if the task is
   * not frozen.
   */
  static FrozenBy whoFroze(TaskState element, FrozenBy host) {
    // The user may have thawed the task in the meantime.
    return host == FrozenBy.HAND && !isWished(element) ? null : host;
  }

  Decision freeze(long number, List<BooksEvent.Run> tasks) {
    Job job = books.job(number);
    if (job == null || job.isEnded()) {
      return job == null ? HomeCommands.notFound(books, number) : HomeCommands.ended(books, number);
    }
    TaskRangeSet running = new TaskRangeSet();
    int already = 0;
    for (TaskState element : selected(job, tasks)) {
      boolean can = element.isPlaced() && !element.cancelled() || isFrozen(element);
      already += isWished(element) ? 1 : 0;
      if (can && !isWished(element)) {
        running.add(element.position());
      }
    }
    if (running.isEmpty() && already == 0) {
      String id = books.home() + "." + number;
      return Decision.refused(
          "not-running",
          id + " has no running tasks",
          "run 'mosq hold " + id + "' to keep pending tasks from starting");
    }
    if (running.isEmpty()) {
      return Decision.done(already, List.of());
    }
    return Decision.done(
        running.size(),
        List.of(
            new BooksEvent.Held(
                number,
                now.epochMillis(),
                running.runs(),
                PendingReasons.FROZEN.text(),
                FrozenBy.HAND)));
  }

  Decision thaw(long number, List<BooksEvent.Run> tasks) {
    Job job = books.job(number);
    if (job == null || job.isEnded()) {
      return job == null ? HomeCommands.notFound(books, number) : HomeCommands.ended(books, number);
    }
    TaskRangeSet frozen = new TaskRangeSet();
    selected(job, tasks).stream()
        .filter(element -> element.frozen() != null)
        .forEach(element -> frozen.add(element.position()));
    if (frozen.isEmpty()) {
      return Decision.refused(
          "not-frozen",
          books.home() + "." + number + " has no frozen tasks",
          "run 'mosq listall --state frozen' to see frozen jobs; tasks suspended for a node's owner"
              + " resume automatically");
    }
    return Decision.done(
        frozen.size(), List.of(new BooksEvent.Released(number, now.epochMillis(), frozen.runs())));
  }

  Decision save(BooksCommand.Save save) {
    Job job = books.job(save.job());
    if (job == null || job.isEnded()) {
      return job == null
          ? HomeCommands.notFound(books, save.job())
          : HomeCommands.ended(books, save.job());
    }
    if (!job.spec().move().saves()) {
      return Decision.refused(
          "cant-save",
          "cannot checkpoint "
              + books.home()
              + "."
              + save.job()
              + ": its --move mode has no checkpoints",
          "submit the job with '--move live', or with '--move checkpoint' if the program saves its"
              + " own state");
    }
    int count = HomeCommands.placed(job, save.tasks()).size();
    return count == 0
        ? Decision.refused(
            "not-running",
            books.home() + "." + save.job() + " has no running tasks",
            "run 'mosps' to see running tasks")
        : Decision.done(count, List.of());
  }

  private static boolean isFrozen(TaskState element) {
    return element.phase() == TaskState.Phase.WAITING && element.frozen() != null;
  }

  private static List<TaskState> selected(Job job, List<BooksEvent.Run> tasks) {
    List<BooksEvent.Run> selection = HomeCommands.selection(job, tasks);
    return job.elements().stream()
        .filter(e -> selection.stream().anyMatch(run -> HomeCommands.contains(run, e.position())))
        .toList();
  }
}
