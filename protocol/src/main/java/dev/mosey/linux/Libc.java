package dev.mosey.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Locale;

/**
 * The functions of the C library that the file helpers use. All are looked up at once, so that a
 * helper fails at its start if the library is too old.
 */
public enum Libc {
  CHMOD,
  CHOWN,
  CLOSE,
  CONNECT,
  EVENTFD,
  FACCESSAT,
  FALLOCATE,
  FCNTL,
  FLOCK,
  FSTATFS,
  FSYNC,
  FTRUNCATE,
  GETUID,
  INOTIFY_ADD_WATCH,
  INOTIFY_INIT1,
  INOTIFY_RM_WATCH,
  LINKAT,
  MEMFD_CREATE,
  MKDIRAT,
  MUNMAP,
  OPEN,
  POLL,
  REMOVEXATTR,
  RENAMEAT2,
  SETSOCKOPT,
  SETXATTR,
  SOCKET,
  STATX,
  SYMLINKAT,
  SYNC,
  SYNCFS,
  TRUNCATE,
  UMASK,
  UNLINKAT,
  UNSHARE,
  UTIMENSAT,
  GETXATTR(true),
  LISTXATTR(true),
  LSEEK(true),
  MMAP(true),
  PREAD(true),
  PREADV(true),
  PWRITE(true),
  PWRITEV2(true),
  READ(true),
  READLINKAT(true),
  STRERROR(true),
  SYSCALL(true),
  WRITE(true),
  WRITEV(true);

  private static final ThreadLocal<MemorySegment> ERRNO =
      ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(Linker.Option.captureStateLayout()));

  private final MemorySegment function;
  private final boolean returnsLong;

  Libc() {
    this(false);
  }

  Libc(boolean returnsLong) {
    this.returnsLong = returnsLong;
    this.function = NativeLibrary.LIBC.find(name().toLowerCase(Locale.ROOT));
  }

  /**
   * Calls the function and returns its result.
   *
   * @throws Errno if the call fails
   */
  public long call(long... arguments) {
    long result = tryCall(arguments);
    if (result < 0) {
      throw new Errno((int) -result);
    }
    return result;
  }

  /** Calls the function and returns its result, or the negated {@code errno}. */
  public long tryCall(long... arguments) {
    MemorySegment errno = ERRNO.get();
    while (true) {
      long register = NativeLibrary.invoke(function, errno, arguments);
      long result = returnsLong ? register : (int) register;
      if (result != -1) {
        return result;
      }
      int number = errno.get(ValueLayout.JAVA_INT, 0);
      if (number != Errno.EINTR || this == CLOSE) {
        return -number;
      }
    }
  }

  /** Returns the system's text for an error number. */
  public static String describe(int number) {
    return NativeLibrary.stringAt(STRERROR.call(number));
  }
}
