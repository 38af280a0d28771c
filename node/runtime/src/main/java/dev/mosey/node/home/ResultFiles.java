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
 * Brings home the files that processes leave behind, each as one image: no end is journalled before
 * its files are here. Safe for use by several threads.
 */
final class ResultFiles {
  private static final Logger LOG = LoggerFactory.getLogger(ResultFiles.class);
  private static final int REST_SECONDS = 5;

  /** So often a host may say that it has them no more, before the end is recorded without them. */
  private static final int REFUSED_MAX = 5;

  /** How far they are. */
  enum State {
    /** On this home's disk; or lost for good. */
    HERE,
    /** They may come in a moment. */
    SOON,
    /** It takes longer than a report can wait. */
    LATE
  }

  private record Fetch(long sinceMillis, int refused, boolean underWay) {}

  private final HomeDependencies parts;
  private final Runnable arrived;
  private final Map<Blob, Fetch> fetches = new ConcurrentHashMap<>();

  /**
   * Brings nothing yet.
   *
   * @param arrived told when something that was {@link State#SOON} or late is here
   */
  ResultFiles(HomeDependencies parts, Runnable arrived) {
    this.parts = parts;
    this.arrived = arrived;
  }

  /** How far these are; begins to bring them if they are not here. */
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

  /** Tried again after a rest: with the next report that names them. */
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
