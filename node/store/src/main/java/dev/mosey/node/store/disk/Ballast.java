package dev.mosey.node.store.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.random.RandomGenerator;

/**
 * A file that reserves disk space. On a full disk it shrinks as the job records need space, so that
 * exits and cancellations can still be recorded. The content is random, because zeros would take no
 * space on a compressing or sparse file system.
 */
public final class Ballast {
  private static final int CHUNK_BYTES = 1 << 20;

  private final Path file;
  private final long bytes;
  private final RandomGenerator random;
  private volatile long heldBytes;

  public Ballast(Path file, long bytes, RandomGenerator random) {
    this.file = file;
    this.bytes = bytes;
    this.random = random;
    this.heldBytes = sizeOnDisk();
  }

  private long sizeOnDisk() {
    try {
      return Files.size(file);
    } catch (IOException e) {
      return 0;
    }
  }

  boolean isAllocated() {
    return heldBytes >= bytes;
  }

  long heldBytes() {
    return heldBytes;
  }

  /** Creates the file if it is missing. Gives up without an error if the disk is full. */
  synchronized void allocate() {
    if (isAllocated()) {
      return;
    }
    Disk disk = Disk.real();
    try {
      disk.delete(file);
      try (Disk.DiskFile out = disk.create(file)) {
        byte[] chunk = new byte[CHUNK_BYTES];
        for (long position = 0; position < bytes; position += CHUNK_BYTES) {
          random.nextBytes(chunk);
          out.write(
              ByteBuffer.wrap(chunk, 0, (int) Math.min(CHUNK_BYTES, bytes - position)), position);
        }
        out.sync();
      }
      heldBytes = bytes;
    } catch (IOException e) {
      release();
      if (!StoreException.isDiskFullMessage(e.getMessage())) {
        throw StoreException.io("write", file, e);
      }
    }
  }

  /** Frees the given number of bytes, or all that remain. */
  synchronized void shrinkBy(long count) {
    if (count >= heldBytes) {
      release();
      return;
    }
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      heldBytes = channel.truncate(heldBytes - count).size();
    } catch (IOException e) {
      release(); // A copy-on-write file system may need space to truncate a file.
    }
  }

  private void release() {
    try {
      Files.deleteIfExists(file);
      heldBytes = 0;
    } catch (IOException e) {
      throw StoreException.io("delete", file, e);
    }
  }
}
