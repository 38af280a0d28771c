package dev.mosey.node.home.output;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.stream.StreamException;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the result files of finished tasks from their hosts, as one image per task. An exit is
 * not journaled until its files have arrived. Thread-safe.
 */
public final class ResultFiles {
  private static final Logger LOG = LoggerFactory.getLogger(ResultFiles.class);
  private static final int RETRY_DELAY_SECONDS = 5;

  /**
   * After a host has reported the files missing this many times, the exit is recorded without them.
   */
  private static final int REFUSALS_MAX = 5;

  /** The transfer state of a task's result files. */
  public enum State {
    /** The files are stored on this home, or are permanently lost. */
    COMPLETE,
    /** The transfer started recently, so the report can wait for it. */
    IN_PROGRESS,
    /** The transfer is taking longer than a report may be deferred. */
    OVERDUE
  }

  private record Fetch(long sinceMillis, int refusals, boolean inProgress) {}

  private final BlobSource fetcher;
  private final BlobStore blobs;
  private final BootClock bootClock;
  private final long overdueAfterMillis;
  private final Runnable onFetched;
  private final Map<Blob, Fetch> fetches = new ConcurrentHashMap<>();

  /**
   * Creates an instance with no transfers.
   *
   * @param overdueAfterMillis the maximum time for which a report waits for a transfer
   * @param onFetched called whenever a transfer completes
   */
  public ResultFiles(
      BlobSource fetcher,
      BlobStore blobs,
      BootClock bootClock,
      long overdueAfterMillis,
      Runnable onFetched) {
    this.fetcher = fetcher;
    this.blobs = blobs;
    this.bootClock = bootClock;
    this.overdueAfterMillis = overdueAfterMillis;
    this.onFetched = onFetched;
  }

  /** Returns the transfer state, and starts fetching the files if necessary. */
  public State state(Image files) {
    Blob blob = files.blob();
    Fetch fetch = fetches.get(blob);
    boolean isLost = fetch != null && fetch.refusals >= REFUSALS_MAX;
    if (isLost || blobs.has(blob.sha256())) {
      return State.COMPLETE;
    }
    long now = bootClock.millis();
    if (fetch == null || !fetch.inProgress) {
      fetch =
          new Fetch(
              fetch == null ? now : fetch.sinceMillis, refusals(fetch), /* inProgress= */ true);
      fetches.put(blob, fetch);
      fetch(files);
    }
    return now - fetch.sinceMillis < overdueAfterMillis ? State.IN_PROGRESS : State.OVERDUE;
  }

  private static int refusals(Fetch fetch) {
    return fetch == null ? 0 : fetch.refusals;
  }

  private void fetch(Image files) {
    fetcher
        .fetch(List.of(files.at()), files.blob())
        .whenComplete((blob, failure) -> {
          if (failure == null) {
            fetches.remove(files.blob());
            onFetched.run();
          } else {
            onFetchFailed(files, failure);
          }
        });
  }

  /**
   * Records a failed transfer. After a delay, the next report that names the files triggers a
   * retry.
   */
  private void onFetchFailed(Image files, Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    boolean isMissing = cause instanceof StreamException streamError && streamError.isPermanent();
    LOG.warn(
        "event=files-not-here from={} blob={} why=\"{}\"",
        files.at(),
        files.blob().sha256(),
        cause.getMessage());
    CompletableFuture.delayedExecutor(RETRY_DELAY_SECONDS, TimeUnit.SECONDS)
        .execute(() ->
            fetches.computeIfPresent(
                files.blob(),
                (blob, fetch) ->
                    new Fetch(
                        fetch.sinceMillis,
                        fetch.refusals + (isMissing ? 1 : 0),
                        /* inProgress= */ false)));
  }
}
