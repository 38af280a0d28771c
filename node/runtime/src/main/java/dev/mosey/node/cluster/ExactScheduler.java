package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import java.io.Closeable;
import java.time.Duration;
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
  private static final double FREQUENCY_MAX_HZ = 1_000;
  private static final long ALIGNMENT_NANOS = 250_000_000;

  /** A prime, so that a shortened interval has no short common period with the aligned timers. */
  private static final int DRIFT_DIVISOR = 73;

  private final ScheduledThreadPoolExecutor timers;
  private final Set<Runnable> runOnCloseTasks = ConcurrentHashMap.newKeySet();

  /** Shortens an interval by about 1%, so that its timer drifts relative to the aligned timers. */
  public static Duration unaligned(Duration interval) {
    return interval.minus(interval.dividedBy(DRIFT_DIVISOR));
  }

  /**
   * Returns the next due time of a periodic task that was due at {@code lastDueNanos} and has just
   * run.
   */
  static long nextDueNanos(long intervalNanos, long nowNanos, long lastDueNanos) {
    if (intervalNanos > 0 && intervalNanos % ALIGNMENT_NANOS == 0) {
      long unalignedNanos = nowNanos + intervalNanos;
      return unalignedNanos - Math.floorMod(unalignedNanos, ALIGNMENT_NANOS);
    }
    return lastDueNanos + intervalNanos;
  }

  /**
   * Returns the delay of a one-shot task. Aligns the tasks that Pekko Cluster reschedules for its
   * periodic work.
   */
  static long alignedDelayNanos(Runnable task, long nanos, long nowNanos) {
    return task instanceof SchedulerTask
        ? nextDueNanos(nanos, nowNanos, nowNanos) - nowNanos
        : nanos;
  }

  private record Dispatch(Runnable task, ExecutionContext executor) implements Runnable {
    @Override
    public void run() {
      executor.execute(task);
    }
  }

  /**
   * A periodic task. Runs never overlap: the next is scheduled when the current one finishes, even
   * if several are overdue.
   */
  private final class PeriodicTask implements Runnable, Cancellable {
    private final Runnable task;
    private final ExecutionContext executor;
    private final long intervalNanos;
    private final boolean fixedRate;
    private long dueNanos;
    private Future<?> nextRun;
    private boolean cancelled;

    PeriodicTask(
        Runnable task,
        ExecutionContext executor,
        FiniteDuration delay,
        FiniteDuration interval,
        boolean fixedRate) {
      this.task = task;
      this.executor = executor;
      this.intervalNanos = interval.toNanos();
      this.fixedRate = fixedRate;
      this.dueNanos = System.nanoTime() + delay.toNanos();
    }

    @Override
    public void run() {
      task.run();
      long nowNanos = System.nanoTime();
      dueNanos = nextDueNanos(intervalNanos, nowNanos, fixedRate ? dueNanos : nowNanos);
      try {
        scheduleNext(Math.max(dueNanos - nowNanos, 0));
      } catch (IllegalStateException e) {
        // The actor system has terminated, so stop repeating.
      }
    }

    synchronized void scheduleNext(long delayNanos) {
      if (!cancelled) {
        nextRun = startTimer(new Dispatch(this, executor), delayNanos);
      }
    }

    @Override
    public synchronized boolean cancel() {
      boolean wasActive = !cancelled;
      cancelled = true;
      nextRun.cancel(false);
      return wasActive;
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
  public ExactScheduler(Config config, LoggingAdapter log, ThreadFactory threadFactory) {
    timers = new ScheduledThreadPoolExecutor(1, threadFactory);
    timers.setRemoveOnCancelPolicy(true);
    timers.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /** Implements Pekko's {@code scheduleAtFixedRate}. The deprecation applies only to callers. */
  @Override
  @SuppressWarnings("deprecation")
  public Cancellable schedule(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext executor) {
    return startPeriodic(new PeriodicTask(task, executor, delay, interval, true), delay);
  }

  @Override
  public Cancellable scheduleWithFixedDelay(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext executor) {
    return startPeriodic(new PeriodicTask(task, executor, delay, interval, false), delay);
  }

  private static Cancellable startPeriodic(PeriodicTask periodicTask, FiniteDuration delay) {
    periodicTask.scheduleNext(delay.toNanos());
    return periodicTask;
  }

  @Override
  public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext executor) {
    Runnable dispatch = new Dispatch(task, executor);
    if (task instanceof Scheduler.TaskRunOnClose) {
      runOnCloseTasks.add(task);
      dispatch =
          () -> {
            if (runOnCloseTasks.remove(task)) {
              executor.execute(task);
            }
          };
    }
    try {
      return new Handle(
          startTimer(dispatch, alignedDelayNanos(task, delay.toNanos(), System.nanoTime())));
    } catch (IllegalStateException e) {
      runOnCloseTasks.remove(task);
      throw e;
    }
  }

  private Future<?> startTimer(Runnable dispatch, long delayNanos) {
    try {
      return timers.schedule(dispatch, delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      // Pekko expects this exception after the actor system has terminated.
      SchedulerException cause = new SchedulerException("the scheduler is shut down");
      cause.addSuppressed(e);
      throw new IllegalStateException(cause.getMessage(), cause);
    }
  }

  @Override
  public double maxFrequency() {
    return FREQUENCY_MAX_HZ;
  }

  /** Stops the timer thread and runs the pending {@code TaskRunOnClose} tasks. */
  @Override
  public void close() {
    timers.shutdownNow();
    for (Runnable task : List.copyOf(runOnCloseTasks)) {
      if (runOnCloseTasks.remove(task)) {
        task.run();
      }
    }
  }
}
