package dev.mosey.node.files.server;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Executes a session's requests for one nested network file system in order, on its own thread. */
final class RemoteDisk {
  /** The attempts that may have changes, files or locks here. Used by the session's thread. */
  final Set<Long> attempts = new HashSet<>();

  private final RequestHandler handler;
  private final Executor sessionThread;
  private final Executor thread =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.MINUTES,
          new LinkedBlockingQueue<>(),
          Thread.ofPlatform().daemon().name("remote-disk").factory());
  private int pendingCount;

  RemoteDisk(RequestHandler handler, Executor sessionThread) {
    this.handler = handler;
    this.sessionThread = sessionThread;
  }

  /** The result completes on the session's thread, after the work's replies have been sent. */
  CompletableFuture<Void> submit(Consumer<RequestHandler> work) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    pendingCount++;
    thread.execute(() -> {
      work.accept(handler);
      sessionThread.execute(() -> {
        pendingCount--;
        done.complete(null);
      });
    });
    return done;
  }

  boolean isIdle() {
    return pendingCount == 0;
  }

  /**
   * Blocks for up to five seconds. Returns whether every request so far is answered and durable.
   */
  boolean sync() {
    return isIdle()
        && CompletableFuture.runAsync(handler::sync, thread)
            .orTimeout(5, TimeUnit.SECONDS)
            .handle((_, failure) -> failure == null)
            .join();
  }
}
