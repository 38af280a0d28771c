package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import java.io.Closeable;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.AbstractScheduler;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.actor.SchedulerException;
import org.apache.pekko.actor.SchedulerTask;
import org.apache.pekko.event.LoggingAdapter;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/**
 * A Pekko scheduler backed by the JDK's timer, whose single thread wakes only when a task is due.
 * Pekko's default scheduler wakes on every tick, which at the usual 10 ms costs over 0.5% of a core
 * per actor system, and it fires up to two ticks late.
 *
 * <p>Timers whose interval is a multiple of 250 ms are aligned across both of a node's actor
 * systems, because wake-ups dominate the CPU time of an idle node.
 */
public final class ExactScheduler extends AbstractScheduler implements Closeable {
  private static final double MOST_A_SECOND = 1_000;
  private static final long TOGETHER_NANOS = 250_000_000;

  private final ScheduledThreadPoolExecutor timers;
  private final Set<Runnable> inAnyCase = ConcurrentHashMap.newKeySet();

  /** Returns the next due time of a periodic task that was due at {@code last} and has just run. */
  static long due(long intervalNanos, long now, long last) {
    if (intervalNanos > 0 && intervalNanos % TOGETHER_NANOS == 0) {
      long due = now + intervalNanos;
      return due - Math.floorMod(due, TOGETHER_NANOS);
    }
    return last + intervalNanos;
  }

  /**
   * Returns the delay of a one-shot task. Aligns the tasks that Pekko Cluster reschedules for its
   * periodic work.
   */
  static long delay(Runnable task, long nanos, long now) {
    return task instanceof SchedulerTask ? due(nanos, now, now) - now : nanos;
  }

  private record Due(Runnable task, ExecutionContext where) implements Runnable {
    @Override
    public void run() {
      where.execute(task);
    }
  }

  /**
   * A periodic task. Runs never overlap: the next is scheduled when the current one finishes, even
   * if several are overdue.
   */
  private final class Repeated implements Runnable, Cancellable {
    private final Runnable task;
    private final ExecutionContext where;
    private final long intervalNanos;
    private final boolean catchesUp;
    private long dueNanos;
    private Future<?> next;
    private boolean cancelled;

    Repeated(
        Runnable task,
        ExecutionContext where,
        FiniteDuration delay,
        FiniteDuration interval,
        boolean catchesUp) {
      this.task = task;
      this.where = where;
      this.intervalNanos = interval.toNanos();
      this.catchesUp = catchesUp;
      this.dueNanos = System.nanoTime() + delay.toNanos();
    }

    @Override
    public void run() {
      task.run();
      long now = System.nanoTime();
      dueNanos = due(intervalNanos, now, catchesUp ? dueNanos : now);
      try {
        next(Math.max(dueNanos - now, 0));
      } catch (IllegalStateException ended) {
        // The actor system has terminated, so stop repeating.
      }
    }

    synchronized void next(long delayNanos) {
      if (!cancelled) {
        next = start(new Due(this, where), delayNanos);
      }
    }

    @Override
    public synchronized boolean cancel() {
      boolean first = !cancelled;
      cancelled = true;
      next.cancel(false);
      return first;
    }

    @Override
    public synchronized boolean isCancelled() {
      return cancelled;
    }
  }

  private record Handle(Future<?> future) implements Cancellable {
    @Override
    public boolean cancel() {
      return future.cancel(false);
    }

    @Override
    public boolean isCancelled() {
      return future.isCancelled();
    }
  }

  /** Called by Pekko through reflection; see {@code pekko.scheduler.implementation}. */
  public ExactScheduler(Config config, LoggingAdapter log, ThreadFactory threads) {
    timers = new ScheduledThreadPoolExecutor(1, threads);
    timers.setRemoveOnCancelPolicy(true);
    timers.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /** Implements Pekko's {@code scheduleAtFixedRate}. The deprecation applies only to callers. */
  @Override
  @SuppressWarnings("deprecation")
  public Cancellable schedule(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext where) {
    return repeat(new Repeated(task, where, delay, interval, true), delay);
  }

  @Override
  public Cancellable scheduleWithFixedDelay(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext where) {
    return repeat(new Repeated(task, where, delay, interval, false), delay);
  }

  private static Cancellable repeat(Repeated repeated, FiniteDuration delay) {
    repeated.next(delay.toNanos());
    return repeated;
  }

  @Override
  public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext where) {
    Runnable due = new Due(task, where);
    if (task instanceof Scheduler.TaskRunOnClose) {
      inAnyCase.add(task);
      due =
          () -> {
            if (inAnyCase.remove(task)) {
              where.execute(task);
            }
          };
    }
    try {
      return new Handle(start(due, delay(task, delay.toNanos(), System.nanoTime())));
    } catch (IllegalStateException ended) {
      inAnyCase.remove(task);
      throw ended;
    }
  }

  private Future<?> start(Runnable due, long delayNanos) {
    try {
      return timers.schedule(due, delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException closed) {
      // Pekko expects this exception after the actor system has terminated.
      SchedulerException known = new SchedulerException("the scheduler is shut down");
      known.addSuppressed(closed);
      throw new IllegalStateException(known.getMessage(), known);
    }
  }

  @Override
  public double maxFrequency() {
    return MOST_A_SECOND;
  }

  /** Stops the timer thread and runs the pending {@code TaskRunOnClose} tasks. */
  @Override
  public void close() {
    timers.shutdownNow();
    for (Runnable task : List.copyOf(inAnyCase)) {
      if (inAnyCase.remove(task)) {
        task.run();
      }
    }
  }
}
