package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.spread.Slots;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/**
 * Decides a request for a number of slots. Each slot is a new task at the end of the job's array,
 * so that it has its own accounting record, and a job without slots is simply finished.
 */
@NullMarked
record SlotRequests(Books books, HomeLinks links, ClockReading now) {
  Decision decide(BooksCommand.SetSlots request) {
    Job job = books.job(request.job());
    if (job == null) {
      return HomeCommands.notFound(books, request.job());
    }
    if (!job.spec().options().isSpread()) {
      return Decision.refused(
          "bad-request", books.home() + "." + job.number() + " was not started by mosrun --spread");
    }
    int missing = request.count() - (job.size() - job.endedCount());
    if (missing < 0) {
      return withdraw(job, -missing);
    }
    JobSpec spec =
        job.spec().toBuilder()
            .array(Slots.arrayOf(job.size() + missing))
            .resources(job.spec().resources().with(Resources.MEMORY_MB, request.memoryMb()))
            .not(request.excluded())
            .build();
    if (spec.equals(job.spec()) || (missing == 0 && job.waiting().isEmpty())) {
      return Decision.done(0, List.of());
    }
    if (books.liveTasks() + missing > books.limits().tasksMax()
        || (job.isEnded() && books.liveJobs() >= books.limits().jobsMax())) {
      return Decision.refused("too-many", "the queue of " + books.home() + " is full");
    }
    UserQuota quota = new UserQuota(books, links);
    Decision refusal = quota.checkTaskSize(spec);
    if (refusal == null) {
      refusal = quota.checkPendingTasks(spec.user(), missing);
    }
    return refusal != null
        ? refusal
        : Decision.done(
            missing, List.of(new BooksEvent.Updated(job.number(), spec, now.epochMillis())));
  }

  /** Running slots end on their own once they are idle. */
  private Decision withdraw(Job job, int count) {
    TaskRangeSet withdrawn = new TaskRangeSet();
    job.waiting().ranges().stream()
        .flatMapToInt(range -> IntStream.rangeClosed(range.from(), range.to()))
        .skip(Math.max(0, job.waiting().size() - count))
        .forEach(withdrawn::add);
    return Decision.done(
        withdrawn.size(),
        HomeCommands.finishPendingTasks(job, withdrawn, Outcome.DONE, /* exit= */ null, now));
  }
}
