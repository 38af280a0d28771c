package dev.mosey.node.store.disk;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes an {@link AtomicFile} without blocking the caller. Only the latest content is written, and
 * a failed write is repeated every second until it succeeds. Thread-safe.
 */
public final class BackgroundWriter {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundWriter.class);

  private final AtomicFile file;
  private final String failureEvent;
  private final Executor executor = DiskThread.named("state-file");
  private final AtomicReference<String> unwrittenText = new AtomicReference<>();

  // Only the executor uses these two fields.
  private boolean isRetryScheduled;
  private boolean hasLoggedFailure;

  public BackgroundWriter(AtomicFile file) {
    this(file, "file-not-kept");
  }

  /** Creates a writer that logs failures under the given event name. */
  public BackgroundWriter(AtomicFile file, String failureEvent) {
    this.file = file;
    this.failureEvent = failureEvent;
  }

  /** Replaces the content, and returns the result of {@link #flush}. */
  public CompletableFuture<Void> write(String text) {
    unwrittenText.set(text);
    return flush();
  }

  /** Completes once the latest content is durable, or fails with a {@link StoreException}. */
  public CompletableFuture<Void> flush() {
    return unwrittenText.get() == null
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.runAsync(this::writeLatest, executor);
  }

  /** Blocks until the latest content is written or its failure is logged, for a shutdown. */
  public void awaitWrite() {
    flush().exceptionally(logged -> null).join();
  }

  private void writeLatest() {
    String text = unwrittenText.get();
    if (text == null) {
      return;
    }
    try {
      file.writeText(text);
      unwrittenText.compareAndSet(text, null);
      hasLoggedFailure = false;
    } catch (StoreException e) {
      if (!hasLoggedFailure) {
        hasLoggedFailure = true;
        LOG.warn("event={} file={} reason=\"{}\"", failureEvent, file.path(), e.getMessage());
      }
      scheduleRetry();
      throw e;
    }
  }

  private void scheduleRetry() {
    if (!isRetryScheduled) {
      isRetryScheduled = true;
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, executor)
          .execute(() -> {
            isRetryScheduled = false;
            flush();
          });
    }
  }
}
