package dev.mosey.node.store;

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
final class GroupCommitWriter implements AutoCloseable {
  /** The storage engine that writes the groups. */
  interface Sink {
    /**
     * Throws if this many bytes cannot be written now. This is not fatal, because no write was
     * attempted.
     */
    void admit(long bytes);

    /** Writes and syncs a group of commits. Throws if durability is uncertain. */
    void write(List<Commit> group);
  }

  private record Waiting(Commit commit, CompletableFuture<Void> done) {}

  private static final Waiting STOP = new Waiting(new Commit(), new CompletableFuture<>());

  private final Sink sink;
  private final StoreSettings.Books settings;
  private final String name;
  private final LinkedBlockingQueue<Waiting> queue;
  private final AtomicLong queuedBytes = new AtomicLong();
  private final CompletableFuture<StoreException> broken = new CompletableFuture<>();
  private final Thread thread;
  private volatile boolean closed;
  private volatile boolean ended;

  GroupCommitWriter(String name, Sink sink, StoreSettings.Books settings) {
    this.name = name;
    this.sink = sink;
    this.settings = settings;
    this.queue = new LinkedBlockingQueue<>(settings.queueMax());
    this.thread = Thread.ofPlatform().name("mosey-store-writer").daemon().unstarted(this::run);
    thread.start();
  }

  /** Returns a future that completes with the error that stopped the writer permanently. */
  CompletableFuture<StoreException> broken() {
    return broken;
  }

  CompletableFuture<Void> write(Commit commit) {
    if (broken.isDone()) {
      return CompletableFuture.failedFuture(refusal());
    }
    if (closed) {
      return CompletableFuture.failedFuture(closedException());
    }
    if (queuedBytes.addAndGet(commit.bytes()) > settings.queueBytesMax()) {
      queuedBytes.addAndGet(-commit.bytes());
      return CompletableFuture.failedFuture(busy());
    }
    Waiting waiting = new Waiting(commit, new CompletableFuture<>());
    if (!queue.offer(waiting)) {
      queuedBytes.addAndGet(-commit.bytes());
      return CompletableFuture.failedFuture(busy());
    }
    // The writer may have exited and drained its queue between the check above and the offer.
    if (ended && queue.remove(waiting)) {
      waiting.done.completeExceptionally(broken.isDone() ? refusal() : closedException());
    }
    return waiting.done;
  }

  private StoreException busy() {
    return StoreException.refused(
        "the store is busy: "
            + queue.size()
            + " commits ("
            + queuedBytes
            + " bytes) are waiting to be written",
        "try again, or raise mosd.store.books.queue-max and queue-bytes-max");
  }

  private StoreException closedException() {
    return new StoreException(
        StoreException.Kind.BROKEN, "the store in " + name + " is closed", null, null);
  }

  private StoreException refusal() {
    StoreException cause = broken.join();
    return new StoreException(
        StoreException.Kind.BROKEN,
        "the store in " + name + " stopped accepting writes after an error: " + cause.getMessage(),
        "restart the node; no acknowledged data was lost",
        cause);
  }

  private void run() {
    try {
      List<Waiting> group = new ArrayList<>();
      while (true) {
        group.clear();
        boolean stop = take(group);
        if (!group.isEmpty()) {
          writeGroup(group);
        }
        if (stop || broken.isDone()) {
          break;
        }
      }
    } catch (InterruptedException e) {
      broken.complete(closedException());
    } finally {
      ended = true;
      List<Waiting> left = new ArrayList<>();
      queue.drainTo(left);
      for (Waiting waiting : left) {
        waiting.done.completeExceptionally(broken.isDone() ? refusal() : closedException());
      }
    }
  }

  /**
   * Waits for a commit and collects the others that are queued. While all of them are deferrable,
   * waits briefly for more. Returns true if the writer must stop after this group.
   */
  private boolean take(List<Waiting> group) throws InterruptedException {
    long bytes = 0;
    boolean hurried = false;
    Waiting next = queue.take();
    long latest = System.nanoTime() + settings.patience().toNanos();
    while (next != null) {
      if (next.equals(STOP)) {
        return true;
      }
      group.add(next);
      bytes += next.commit.bytes();
      hurried |= !next.commit.isUnhurried();
      if (group.size() >= settings.groupMax() || bytes >= settings.groupBytesMax()) {
        return false;
      }
      next = queue.poll();
      if (next == null && !hurried) {
        next = queue.poll(latest - System.nanoTime(), TimeUnit.NANOSECONDS);
      }
    }
    return false;
  }

  private void writeGroup(List<Waiting> group) {
    List<Commit> commits = group.stream().map(Waiting::commit).filter(c -> !c.isEmpty()).toList();
    StoreException failure = null;
    boolean tried = false;
    try {
      if (!commits.isEmpty()) {
        sink.admit(commits.stream().mapToLong(Commit::bytes).sum());
        tried = true;
        sink.write(commits);
      }
    } catch (StoreException e) {
      failure = e;
    } catch (RuntimeException | Error e) {
      failure =
          new StoreException(
              StoreException.Kind.FAILED, "cannot write to " + name + ": " + e, null, e);
    }
    if (failure != null && tried) {
      broken.complete(failure);
    }
    for (Waiting waiting : group) {
      queuedBytes.addAndGet(-waiting.commit.bytes());
      if (failure == null) {
        waiting.done.complete(null);
      } else {
        waiting.done.completeExceptionally(failure);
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
