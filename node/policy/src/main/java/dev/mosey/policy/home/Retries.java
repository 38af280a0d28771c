package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Decides a user's request to run tasks again. */
record Retries(Books books, HomeLinks links, ClockReading now) {
  Decision decide(BooksCommand.Retry retry) {
    Job job = books.job(retry.job());
    if (job == null) {
      return HomeCommands.notFound(books, retry.job());
    }
    if (job.spec().attached() != null) {
      return Decision.refused(
          "not-attached",
          "cannot retry " + books.home() + "." + job.number() + ": the job was started by mosrun",
          "run the mosrun command again");
    }
    TaskRangeSet tasks = select(job, retry);
    if (tasks.isEmpty()) {
      return retry.update() == null
          ? Decision.done(0, List.of())
          : Decision.refused(
              "not-pending",
              books.home() + "." + job.number() + " has no tasks to retry, and was not changed",
              "use 'mosq update' for an unfinished job, or add --running to restart it");
    }
    if (books.liveTasks() + tasks.size() > books.limits().tasksMax()
        || (job.isEnded() && books.liveJobs() >= books.limits().jobsMax())) {
      return Decision.refused(
          "too-many",
          "the queue of " + books.home() + " is full: " + books.liveTasks() + " tasks",
          "wait until some tasks have finished");
    }
    UserQuota quota = new UserQuota(books, links);
    Decision refusal =
        quota.checkTimeLimit(retry.update() == null ? job.spec() : retry.update().spec());
    if (refusal == null) {
      // Running tasks do not count, so that a job can always requeue itself.
      int runningTasks = HomeCommands.placedTasks(job, tasks.ranges()).size();
      refusal = quota.checkPendingTasks(job.spec().user(), tasks.size() - runningTasks);
    }
    if (refusal != null) {
      return refusal;
    }
    List<BooksEvent> events = new ArrayList<>();
    events.add(
        new BooksEvent.Retried(
            job.number(),
            tasks.ranges(),
            now.epochMillis(),
            retry.includeRunning() ? true : null,
            retry.attempts()));
    if (retry.update() != null) {
      Decision update = new UpdateAdmission(books, links, now).decide(job, retry.update(), tasks);
      if (update.reply() instanceof BooksReply.Refused) {
        return update;
      }
      events.addAll(update.events());
    }
    if (retry.held()) {
      // Only a hold on the whole job covers tasks that have yet to leave their hosts.
      boolean holdsJob = retry.includeRunning() || job.isEnded();
      events.add(
          new BooksEvent.Held(
              job.number(), now.epochMillis(), holdsJob ? null : tasks.ranges(), /* why= */ null));
    }
    return Decision.done(tasks.size(), events);
  }

  private static TaskRangeSet select(Job job, BooksCommand.Retry retry) {
    Predicate<RecordedExit> shouldRetry =
        exit ->
            !retry.failedOnly()
                || FailureLimit.isFailure(exit.outcome())
                || FailureLimit.hasCancelled(exit);
    TaskRangeSet tasks = new TaskRangeSet();
    job.tasksByExit()
        .forEach((exit, ranges) -> {
          if (shouldRetry.test(exit)) {
            ranges.ranges().forEach(tasks::add);
          }
        });
    for (TaskState task : job.taskStates()) {
      if ((task.ending() != null && shouldRetry.test(task.ending()))
          || (retry.includeRunning() && task.isPlaced() && !task.again())) {
        tasks.add(task.position());
      }
    }
    return tasks.intersect(TaskRangeSet.of(HomeCommands.selection(job, retry.tasks())));
  }
}
