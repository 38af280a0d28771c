package dev.mosey.node.files.wire;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.lang.ref.Reference;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Flushes a whole file system, which is far cheaper than an fsync for each file of a tree. */
@NullMarked
public final class FileSystemSync {
  private static final int PATH_BYTES = 8192;

  /**
   * The file systems on which {@code syncfs} is known to be as strong as {@code fsync}. On FUSE and
   * eCryptfs it succeeds without flushing the underlying disk.
   */
  private static final Set<Integer> SUPPORTED_TYPES =
      Set.of(
          0xef53, // ext2 to ext4
          0x58465342, // XFS
          0x9123683e, // Btrfs
          0xf2f52010, // F2FS
          0x2fc12fc1, // ZFS
          0x794c7630, // overlay
          0x01021994); // tmpfs

  private FileSystemSync() {}

  /** True if {@code syncfs} makes the changes on the descriptor's file system durable. */
  public static boolean isSupported(long descriptor) {
    NativeBuffer status = new NativeBuffer(256);
    return Libc.FSTATFS.tryCall(descriptor, status.address()) == 0
        && SUPPORTED_TYPES.contains(status.bytes().getInt(0));
  }

  /**
   * Flushes the file system that has the directory, and returns false if it does not support that.
   *
   * @throws Errno if the directory cannot be opened, or a write has failed
   */
  public static boolean tryRun(Path directory) {
    long descriptor = open(directory);
    try {
      return isSupported(descriptor) && Libc.SYNCFS.call(descriptor) == 0;
    } finally {
      Libc.CLOSE.tryCall(descriptor);
    }
  }

  /** Flushes the file system that has the directory, as far as {@code syncfs} does. */
  public static void run(Path directory) {
    long descriptor = open(directory);
    try {
      Libc.SYNCFS.call(descriptor);
    } finally {
      Libc.CLOSE.tryCall(descriptor);
    }
  }

  /** Flushes a directory's entries, where the file system can do that. */
  public static void syncDirectory(Path directory) {
    long descriptor = open(directory);
    long outcome = Libc.FSYNC.tryCall(descriptor);
    Libc.CLOSE.tryCall(descriptor);
    if (outcome < 0 && outcome != -Errno.EINVAL) {
      throw new Errno((int) -outcome);
    }
  }

  private static long open(Path directory) {
    NativeBuffer name = new NativeBuffer(PATH_BYTES);
    try {
      return Libc.OPEN.call(name.putName(RawPaths.of(directory)), Flags.O_RDONLY | Flags.O_CLOEXEC);
    } finally {
      Reference.reachabilityFence(name);
    }
  }
}
