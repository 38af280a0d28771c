package dev.mosey.node.files.server;

import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import java.nio.ByteBuffer;

/**
 * Writes runs of bytes to a file without touching the bytes between them, which a program on the
 * home may be changing. Numeric arrays have hundreds of runs per page, so the kernel scatters them
 * into a mapping. Unlike direct stores, that reports errors without a signal.
 */
final class RunWriter {
  private static final int SEPARATE_RUNS_MAX = 16;
  private static final int IOV_MAX = 1024;
  private static final int PAGE_BYTES_MAX = 64 << 10;
  private static final int PROT_WRITE = 2;
  private static final int MAP_SHARED = 1;

  private final NativeBuffer vectors = new NativeBuffer(IOV_MAX * 2 * Long.BYTES);
  private final NativeBuffer buffer;

  RunWriter(NativeBuffer buffer) {
    this.buffer = buffer;
  }

  /** The runs are pairs of start and end in the data. */
  void write(Descriptor file, long offset, ByteBuffer data, int[] runs) {
    boolean isScattered = runs.length > 2 * SEPARATE_RUNS_MAX && scatter(file, offset, data, runs);
    // The last run is always written, because inotify does not report mappings.
    for (int run = isScattered ? runs.length - 2 : 0; run < runs.length; run += 2) {
      buffer.bytes().put(runs[run], data, runs[run], runs[run + 1] - runs[run]);
      for (long start = runs[run]; start < runs[run + 1]; ) {
        start +=
            Libc.PWRITE.call(
                file.number(), buffer.address() + start, runs[run + 1] - start, offset + start);
      }
    }
  }

  /** Returns false if the file cannot be mapped or written. */
  private boolean scatter(Descriptor file, long offset, ByteBuffer data, int[] runs) {
    long padding = offset % PAGE_BYTES_MAX;
    long length = padding + data.limit();
    long mapping =
        Libc.MMAP.tryCall(0, length, PROT_WRITE, MAP_SHARED, file.number(), offset - padding);
    if (mapping < 0) {
      return false;
    }
    try (Descriptor packed =
        new Descriptor((int) Libc.MEMFD_CREATE.call(vectors.putName("runs"), 0))) {
      for (int run = 0; run < runs.length; ) {
        ByteBuffer vector = vectors.bytes().clear();
        int bytes = 0;
        int count = 0;
        for (; count < IOV_MAX && run < runs.length; count++, run += 2) {
          int runBytes = runs[run + 1] - runs[run];
          buffer.bytes().put(bytes, data, runs[run], runBytes);
          vector.putLong(mapping + padding + runs[run]).putLong(runBytes);
          bytes += runBytes;
        }
        if (Libc.PWRITE.tryCall(packed.number(), buffer.address(), bytes, 0) != bytes
            || Libc.PREADV.tryCall(packed.number(), vectors.address(), count, 0) != bytes) {
          return false;
        }
      }
      return true;
    } finally {
      Libc.MUNMAP.call(mapping, length);
    }
  }
}
