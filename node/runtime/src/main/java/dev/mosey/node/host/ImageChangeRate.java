package dev.mosey.node.host;

import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.stream.BlockDelta;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures how much of a task changes between consecutive images, which predicts the amount to
 * transfer during a migration's downtime. Called by a single actor, and never blocks it.
 */
final class ImageChangeRate {
  private static final Logger LOG = LoggerFactory.getLogger(ImageChangeRate.class);

  /** Samples at most 64 MiB per image, so that comparing is cheaper than checkpointing. */
  private static final int BLOCKS_MAX = 1_024;

  private final BlobStore blobs;
  private final Executor blocking;
  private final Runnable news;
  private final Map<ProcessId, Blob> newest = new HashMap<>();
  private final Map<ProcessId, Long> changed = new ConcurrentHashMap<>();

  /**
   * Creates a tracker without measurements.
   *
   * @param blocking runs the comparisons
   * @param news called when a measurement changes
   */
  ImageChangeRate(BlobStore blobs, Executor blocking, Runnable news) {
    this.blobs = blobs;
    this.blocking = blocking;
    this.news = news;
  }

  /**
   * Compares each new image with its predecessor. Skips migrating guests, so as not to compete with
   * them for CPU.
   *
   * @param guests all guests of this host
   */
  void look(Collection<Guest> guests) {
    Set<ProcessId> here = new HashSet<>();
    for (Guest guest : guests) {
      here.add(guest.id());
      Image image = guest.image() == null ? guest.startImage() : guest.image();
      if (image == null || guest.phase() != Guest.Phase.RUNNING) {
        continue;
      }
      Blob newer = image.blob();
      Blob older = newest.put(guest.id(), newer);
      if (older != null && !older.equals(newer)) {
        blocking.execute(() -> compare(guest.id(), newer, older));
      }
    }
    newest.keySet().retainAll(here);
    changed.keySet().retainAll(here);
  }

  /** Synchronized so that this background work runs one comparison at a time. */
  private synchronized void compare(ProcessId id, Blob newer, Blob older) {
    // An incremental image contains only changes and cannot be compared.
    if (blobs.older(newer.sha256()) != null || blobs.older(older.sha256()) != null) {
      return;
    }
    try (FileChannel now = blobs.read(newer.sha256());
        FileChannel before = blobs.read(older.sha256())) {
      if (now == null || before == null) {
        return;
      }
      Long bytes = BlockDelta.count(now, before, BLOCKS_MAX);
      if (!bytes.equals(changed.put(id, bytes))) {
        news.run();
      }
    } catch (IOException | StoreException e) {
      LOG.debug("event=images-not-compared id={} reason=\"{}\"", id, ErrorMessages.of(e));
    }
  }

  /**
   * Returns the bytes that differed in the last comparison, or {@link Long#MAX_VALUE} if unknown.
   */
  long bytes(ProcessId id) {
    return changed.getOrDefault(id, Long.MAX_VALUE);
  }
}
