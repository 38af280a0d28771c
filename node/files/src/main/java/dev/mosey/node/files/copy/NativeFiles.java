package dev.mosey.node.files.copy;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.FileNames;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes the system calls that a {@link Tree} repeats for each file. In a JVM that has just started,
 * the JDK's versions take several times as long. Paths have one character for each byte. Not
 * thread-safe.
 */
final class NativeFiles {
  private static final int PATH_BYTES = 8192;
  private static final int RESULT_BYTES = 32 << 10;
  private static final long NANOS_PER_SECOND = 1_000_000_000;
  private static final long SECONDS_MAX = Long.MAX_VALUE / NANOS_PER_SECOND - 1;

  // The layout of struct statx.
  private static final int MODE_OFFSET = 28;
  private static final int INODE_OFFSET = 32;
  private static final int SIZE_OFFSET = 40;
  private static final int CHANGED_OFFSET = 96;
  private static final int MODIFIED_OFFSET = 112;

  // The layout of struct linux_dirent64.
  private static final int LENGTH_OFFSET = 16;
  private static final int NAME_OFFSET = 19;

  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;

  /** Is ignored by default, unlike the SIGIO with which the kernel would break a lease. */
  private static final int SIGURG = 23;

  record Status(int mode, long size, long inode, long changedNanos, long modifiedNanos) {}

  private final NativeBuffer name = new NativeBuffer(PATH_BYTES);
  private final NativeBuffer result = new NativeBuffer(RESULT_BYTES);

  /** Describes a link itself. Returns null if the path does not exist. */
  @Nullable Status status(String path) throws IOException {
    long outcome =
        Libc.STATX.tryCall(
            Flags.AT_FDCWD,
            name.putName(path),
            Flags.AT_SYMLINK_NOFOLLOW | Flags.AT_NO_AUTOMOUNT,
            Flags.STATX_BASIC_STATS,
            result.address());
    if (outcome == -Errno.ENOENT) {
      return null;
    }
    check(outcome, path);
    ByteBuffer status = result.bytes();
    return new Status(
        Short.toUnsignedInt(status.getShort(MODE_OFFSET)),
        status.getLong(SIZE_OFFSET),
        status.getLong(INODE_OFFSET),
        nanosAt(CHANGED_OFFSET),
        nanosAt(MODIFIED_OFFSET));
  }

  private long nanosAt(int offset) {
    return Math.clamp(result.bytes().getLong(offset), -SECONDS_MAX, SECONDS_MAX) * NANOS_PER_SECOND
        + result.bytes().getInt(offset + Long.BYTES);
  }

  /** Returns the names in a directory, in any order. */
  List<String> list(String directory) throws IOException {
    int flags = Flags.O_RDONLY | Flags.O_DIRECTORY | Flags.O_CLOEXEC;
    long descriptor = check(Libc.OPEN.tryCall(name.putName(directory), flags), directory);
    try {
      List<String> names = new ArrayList<>();
      for (long size = 1; size > 0; ) {
        size =
            check(
                Libc.SYSCALL.tryCall(
                    Flags.SYS_GETDENTS64, descriptor, result.address(), RESULT_BYTES),
                directory);
        for (int at = 0; at < size; at += result.bytes().getShort(at + LENGTH_OFFSET)) {
          String entry = result.nameAt(at + NAME_OFFSET);
          if (!entry.equals(".") && !entry.equals("..")) {
            names.add(entry);
          }
        }
      }
      return names;
    } finally {
      Libc.CLOSE.tryCall(descriptor);
    }
  }

  /** The kernel refuses a read lease while any process has the file open for writing. */
  boolean isOpenForWriting(String path) {
    int flags = Flags.O_RDONLY | Flags.O_NOFOLLOW | Flags.O_NONBLOCK | Flags.O_CLOEXEC;
    long descriptor = Libc.OPEN.tryCall(name.putName(path), flags);
    if (descriptor < 0) {
      return false;
    }
    try {
      Libc.FCNTL.call(descriptor, F_SETSIG, SIGURG);
      return Libc.FCNTL.tryCall(descriptor, F_SETLEASE, Flags.F_RDLCK) == -Errno.EAGAIN;
    } finally {
      Libc.CLOSE.tryCall(descriptor);
    }
  }

  void setModifiedTime(String path, long nanos) throws IOException {
    result
        .bytes()
        .clear()
        .putLong(0)
        .putLong(Flags.UTIME_OMIT)
        .putLong(Math.floorDiv(nanos, NANOS_PER_SECOND))
        .putLong(Math.floorMod(nanos, NANOS_PER_SECOND));
    check(
        Libc.UTIMENSAT.tryCall(
            Flags.AT_FDCWD, name.putName(path), result.address(), Flags.AT_SYMLINK_NOFOLLOW),
        path);
  }

  /** Unlike the JDK, keeps the target's redundant slashes. */
  void createLink(String path, String target) throws IOException {
    check(Libc.SYMLINKAT.tryCall(result.putName(target), Flags.AT_FDCWD, name.putName(path)), path);
  }

  private static long check(long outcome, String path) throws IOException {
    if (outcome >= 0) {
      return outcome;
    }
    String file = FileNames.displayName(path);
    throw switch ((int) -outcome) {
      case Errno.ENOENT -> new NoSuchFileException(file);
      case Errno.EACCES -> new AccessDeniedException(file);
      case Errno.ENOTDIR -> new NotDirectoryException(file);
      default -> new FileSystemException(file, null, Libc.describe((int) -outcome));
    };
  }
}
