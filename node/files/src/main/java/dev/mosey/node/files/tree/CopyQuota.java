package dev.mosey.node.files.tree;

import dev.mosey.linux.Errno;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import org.jspecify.annotations.NullMarked;

/**
 * Keeps tasks from growing a copy beyond its quota, or into the disk's reserve. It counts every
 * write, and measures the copy when the count says that it is full. Thread-safe.
 */
@NullMarked
public final class CopyQuota {
  /** Uploads and other users take space too, so a measurement is not trusted for long. */
  private static final long LIFETIME_NANOS = 60_000_000_000L;

  /** Measuring a full copy takes at most this share of the time. */
  private static final int PAUSE_FACTOR = 10;

  private final Path root;
  private final long quotaBytes;
  private final long reserveBytes;
  private long remainingBytes;
  private long expiryNanos = System.nanoTime();
  private long refusesUntilNanos = System.nanoTime();

  public CopyQuota(Path root, long quotaBytes, long reserveBytes) {
    this.root = root;
    this.quotaBytes = quotaBytes;
    this.reserveBytes = reserveBytes;
  }

  /**
   * Accounts for a write.
   *
   * @throws Errno {@code EDQUOT} if it does not fit
   */
  public synchronized void charge(long bytes) {
    long startNanos = System.nanoTime();
    if (startNanos - expiryNanos >= 0
        || (bytes > remainingBytes && startNanos - refusesUntilNanos >= 0)) {
      remainingBytes =
          Math.min(quotaBytes - measure(), root.toFile().getUsableSpace() - reserveBytes);
      long endNanos = System.nanoTime();
      expiryNanos = endNanos + LIFETIME_NANOS;
      refusesUntilNanos =
          endNanos + (bytes > remainingBytes ? PAUSE_FACTOR * (endNanos - startNanos) : 0);
    }
    if (bytes > remainingBytes) {
      throw new Errno(Errno.EDQUOT);
    }
    remainingBytes -= bytes;
  }

  private long measure() {
    long[] bytes = {0};
    try {
      Files.walkFileTree(
          root,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
              bytes[0] += attributes.size();
              return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException removedOrLocked) {
              return FileVisitResult.CONTINUE;
            }
          });
    } catch (IOException e) {
      throw new Errno(Errno.EIO);
    }
    return bytes[0];
  }
}
