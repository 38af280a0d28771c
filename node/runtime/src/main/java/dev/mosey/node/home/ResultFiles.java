package dev.mosey.node.home;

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
final class ResultFiles {
  private static final Logger LOG = LoggerFactory.getLogger(ResultFiles.class);
  private static final int REST_SECONDS = 5;

  /**
   * After a host has reported the files missing this many times, the exit is recorded without them.
   */
  private static final int REFUSED_MAX = 5;

  /** The transfer state of a task's result files. */
  enum State {
    /** The files are stored on this home, or are permanently lost. */
    HERE,
    /** The transfer started recently, so the report can wait for it. */
    SOON,
    /** The transfer is taking longer than a report may be deferred. */
    LATE
  }

  private record Fetch(long sinceMillis, int refused, boolean underWay) {}

  private final HomeDependencies parts;
  private final Runnable arrived;
  private final Map<Blob, Fetch> fetches = new ConcurrentHashMap<>();

  /**
   * Creates an instance with no transfers.
   *
   * @param arrived called whenever a transfer completes
   */
  ResultFiles(HomeDependencies parts, Runnable arrived) {
    this.parts = parts;
    this.arrived = arrived;
  }

  /** Returns the transfer state, and starts fetching the files if necessary. */
  State state(Image files) {
    Blob blob = files.blob();
    Fetch known = fetches.get(blob);
    boolean lost = known != null && known.refused >= REFUSED_MAX;
    if (lost || parts.blobs().has(blob.sha256())) {
      return State.HERE;
    }
    long now = parts.bootClock().millis();
    if (known == null || !known.underWay) {
      known = new Fetch(known == null ? now : known.sinceMillis, refusals(known), true);
      fetches.put(blob, known);
      fetch(files);
    }
    return now - known.sinceMillis < parts.settings().withheldMax().toMillis()
        ? State.SOON
        : State.LATE;
  }

  private static int refusals(Fetch known) {
    return known == null ? 0 : known.refused;
  }

  private void fetch(Image files) {
    parts
        .fetcher()
        .fetch(List.of(files.at()), files.blob())
        .whenComplete(
            (blob, failure) -> {
              if (failure == null) {
                fetches.remove(files.blob());
                arrived.run();
              } else {
                failed(files, failure);
              }
            });
  }

  /**
   * Records a failed transfer. After a delay, the next report that names the files triggers a
   * retry.
   */
  private void failed(Image files, Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    boolean gone = cause instanceof StreamException refused && refused.lasting();
    LOG.warn(
        "event=files-not-here from={} blob={} why=\"{}\"",
        files.at(),
        files.blob().sha256(),
        cause.getMessage());
    CompletableFuture.delayedExecutor(REST_SECONDS, TimeUnit.SECONDS)
        .execute(
            () ->
                fetches.computeIfPresent(
                    files.blob(),
                    (blob, fetch) ->
                        new Fetch(fetch.sinceMillis, fetch.refused + (gone ? 1 : 0), false)));
  }
}
