package dev.mosey.policy.home;

import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.job.FrozenBy;
import java.util.List;
import java.util.Objects;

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

  /**
   * Returns the initiator of the freeze for a task that has left its host, or null if the task is
   * not frozen.
   */
  static FrozenBy frozenBy(TaskState task, FrozenBy reportedInitiator) {
    // The user may have thawed the task in the meantime.
    return reportedInitiator == FrozenBy.HAND && !task.hasFreezeRequest()
        ? null
        : reportedInitiator;
  }

  Decision freeze(long jobNumber, List<BooksEvent.Run> tasks) {
    Job job = books.job(jobNumber);
    if (job == null || job.isEnded()) {
      return job == null
          ? HomeCommands.notFound(books, jobNumber)
          : HomeCommands.alreadyFinished(books, jobNumber);
    }
    TaskRangeSet tasksToFreeze = new TaskRangeSet();
    int alreadyRequested = 0;
    for (TaskState task : selectTasks(job, tasks)) {
      boolean canFreeze = task.isPlaced() && !task.cancelled() || isFrozen(task);
      alreadyRequested += task.hasFreezeRequest() ? 1 : 0;
      if (canFreeze && !task.hasFreezeRequest()) {
        tasksToFreeze.add(task.position());
      }
    }
    if (tasksToFreeze.isEmpty() && alreadyRequested == 0) {
      String id = books.home() + "." + jobNumber;
      return Decision.refused(
          "not-running",
          id + " has no running tasks",
          "run 'mosq hold " + id + "' to keep pending tasks from starting");
    }
    if (tasksToFreeze.isEmpty()) {
      return Decision.done(alreadyRequested, List.of());
    }
    return Decision.done(
        tasksToFreeze.size(),
        List.of(
            new BooksEvent.Held(
                jobNumber,
                now.epochMillis(),
                tasksToFreeze.ranges(),
                PendingReasons.FROZEN.text(),
                FrozenBy.HAND)));
  }

  Decision thaw(long jobNumber, List<BooksEvent.Run> tasks) {
    Job job = books.job(jobNumber);
    if (job == null || job.isEnded()) {
      return job == null
          ? HomeCommands.notFound(books, jobNumber)
          : HomeCommands.alreadyFinished(books, jobNumber);
    }
    TaskRangeSet frozenTasks = new TaskRangeSet();
    selectTasks(job, tasks).stream()
        .filter(task -> task.frozen() != null)
        .forEach(task -> frozenTasks.add(task.position()));
    if (frozenTasks.isEmpty()) {
      return Decision.refused(
          "not-frozen",
          books.home() + "." + jobNumber + " has no frozen tasks",
          "run 'mosq listall --state frozen' to see frozen jobs; tasks suspended for a node's owner"
              + " resume automatically");
    }
    return Decision.done(
        frozenTasks.size(),
        List.of(new BooksEvent.Released(jobNumber, now.epochMillis(), frozenTasks.ranges())));
  }

  Decision checkpoint(BooksCommand.Checkpoint command) {
    Job job = books.job(command.job());
    if (job == null || job.isEnded()) {
      return job == null
          ? HomeCommands.notFound(books, command.job())
          : HomeCommands.alreadyFinished(books, command.job());
    }
    if (!job.spec().move().saves()) {
      return Decision.refused(
          "cant-save",
          "cannot checkpoint "
              + books.home()
              + "."
              + command.job()
              + ": its --move mode has no checkpoints",
          Objects.requireNonNullElse(
              LiveDefault.obstacle(job.spec()),
              "submit the job with '--move transparent', or with '--move checkpoint' if the program"
                  + " saves its own state"));
    }
    int count = HomeCommands.placedTasks(job, command.tasks()).size();
    return count == 0
        ? Decision.refused(
            "not-running",
            books.home() + "." + command.job() + " has no running tasks",
            "run 'mosps' to see running tasks")
        : Decision.done(count, List.of());
  }

  private static boolean isFrozen(TaskState task) {
    return task.phase() == TaskState.Phase.WAITING && task.frozen() != null;
  }

  private static List<TaskState> selectTasks(Job job, List<BooksEvent.Run> tasks) {
    List<BooksEvent.Run> selection = HomeCommands.selection(job, tasks);
    return job.taskStates().stream()
        .filter(task ->
            selection.stream().anyMatch(range -> HomeCommands.contains(range, task.position())))
        .toList();
  }
}
