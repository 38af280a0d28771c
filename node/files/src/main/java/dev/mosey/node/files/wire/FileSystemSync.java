package dev.mosey.node.files.wire;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.lang.ref.Reference;
import java.nio.file.Path;
import org.jspecify.annotations.NullMarked;

/** Flushes a whole file system, which is far cheaper than an fsync for each file of a tree. */
@NullMarked
public final class FileSystemSync {
  private static final int PATH_BYTES = 8192;

  private FileSystemSync() {}

  /**
   * Flushes the file system that has the directory.
   *
   * @throws Errno if the directory cannot be opened, or a write has failed
   */
  public static void run(Path directory) {
    NativeBuffer name = new NativeBuffer(PATH_BYTES);
    long descriptor =
        Libc.OPEN.call(name.putName(RawPaths.of(directory)), Flags.O_RDONLY | Flags.O_CLOEXEC);
    try {
      Libc.SYNCFS.call(descriptor);
    } finally {
      Libc.CLOSE.tryCall(descriptor);
      Reference.reachabilityFence(name);
    }
  }
}
