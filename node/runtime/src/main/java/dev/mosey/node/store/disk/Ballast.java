package dev.mosey.node.store.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.random.RandomGenerator;

/**
 * A file that reserves disk space. It is deleted when the disk fills up, so that the exits of
 * running tasks can still be recorded. The content is random, because zeros would take no space on
 * a compressing or sparse file system.
 */
public final class Ballast {
  private static final int CHUNK_BYTES = 1 << 20;

  private final Path file;
  private final long bytes;
  private final RandomGenerator random;
  private boolean isAllocated;

  public Ballast(Path file, long bytes, RandomGenerator random) {
    this.file = file;
    this.bytes = bytes;
    this.random = random;
    this.isAllocated = sizeOnDisk() >= bytes;
  }

  private long sizeOnDisk() {
    try {
      return Files.size(file);
    } catch (IOException e) {
      return -1;
    }
  }

  synchronized boolean isAllocated() {
    return isAllocated;
  }

  /** Creates the file if it is missing. Gives up without an error if the disk is full. */
  synchronized void allocate() {
    if (isAllocated || bytes == 0) {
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
      isAllocated = true;
    } catch (IOException e) {
      release();
      if (!StoreException.isDiskFullMessage(e.getMessage())) {
        throw StoreException.io("write", file, e);
      }
    }
  }

  synchronized void release() {
    try {
      Files.deleteIfExists(file);
      isAllocated = false;
    } catch (IOException e) {
      throw StoreException.io("delete", file, e);
    }
  }
}
