package dev.mosey.node.files.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;
import java.util.Collections;
import java.util.Locale;

/**
 * Functions of the C library. All are called through one method handle with integer arguments,
 * because linking each further signature would add tens of milliseconds to a helper's start.
 */
@SuppressWarnings("restricted") // This class exists to make native calls.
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

  private static final MethodHandle CALL =
      Linker.nativeLinker()
          .downcallHandle(
              FunctionDescriptor.of(
                  ValueLayout.JAVA_LONG,
                  Collections.nCopies(6, ValueLayout.JAVA_LONG).toArray(MemoryLayout[]::new)),
              Linker.Option.captureCallState("errno"));

  private static final ThreadLocal<MemorySegment> ERRNO =
      ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(Linker.Option.captureStateLayout()));

  private static final int MESSAGE_BYTES_MAX = 256;

  private final MemorySegment function;
  private final boolean returnsLong;

  Libc() {
    this(false);
  }

  Libc(boolean returnsLong) {
    this.returnsLong = returnsLong;
    this.function =
        Linker.nativeLinker().defaultLookup().findOrThrow(name().toLowerCase(Locale.ROOT));
  }

  /**
   * Calls the function with up to six arguments and returns its result.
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
    long[] registers = Arrays.copyOf(arguments, 6);
    MemorySegment errno = ERRNO.get();
    while (true) {
      long register = invoke(errno, registers);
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

  private long invoke(MemorySegment errno, long[] registers) {
    try {
      return (long)
          CALL.invokeExact(
              function,
              errno,
              registers[0],
              registers[1],
              registers[2],
              registers[3],
              registers[4],
              registers[5]);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns the system's text for an error number. */
  public static String describe(int number) {
    return MemorySegment.ofAddress(STRERROR.call(number))
        .reinterpret(MESSAGE_BYTES_MAX)
        .getString(0);
  }
}
