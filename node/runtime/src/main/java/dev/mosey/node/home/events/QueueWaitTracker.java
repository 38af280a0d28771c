package dev.mosey.node.home.events;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.DoubleStream;

/**
 * Measures how long each task was runnable before it was placed on a host. Holds, dependencies,
 * begin times and retry delays do not count. The job records do not keep the time at which a task
 * was released or its dependency was met, so this class does, in memory. After a restart, waits are
 * therefore measured from the time the job records were opened.
 */
public final class QueueWaitTracker {
  private final Books books;
  private final LongSupplier wallClock;
  private final long openedAtMillis;

  /**
   * When tasks were last unblocked, by job. Each entry of the inner map applies from its position
   * up to the next entry, so a whole array needs only one.
   */
  private final Map<Long, TreeMap<Integer, Long>> unblockedAt = new HashMap<>();

  private DoubleStream.Builder waits = DoubleStream.builder();

  public QueueWaitTracker(Books books, LongSupplier wallClock) {
    this.books = books;
    this.wallClock = wallClock;
    this.openedAtMillis = wallClock.getAsLong();
  }

  /** Must be called before the event is applied to the job records. */
  public void beforeEvent(BooksEvent event) {
    Job job = books.job(event.job());
    if (job == null) {
      return;
    }
    switch (event) {
      case BooksEvent.Placed e -> onPlaced(job, e);
      case BooksEvent.Released e -> unblock(job, e.tasks(), e.at());
      case BooksEvent.SingletonChecked e -> unblock(job, /* tasks= */ null, wallClock.getAsLong());
      case BooksEvent.Updated e when job.ready().isEmpty() || job.spec().beginMillis() > e.at() ->
          unblock(job, /* tasks= */ null, e.at());
      case BooksEvent.DependencyMet e -> unblock(job, e.tasks(), wallClock.getAsLong());
      case BooksEvent.Cleared e when job.heldTasks().contains(e.task()) ->
          unblock(job, List.of(Run.of(e.task())), e.at());
      case BooksEvent.Ended e when finishesJob(job, e) -> unblockedAt.remove(job.number());
      case BooksEvent other -> {}
    }
  }

  /** Returns the waits, in seconds, of the tasks that were placed since the last call. */
  public DoubleStream drainWaits() {
    DoubleStream result = waits.build();
    waits = DoubleStream.builder();
    return result;
  }

  private static boolean finishesJob(Job job, BooksEvent.Ended event) {
    return job.endedCount() + event.tasks().stream().mapToInt(Run::size).sum() >= job.size();
  }

  private void unblock(Job job, List<Run> tasks, long atMillis) {
    TreeMap<Integer, Long> times =
        unblockedAt.computeIfAbsent(job.number(), _ -> new TreeMap<>(Map.of(0, 0L)));
    for (Run range : tasks == null ? List.of(new Run(0, job.size() - 1)) : tasks) {
      int next = range.to() + 1;
      times.put(next, times.floorEntry(next).getValue());
      times.subMap(range.from(), next).clear();
      times.put(range.from(), atMillis);
    }
  }

  private void onPlaced(Job job, BooksEvent.Placed placed) {
    long jobRunnableMillis =
        Math.max(openedAtMillis, Math.max(job.submittedAt(), job.spec().beginMillis()));
    TreeMap<Integer, Long> times = unblockedAt.get(job.number());
    for (Run range : placed.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        long runnableMillis = jobRunnableMillis;
        if (times != null) {
          runnableMillis = Math.max(runnableMillis, times.floorEntry(position).getValue());
        }
        TaskState task = job.taskState(position);
        if (task != null) {
          runnableMillis =
              Math.max(runnableMillis, Math.max(task.sinceMillis(), task.notBeforeMillis()));
        }
        waits.add(Math.max(0, placed.at() - runnableMillis) / 1e3);
      }
    }
  }
}
