package dev.mosey.node.user;

import dev.mosey.node.user.Users.Work;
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
  private static final int AT_ONCE = 4;

  /** A user with this many stuck operations cannot start new ones. */
  private static final int STUCK_MAX = 2;

  /** Shorter timeouts are not extended, even if the operation is making progress. */
  private static final long SHORT_NANOS = 1_000_000_000;

  private final long patienceNanos;
  private final ExecutorService threads = Executors.newCachedThreadPool(Acting::new);
  private final Map<Integer, Lane> lanes = new ConcurrentHashMap<>();

  UserThreads(Duration patience) {
    this.patienceNanos = patience.toNanos();
  }

  /**
   * One user's concurrency limit, and the number of operations that timed out but are still
   * running.
   */
  private record Lane(Semaphore places, AtomicInteger stuck) {}

  /** A pool thread and the account whose credentials it currently has. */
  private static final class Acting extends Thread {
    private Account account;

    Acting(Runnable work) {
      super(work, "user-files");
      setDaemon(true);
    }
  }

  static Account nameless(int user, int group) {
    return new Account("#" + user, user, group, List.of(), Path.of("/"), "");
  }

  <T> T as(Account account, Work<T> work) throws IOException {
    return as(account, patienceNanos, work);
  }

  <T> T as(Account account, long patienceNanos, Work<T> work) throws IOException {
    if (Thread.currentThread() instanceof Acting acting && acting.account != null) {
      if (acting.account.user() != account.user()) {
        throw new IllegalStateException(
            "this thread is already acting as user " + acting.account.name());
      }
      return work.done();
    }
    Lane lane =
        lanes.computeIfAbsent(
            account.user(), user -> new Lane(new Semaphore(AT_ONCE), new AtomicInteger()));
    CompletableFuture<Acting> begun = new CompletableFuture<>();
    CompletableFuture<T> done = new CompletableFuture<>();
    try {
      boolean hangs = lane.stuck.get() >= STUCK_MAX;
      if (hangs || !lane.places.tryAcquire(patienceNanos, TimeUnit.NANOSECONDS)) {
        throw new IOException(
            "earlier file operations of user " + account.name() + " are still blocked");
      }
      threads.execute(
          () -> {
            try {
              act(account, work, begun, done);
            } finally {
              lane.places.release();
            }
          });
      return await(begun.get(), done, patienceNanos);
    } catch (TimeoutException late) {
      lane.stuck.incrementAndGet();
      done.whenComplete((result, failure) -> lane.stuck.decrementAndGet());
      throw new IOException(
          "file access timed out; the path may be a named pipe or on a hung file system", late);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    } catch (ExecutionException e) {
      throw failure(e.getCause());
    }
  }

  private static <T> void act(
      Account account, Work<T> work, CompletableFuture<Acting> begun, CompletableFuture<T> done) {
    Acting acting = (Acting) Thread.currentThread();
    acting.account = account;
    begun.complete(acting);
    T result = null;
    Throwable failure = null;
    try {
      ThreadCredentials.take(account.user(), account.group(), account.groups());
      result = work.done();
    } catch (Throwable e) { // Every failure is passed to the caller.
      failure = e;
    }
    boolean isItself = ThreadCredentials.giveBack();
    acting.account = null;
    if (failure == null) {
      done.complete(result);
    } else {
      done.completeExceptionally(failure);
    }
    if (!isItself) {
      // The pool replaces this thread.
      throw new IllegalStateException("cannot restore the daemon's credentials");
    }
  }

  private static <T> T await(Acting acting, CompletableFuture<T> done, long patienceNanos)
      throws TimeoutException, InterruptedException, ExecutionException {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long used = -1;
    while (true) {
      try {
        return done.get(patienceNanos, TimeUnit.NANOSECONDS);
      } catch (TimeoutException late) {
        // Keep waiting while the thread uses CPU time, as in a large copy. A blocked thread uses
        // none.
        long now = threads.getThreadCpuTime(acting.threadId());
        if (now == used || patienceNanos < SHORT_NANOS) {
          throw late;
        }
        used = now;
      }
    }
  }

  /** Rethrows an operation's unchecked failure, or returns any other failure as an IOException. */
  private static IOException failure(Throwable cause) {
    return switch (cause) {
      case IOException e -> e;
      case RuntimeException e -> throw e;
      case Error e -> throw e;
      case Throwable other -> new IOException(other);
    };
  }
}
