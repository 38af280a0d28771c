package dev.mosey.node.host.checkpoint;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreException;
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
public final class ImageChangeRate {
  private static final Logger LOG = LoggerFactory.getLogger(ImageChangeRate.class);

  /** Samples at most 64 MiB per image, so that comparing is cheaper than checkpointing. */
  private static final int BLOCKS_MAX = 1_024;

  private final BlobStore blobs;
  private final Executor blockingExecutor;
  private final Runnable onChange;
  private final Map<ProcessId, Blob> latestImages = new HashMap<>();
  private final Map<ProcessId, Long> changedBytes = new ConcurrentHashMap<>();

  /**
   * Creates a tracker without measurements.
   *
   * @param blockingExecutor runs the comparisons
   * @param onChange called when a measurement changes
   */
  public ImageChangeRate(BlobStore blobs, Executor blockingExecutor, Runnable onChange) {
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
    this.onChange = onChange;
  }

  /**
   * Compares each new image with its predecessor. Skips migrating guests, so as not to compete with
   * them for CPU.
   *
   * @param guests all guests of this host
   */
  public void update(Collection<Guest> guests) {
    Set<ProcessId> presentIds = new HashSet<>();
    for (Guest guest : guests) {
      presentIds.add(guest.id());
      Image image = guest.image() == null ? guest.startImage() : guest.image();
      if (image == null || guest.phase() != Guest.Phase.RUNNING) {
        continue;
      }
      Blob newer = image.blob();
      Blob older = latestImages.put(guest.id(), newer);
      if (older != null && !older.equals(newer)) {
        blockingExecutor.execute(() -> compare(guest.id(), newer, older));
      }
    }
    latestImages.keySet().retainAll(presentIds);
    changedBytes.keySet().retainAll(presentIds);
  }

  /** Synchronized so that this background work runs one comparison at a time. */
  private synchronized void compare(ProcessId id, Blob newer, Blob older) {
    // An incremental image contains only changes, and cannot be compared.
    if (blobs.baseImage(newer.sha256()) != null) {
      record(id, newer.bytes());
      return;
    }
    if (blobs.baseImage(older.sha256()) != null) {
      return;
    }
    try (FileChannel newerFile = blobs.read(newer.sha256());
        FileChannel olderFile = blobs.read(older.sha256())) {
      if (newerFile == null || olderFile == null) {
        return;
      }
      record(id, BlockDelta.estimateChangedBytes(newerFile, olderFile, BLOCKS_MAX));
    } catch (IOException | StoreException e) {
      LOG.debug("event=images-not-compared id={} reason=\"{}\"", id, ErrorMessages.of(e));
    }
  }

  private void record(ProcessId id, Long bytes) {
    if (!bytes.equals(changedBytes.put(id, bytes))) {
      onChange.run();
    }
  }

  /**
   * Returns the bytes that differed in the last comparison, or {@link Long#MAX_VALUE} if unknown.
   */
  public long changedBytes(ProcessId id) {
    return changedBytes.getOrDefault(id, Long.MAX_VALUE);
  }
}
