package dev.mosey.node.host.checkpoint;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.stream.BaseCopy;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Offer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pre-copies the base images of tasks that may migrate to this node while they still run at the
 * source. Only the changed blocks then have to be transferred during the downtime.
 */
public final class BaseImages {
  private static final Logger LOG = LoggerFactory.getLogger(BaseImages.class);

  private final BlobSource source;
  private final Path directory;
  private final Map<ProcessId, BaseCopy> copies = new ConcurrentHashMap<>();
  private long copyCount;

  /**
   * Creates an empty collection.
   *
   * @param directory holds the copies; on the blob store's file system, so that they can be moved
   *     there cheaply
   */
  public BaseImages(BlobSource source, Path directory) {
    this.source = source;
    this.directory = directory;
  }

  /**
   * Starts copying the offer's base image.
   *
   * @return completes when the transfer stops, with the file, or with null if there is no copy
   */
  public synchronized CompletionStage<Path> preCopy(NodeName sourceNode, Offer offer) {
    BaseCopy existing = copies.get(offer.id());
    if (offer.base() == null || existing != null && existing.base().equals(offer.base())) {
      return existing == null ? CompletableFuture.completedFuture(null) : existing.completion();
    }
    if (existing != null && copies.remove(offer.id(), existing)) {
      existing.close();
    }
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      LOG.debug("event=no-base id={} reason=\"{}\"", offer.id(), ErrorMessages.of(e));
      return CompletableFuture.completedFuture(null);
    }
    BaseCopy copy =
        source.preCopy(sourceNode, offer.base(), directory.resolve("base-" + ++copyCount));
    if (copy == null) {
      return CompletableFuture.completedFuture(null);
    }
    copies.put(offer.id(), copy);
    return copy.completion();
  }

  /** Removes and returns the task's copy, which the caller must close; null if there is none. */
  public synchronized BaseCopy take(ProcessId id) {
    return copies.remove(id);
  }

  /** Removes and returns the copies of tasks that are no longer expected. Never blocks. */
  public List<BaseCopy> takeUnexpected(Predicate<ProcessId> isExpected) {
    return copies.keySet().stream()
        .filter(isExpected.negate())
        .map(copies::remove)
        .filter(Objects::nonNull)
        .toList();
  }
}
