package dev.mosey.linux;

import static dev.mosey.linux.NativeLibrary.LIBC;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Wraps the C library functions that the daemon needs and that have no Java equivalent. */
public final class SystemCalls {
  public static final int SIGKILL = 9;
  public static final int SIGSTOP = 19;

  private static final int AF_UNIX = 1;
  private static final int SOCK_DGRAM = 2;
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int CLOCK_BOOTTIME = 7;
  private static final int CLOSE_RANGE_CLOEXEC = 4;

  /** glibc has no function for this call before version 2.34. */
  private static final int SYS_CLOSE_RANGE = 436;

  private static final ThreadLocal<MemorySegment> TIMESPEC =
      ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(ValueLayout.JAVA_LONG, 2));

  private SystemCalls() {}

  /**
   * Sends a signal to a process, or to a process group if the PID is negative. Returns false on
   * failure.
   */
  public static boolean kill(long pid, int number) {
    // PID 0 would signal the daemon's own group, and -1 every process.
    if (pid == 0 || pid == -1) {
      throw new IllegalArgumentException("invalid PID " + pid);
    }
    return LIBC.call("kill", (int) pid, number) == 0;
  }

  /** Duplicates a descriptor. The duplicate stays open across an exec. */
  public static int duplicate(int descriptor) {
    return LIBC.call("dup", descriptor);
  }

  /** Closes a descriptor returned by {@link #duplicate}. */
  public static void close(int descriptor) {
    LIBC.call("close", descriptor);
  }

  /** Waits for a child to exit. Returns false if the process is not a child of this one. */
  public static boolean waitFor(long child) {
    return LIBC.call("waitpid", (int) child, MemorySegment.NULL, 0) == child;
  }

  /** Sets close-on-exec on an inclusive range of descriptors. */
  public static void setCloseOnExec(int firstFd, int lastFd) {
    if (firstFd > lastFd) {
      return;
    }
    if (LIBC.call("syscall", SYS_CLOSE_RANGE, firstFd, lastFd, CLOSE_RANGE_CLOEXEC) != 0) {
      throw new IllegalStateException("close_range failed");
    }
  }

  /** Calls {@code execv}, and returns only on failure. */
  public static void execute(List<String> command) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment arguments = arena.allocate(ValueLayout.ADDRESS, command.size() + 1L);
      for (int i = 0; i < command.size(); i++) {
        arguments.setAtIndex(ValueLayout.ADDRESS, i, arena.allocateFrom(command.get(i)));
      }
      arguments.setAtIndex(ValueLayout.ADDRESS, command.size(), MemorySegment.NULL);
      MemorySegment program = arena.allocateFrom(command.getFirst());
      LIBC.call("execv", program, arguments);
    }
  }

  /**
   * Sets a variable in the environment of the C library, which {@link System#getenv} does not
   * reflect.
   */
  public static void setVariable(String name, String value) {
    LIBC.call("setenv", name, value, 1);
  }

  /** Removes a variable from the environment of the C library. */
  public static void unsetVariable(String name) {
    LIBC.call("unsetenv", name);
  }

  /** Reads {@code CLOCK_BOOTTIME}, which takes well under a microsecond. */
  public static long millisSinceBoot() {
    MemorySegment time = TIMESPEC.get();
    if (LIBC.call("clock_gettime", CLOCK_BOOTTIME, time) != 0) {
      throw new IllegalStateException("the kernel does not support CLOCK_BOOTTIME");
    }
    return time.getAtIndex(ValueLayout.JAVA_LONG, 0) * 1_000
        + time.getAtIndex(ValueLayout.JAVA_LONG, 1) / 1_000_000;
  }

  /** Sends a message to a Unix datagram socket. Returns false on failure. */
  public static boolean sendDatagram(String socketName, String message) {
    // A leading @ stands for the abstract namespace.
    byte[] path = socketName.replaceFirst("^@", "\0").getBytes(StandardCharsets.UTF_8);
    long length = message.getBytes(StandardCharsets.UTF_8).length;
    int socket = LIBC.call("socket", AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    try (Arena arena = Arena.ofConfined()) {
      int addressBytes = Short.BYTES + path.length;
      MemorySegment address = arena.allocate(addressBytes, Short.BYTES);
      address.set(ValueLayout.JAVA_SHORT, 0, (short) AF_UNIX);
      address.asSlice(Short.BYTES).copyFrom(MemorySegment.ofArray(path));
      return LIBC.call("sendto", socket, message, length, 0, address, addressBytes) >= 0;
    } finally {
      LIBC.call("close", socket);
    }
  }
}
