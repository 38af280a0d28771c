package dev.mosey.node.store.blob;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.checkpoint.CheckpointLimit;
import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.policy.checkpoint.WriteBudget;
import dev.mosey.policy.text.Sizes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.CheckpointAllowance;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Accounts for the space and the write budget of a blob store's checkpoints, which the node's home
 * and host share. Thread-safe, and never blocks.
 */
public final class CheckpointSpace {
  /** A host writes a checkpoint twice: as a dump, and into the store. */
  public static final int COPIES_ON_HOST = 2;

  /** Bounds the memory while a small store is not being swept for images. */
  private static final int REFERENCED_IMAGES_MAX = 10_000;

  /** Keeps space for a checkpoint that is being written. Closing it again has no effect. */
  public interface Reservation extends AutoCloseable {
    Reservation NONE = () -> {};

    @Override
    void close();
  }

  private record Disk(
      LongSupplier freeBytes,
      AtomicLong reservedBytes,
      WriteBudget budget,
      BlockingQueue<String> referencedImages) {}

  private final Disk disk;
  private final LongSupplier usedBytes;
  private final long bytesMax;
  private final AtomicLong reservedBytes = new AtomicLong();

  CheckpointSpace(
      LongSupplier usedBytes, long bytesMax, LongSupplier freeDiskBytes, long bytesPerDay) {
    this(
        new Disk(
            freeDiskBytes,
            new AtomicLong(),
            new WriteBudget(bytesPerDay, System.nanoTime()),
            new LinkedBlockingQueue<>(REFERENCED_IMAGES_MAX)),
        usedBytes,
        bytesMax);
  }

  private CheckpointSpace(Disk disk, LongSupplier usedBytes, long bytesMax) {
    this.disk = disk;
    this.usedBytes = usedBytes;
    this.bytesMax = bytesMax;
  }

  static CheckpointSpace unlimited() {
    return new CheckpointSpace(() -> 0, Long.MAX_VALUE, () -> Long.MAX_VALUE, Long.MAX_VALUE);
  }

  /** Returns the accounts of another store, which keeps copies of its blobs on the same disk. */
  CheckpointSpace forStore(LongSupplier otherUsedBytes, long otherBytesMax) {
    return new CheckpointSpace(disk, otherUsedBytes, otherBytesMax);
  }

  private long freeInStore() {
    return Math.max(0, bytesMax - usedBytes.getAsLong() - reservedBytes.get());
  }

  private long unreservedOnDisk() {
    return Math.max(0, disk.freeBytes.getAsLong() - disk.reservedBytes.get());
  }

  private long freeOnDisk() {
    return CheckpointRules.usableBytes(unreservedOnDisk());
  }

  public CheckpointAllowance allowance() {
    long freeBytes = Math.min(freeInStore(), freeOnDisk());
    synchronized (disk.budget) {
      return new CheckpointAllowance(
          usedBytes.getAsLong(), freeBytes, disk.budget.balanceBytes(System.nanoTime()));
    }
  }

  /** Returns the limit of a checkpoint that needs this many copies on the disk. */
  public CheckpointLimit limit(NodeName node, int copies) {
    return CheckpointLimit.ofStore(node, freeInStore())
        .min(CheckpointLimit.ofDisk(node, freeOnDisk() / copies, 2 * copies));
  }

  /**
   * Like {@link #limit}, but leaves no space for other programs, to save a task that must leave.
   */
  public CheckpointLimit evictionLimit(NodeName node, int copies) {
    return CheckpointLimit.ofStore(node, freeInStore())
        .min(CheckpointLimit.ofDisk(node, unreservedOnDisk() / copies, copies));
  }

  /**
   * True while a checkpoint is being written. Its written part counts twice until it is complete.
   */
  public boolean hasReservations() {
    return disk.reservedBytes.get() > 0;
  }

  /** Reserves space without checking it. */
  public Reservation reserve(long bytes, int copies) {
    reservedBytes.addAndGet(bytes);
    disk.reservedBytes.addAndGet(bytes * copies);
    AtomicBoolean isOpen = new AtomicBoolean(true);
    return () -> {
      if (isOpen.getAndSet(false)) {
        reservedBytes.addAndGet(-bytes);
        disk.reservedBytes.addAndGet(-bytes * copies);
      }
    };
  }

  /**
   * Reserves space for a checkpoint from another node.
   *
   * @throws StoreException REFUSED if it does not fit
   */
  public synchronized Reservation admit(long bytes) {
    if (bytes > Math.min(freeInStore(), freeOnDisk())) {
      throw StoreException.refused(
          "no space for a checkpoint of "
              + Sizes.format(bytes)
              + (bytes > freeInStore() ? " within mosd.store.blobs.bytes-max" : " on the disk"),
          /* hint= */ null);
    }
    return reserve(bytes, /* copies= */ 1);
  }

  /** Records that a task refers to the image, so that it can be deleted as soon as none does. */
  public void onReferenced(Blob image) {
    if (!disk.referencedImages.offer(image.sha256())) {
      disk.referencedImages.clear(); // The ordinary sweep deletes these.
    }
  }

  /** Returns the hashes passed to {@link #onReferenced} since the last call. */
  public Set<String> takeReferenced() {
    Set<String> hashes = new HashSet<>();
    disk.referencedImages.drainTo(hashes);
    return hashes;
  }

  /** Counts a periodic checkpoint against the disk's budget. */
  public void charge(long bytes) {
    synchronized (disk.budget) {
      disk.budget.charge(bytes, System.nanoTime());
    }
  }
}
