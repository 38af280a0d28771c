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
 * How much of a process changes from one of its images to the next: when it moves, so much is still
 * to be carried after it stands still. Called by one actor only, which waits for nothing.
 */
final class ImageChangeRate {
  private static final Logger LOG = LoggerFactory.getLogger(ImageChangeRate.class);

  /** 64 MiB: read twice, that takes less than packing them did. */
  private static final int BLOCKS_MAX = 1_024;

  private final BlobStore blobs;
  private final Executor blocking;
  private final Runnable news;
  private final Map<ProcessId, Blob> newest = new HashMap<>();
  private final Map<ProcessId, Long> changed = new ConcurrentHashMap<>();

  /**
   * Nothing is known yet.
   *
   * @param blocking compares
   * @param news run when a figure is another than before
   */
  ImageChangeRate(BlobStore blobs, Executor blocking, Runnable news) {
    this.blobs = blobs;
    this.blocking = blocking;
    this.news = news;
  }

  /**
   * Compares each new image with the one before. Not those of what is about to move: nothing is to
   * take the processor from that.
   *
   * @param guests all that are here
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

  /** One at a time: nobody waits for it. */
  private synchronized void compare(ProcessId id, Blob newer, Blob older) {
    // What builds on another has only what has changed.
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

  /** Between the last two images that were compared; more than any image has when none were. */
  long bytes(ProcessId id) {
    return changed.getOrDefault(id, Long.MAX_VALUE);
  }
}
