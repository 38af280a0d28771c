package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Implements group commit: one thread writes all queued commits with a single sync, then completes
 * their futures. The writer stops permanently after a failed write, because retrying a failed sync
 * cannot reveal whether data was lost.
 */
public final class GroupCommitWriter implements AutoCloseable {
  /** The storage engine that writes the groups. */
  public interface Sink {
    /**
     * Throws if this many bytes cannot be written now. This is not fatal, because no write was
     * attempted.
     */
    void admit(long bytes);

    /** Writes and syncs a group of commits. Throws if durability is uncertain. */
    void write(List<Commit> group);
  }

  private record PendingCommit(Commit commit, CompletableFuture<Void> future) {}

  private static final PendingCommit STOP =
      new PendingCommit(new Commit(), new CompletableFuture<>());

  private final Sink sink;
  private final StoreSettings.Books settings;
  private final String name;
  private final LinkedBlockingQueue<PendingCommit> queue;
  private final AtomicLong queuedBytes = new AtomicLong();
  private final CompletableFuture<StoreException> fatalError = new CompletableFuture<>();
  private final Thread thread;
  private volatile boolean closed;
  private volatile boolean isTerminated;

  public GroupCommitWriter(String name, Sink sink, StoreSettings.Books settings) {
    this.name = name;
    this.sink = sink;
    this.settings = settings;
    this.queue = new LinkedBlockingQueue<>(settings.queueMax());
    this.thread = Thread.ofPlatform().name("mosey-store-writer").daemon().unstarted(this::run);
    thread.start();
  }

  /** Returns a future that completes with the error that stopped the writer permanently. */
  public CompletableFuture<StoreException> fatalError() {
    return fatalError;
  }

  public CompletableFuture<Void> write(Commit commit) {
    if (fatalError.isDone()) {
      return CompletableFuture.failedFuture(brokenException());
    }
    if (closed) {
      return CompletableFuture.failedFuture(closedException());
    }
    if (queuedBytes.addAndGet(commit.bytes()) > settings.queueBytesMax()) {
      queuedBytes.addAndGet(-commit.bytes());
      return CompletableFuture.failedFuture(busyException());
    }
    PendingCommit pending = new PendingCommit(commit, new CompletableFuture<>());
    if (!queue.offer(pending)) {
      queuedBytes.addAndGet(-commit.bytes());
      return CompletableFuture.failedFuture(busyException());
    }
    // The writer may have exited and drained its queue between the check above and the offer.
    if (isTerminated && queue.remove(pending)) {
      pending.future.completeExceptionally(
          fatalError.isDone() ? brokenException() : closedException());
    }
    return pending.future;
  }

  private StoreException busyException() {
    return StoreException.refused(
        "the store is busy: "
            + queue.size()
            + " commits ("
            + queuedBytes
            + " bytes) are waiting to be written",
        "try again, or raise mosd.store.books.queue-max and queue-bytes-max");
  }

  private StoreException closedException() {
    return StoreException.closed("the store in " + name + " is closed");
  }

  private StoreException brokenException() {
    StoreException cause = fatalError.resultNow();
    return new StoreException(
        StoreException.Kind.BROKEN,
        "the store in " + name + " stopped accepting writes after an error: " + cause.getMessage(),
        "restart the node; no acknowledged data was lost",
        cause);
  }

  private void run() {
    try {
      List<PendingCommit> group = new ArrayList<>();
      while (true) {
        group.clear();
        boolean shouldStop = collectGroup(group);
        if (!group.isEmpty()) {
          writeGroup(group);
        }
        if (shouldStop || fatalError.isDone()) {
          break;
        }
      }
    } catch (InterruptedException e) {
      fatalError.complete(closedException());
    } finally {
      isTerminated = true;
      List<PendingCommit> remaining = new ArrayList<>();
      queue.drainTo(remaining);
      for (PendingCommit pending : remaining) {
        pending.future.completeExceptionally(
            fatalError.isDone() ? brokenException() : closedException());
      }
    }
  }

  /**
   * Waits for a commit and collects the others that are queued. While all of them are deferrable,
   * waits briefly for more. Returns true if the writer must stop after this group.
   */
  private boolean collectGroup(List<PendingCommit> group) throws InterruptedException {
    long bytes = 0;
    boolean isUrgent = false;
    PendingCommit next = queue.take();
    long deadlineNanos = System.nanoTime() + settings.linger().toNanos();
    while (next != null) {
      if (next.equals(STOP)) {
        return true;
      }
      group.add(next);
      bytes += next.commit.bytes();
      isUrgent |= !next.commit.isDeferrable();
      if (group.size() >= settings.groupMax() || bytes >= settings.groupBytesMax()) {
        return false;
      }
      next = queue.poll();
      if (next == null && !isUrgent) {
        next = queue.poll(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
      }
    }
    return false;
  }

  private void writeGroup(List<PendingCommit> group) {
    List<Commit> commits =
        group.stream().map(PendingCommit::commit).filter(commit -> !commit.isEmpty()).toList();
    StoreException failure = null;
    boolean wasAttempted = false;
    try {
      if (!commits.isEmpty()) {
        sink.admit(commits.stream().mapToLong(Commit::bytes).sum());
        wasAttempted = true;
        sink.write(commits);
      }
    } catch (StoreException e) {
      failure = e;
    } catch (RuntimeException | Error e) {
      failure =
          new StoreException(
              StoreException.Kind.FAILED,
              "cannot write to " + name + ": " + e,
              /* hint= */ null,
              e);
    }
    if (failure != null && wasAttempted) {
      fatalError.complete(failure);
    }
    for (PendingCommit pending : group) {
      queuedBytes.addAndGet(-pending.commit.bytes());
      if (failure == null) {
        pending.future.complete(null);
      } else {
        pending.future.completeExceptionally(failure);
      }
    }
  }

  /** Writes the queued commits, then stops the thread. */
  @Override
  public void close() {
    closed = true;
    boolean interrupted = false;
    while (thread.isAlive()) {
      try {
        queue.put(STOP);
        thread.join();
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
