package dev.mosey.node.host;

import dev.mosey.node.stream.BaseCopy;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Offer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Older images of processes that may come to here, brought while those still run: of the image that
 * is packed when one stands still, only what has changed has to follow.
 */
final class BaseImages {
  private static final Logger LOG = LoggerFactory.getLogger(BaseImages.class);

  private final BlobSource source;
  private final Path directory;
  private final Map<ProcessId, BaseCopy> copies = new HashMap<>();
  private long number;

  /**
   * There are none yet.
   *
   * @param directory on the file system of the blobs, where the copies are cheap to take
   */
  BaseImages(BlobSource source, Path directory) {
    this.source = source;
    this.directory = directory;
  }

  /**
   * Begins to bring what the offer names.
   *
   * @return complete when no more will come: with its file, or null when there is none
   */
  synchronized CompletionStage<Path> bring(NodeName from, Offer offer) {
    BaseCopy known = copies.get(offer.id());
    if (offer.base() == null || known != null && known.base().equals(offer.base())) {
      return known == null ? CompletableFuture.completedFuture(null) : known.done();
    }
    if (known != null) {
      copies.remove(offer.id()).close();
    }
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      LOG.debug("event=no-base id={} reason=\"{}\"", offer.id(), ErrorMessages.of(e));
      return CompletableFuture.completedFuture(null);
    }
    BaseCopy copy = source.copy(from, offer.base(), directory.resolve("base-" + ++number));
    if (copy == null) {
      return CompletableFuture.completedFuture(null);
    }
    copies.put(offer.id(), copy);
    return copy.done();
  }

  /** The one of this process, which is the caller's from now on; null when there is none. */
  synchronized BaseCopy take(ProcessId id) {
    return copies.remove(id);
  }

  /** Forgets those of processes that will not come. */
  synchronized void keepOnly(Predicate<ProcessId> expected) {
    copies
        .entrySet()
        .removeIf(
            each -> {
              boolean gone = !expected.test(each.getKey());
              if (gone) {
                each.getValue().close();
              }
              return gone;
            });
  }
}
