package dev.mosey.node.user;

import dev.mosey.linux.ThreadCredentials;
import dev.mosey.node.user.Users.FileOperation;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A thread pool that runs file operations with a user's credentials. An operation that blocks, for
 * example on a named pipe without a writer, ties up only that user's few threads, and its caller
 * gets a timeout.
 */
final class UserThreads {
  private static final int THREADS_PER_USER = 4;

  /** A user with this many stuck operations cannot start new ones. */
  private static final int STUCK_MAX = 2;

  /** Shorter timeouts are not extended, even if the operation is making progress. */
  private static final long SHORT_TIMEOUT_NANOS = 1_000_000_000;

  private final long timeoutNanos;
  private final ExecutorService executor = Executors.newCachedThreadPool(WorkerThread::new);
  private final Map<Integer, UserLimiter> limiters = new ConcurrentHashMap<>();

  private final Map<Account, FileHelper> helpers = new ConcurrentHashMap<>();
  private final ScheduledThreadPoolExecutor rootThread =
      new ScheduledThreadPoolExecutor(
          1, Thread.ofPlatform().daemon().name("user-helpers").factory());

  UserThreads(Duration timeout) {
    this.timeoutNanos = timeout.toNanos();
    // A thread that was started on demand would inherit a user's credentials.
    rootThread.prestartCoreThread();
  }

  /** Returns the helper of the user for whom this thread acts, or null if it acts for none. */
  static FileHelper currentHelper() {
    return Thread.currentThread() instanceof WorkerThread worker ? worker.helper : null;
  }

  /**
   * One user's concurrency limit, and the number of operations that timed out but are still
   * running.
   */
  private record UserLimiter(Semaphore permits, AtomicInteger stuckCount) {}

  /** A pool thread and the account whose credentials it currently has. */
  private static final class WorkerThread extends Thread {
    private Account account;
    private FileHelper helper;

    WorkerThread(Runnable operation) {
      super(operation, "user-files");
      setDaemon(true);
    }
  }

  static Account accountForIds(int uid, int gid) {
    return new Account("#" + uid, uid, gid, List.of(), Path.of("/"), "");
  }

  <T> T callAs(Account account, FileOperation<T> operation) throws IOException {
    return callAs(account, timeoutNanos, operation);
  }

  <T> T callAs(Account account, long timeoutNanos, FileOperation<T> operation) throws IOException {
    if (Thread.currentThread() instanceof WorkerThread worker && worker.account != null) {
      if (worker.account.uid() != account.uid()) {
        throw new IllegalStateException(
            "this thread is already acting as user " + worker.account.name());
      }
      return operation.execute();
    }
    UserLimiter limiter =
        limiters.computeIfAbsent(
            account.uid(),
            uid -> new UserLimiter(new Semaphore(THREADS_PER_USER), new AtomicInteger()));
    CompletableFuture<WorkerThread> workerFuture = new CompletableFuture<>();
    CompletableFuture<T> resultFuture = new CompletableFuture<>();
    try {
      boolean isStuck = limiter.stuckCount.get() >= STUCK_MAX;
      if (isStuck || !limiter.permits.tryAcquire(timeoutNanos, TimeUnit.NANOSECONDS)) {
        throw new IOException(
            "earlier file operations of user " + account.name() + " are still blocked");
      }
      executor.execute(() -> {
        try {
          runOperation(account, operation, workerFuture, resultFuture);
        } finally {
          limiter.permits.release();
        }
      });
      return await(workerFuture.get(), resultFuture, timeoutNanos);
    } catch (TimeoutException e) {
      limiter.stuckCount.incrementAndGet();
      resultFuture.whenComplete((result, failure) -> limiter.stuckCount.decrementAndGet());
      throw new IOException(
          "file access timed out; the path may be a named pipe or on a hung file system", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    } catch (ExecutionException e) {
      throw propagate(e.getCause());
    }
  }

  private <T> void runOperation(
      Account account,
      FileOperation<T> operation,
      CompletableFuture<WorkerThread> workerFuture,
      CompletableFuture<T> resultFuture) {
    WorkerThread worker = (WorkerThread) Thread.currentThread();
    worker.account = account;
    worker.helper = helpers.computeIfAbsent(account, key -> new FileHelper(key, this, rootThread));
    workerFuture.complete(worker);
    T result = null;
    Throwable failure = null;
    try {
      ThreadCredentials.assume(account.uid(), account.gid(), account.groups());
      result = operation.execute();
    } catch (Throwable e) { // Every failure is passed to the caller.
      failure = e;
    }
    boolean isRestored = ThreadCredentials.restore();
    worker.account = null;
    worker.helper = null;
    if (failure == null) {
      resultFuture.complete(result);
    } else {
      resultFuture.completeExceptionally(failure);
    }
    if (!isRestored) {
      // The pool replaces this thread.
      throw new IllegalStateException("cannot restore the daemon's credentials");
    }
  }

  private static <T> T await(
      WorkerThread worker, CompletableFuture<T> resultFuture, long timeoutNanos)
      throws TimeoutException, InterruptedException, ExecutionException {
    ThreadMXBean threadBean = ManagementFactory.getThreadMXBean();
    long lastCpuNanos = -1;
    while (true) {
      try {
        return resultFuture.get(timeoutNanos, TimeUnit.NANOSECONDS);
      } catch (TimeoutException e) {
        // Keep waiting while the thread uses CPU time, as in a large copy. A blocked thread uses
        // none.
        long cpuNanos = threadBean.getThreadCpuTime(worker.threadId());
        if (cpuNanos == lastCpuNanos || timeoutNanos < SHORT_TIMEOUT_NANOS) {
          throw e;
        }
        lastCpuNanos = cpuNanos;
      }
    }
  }

  /** Rethrows an operation's unchecked failure, or returns any other failure as an IOException. */
  private static IOException propagate(Throwable cause) {
    return switch (cause) {
      case IOException e -> e;
      case RuntimeException e -> throw e;
      case Error e -> throw e;
      case Throwable other -> new IOException(other);
    };
  }
}
