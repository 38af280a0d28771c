package dev.mosey.node.software.store;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Writes several files of a copy at once, and passes their results on in the original order. Only
 * one thread may use it, and the receiver runs on that thread.
 */
final class OrderedWork<T> implements AutoCloseable {
  private static final int THREADS_MAX = 4;

  /** Bounds the memory of the steps that wait for a slower one. */
  private static final int PENDING_MAX = 64;

  interface Receiver<T> {
    void accept(T result) throws IOException;
  }

  private final Receiver<T> receiver;
  private final Queue<Future<T>> pending = new ArrayDeque<>();
  private final ExecutorService threads =
      Executors.newFixedThreadPool(
          Math.min(THREADS_MAX, Runtime.getRuntime().availableProcessors()),
          Thread.ofPlatform().daemon().name("snapshot-writer-", 1).factory());

  OrderedWork(Receiver<T> receiver) {
    this.receiver = receiver;
  }

  /** Starts a step. Throws if an earlier one has failed. */
  void start(Callable<T> step) throws IOException {
    pending.add(threads.submit(step));
    deliverDownTo(PENDING_MAX);
  }

  /** Adds the result of a step that the caller has run. */
  void add(T result) throws IOException {
    pending.add(CompletableFuture.completedFuture(result));
    deliverDownTo(PENDING_MAX);
  }

  /** Waits for all steps. */
  void finish() throws IOException {
    deliverDownTo(0);
  }

  private void deliverDownTo(int count) throws IOException {
    try {
      while (pending.size() > count) {
        receiver.accept(pending.remove().get());
      }
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  /** Abandons the remaining steps, and returns when none of them writes any more. */
  @Override
  public void close() {
    threads.shutdownNow();
    threads.close();
  }
}
