package dev.mosey.node.keeper;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.List;

/** Wraps the C library functions that have no Java equivalent. */
final class SystemCalls {
  static final int SIGKILL = 9;
  static final int SIGSTOP = 19;

  private static final MethodHandle KILL =
      downcall("kill", ValueLayout.JAVA_INT, ValueLayout.JAVA_INT);
  private static final MethodHandle DUP = downcall("dup", ValueLayout.JAVA_INT);
  private static final MethodHandle CLOSE = downcall("close", ValueLayout.JAVA_INT);
  private static final MethodHandle EXECV =
      downcall("execv", ValueLayout.ADDRESS, ValueLayout.ADDRESS);
  private static final MethodHandle CLOSE_RANGE =
      downcall("close_range", ValueLayout.JAVA_INT, ValueLayout.JAVA_INT, ValueLayout.JAVA_INT);
  private static final int CLOSE_RANGE_CLOEXEC = 4;
  private static final MethodHandle WAITPID =
      downcall("waitpid", ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT);

  private SystemCalls() {}

  @SuppressWarnings("restricted") // The signatures are fixed and covered by tests.
  private static MethodHandle downcall(String name, MemoryLayout... arguments) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name),
        FunctionDescriptor.of(ValueLayout.JAVA_INT, arguments));
  }

  /**
   * Sends a signal to a process, or to a process group if the PID is negative. Returns false on
   * failure.
   */
  static boolean kill(long pid, int number) {
    // PID 0 would signal the daemon's own group, and -1 every process.
    if (pid == 0 || pid == -1) {
      throw new IllegalArgumentException("invalid PID " + pid);
    }
    return call(() -> (int) KILL.invokeExact((int) pid, number)) == 0;
  }

  /** Duplicates a descriptor. The duplicate stays open across an exec. */
  static int duplicate(int descriptor) {
    return call(() -> (int) DUP.invokeExact(descriptor));
  }

  /** Closes a descriptor returned by {@link #duplicate}. */
  static void close(int descriptor) {
    call(() -> (int) CLOSE.invokeExact(descriptor));
  }

  /** Waits for a child to exit. Returns false if the process is not a child of this one. */
  static boolean waitFor(long child) {
    return call(() -> (int) WAITPID.invokeExact((int) child, MemorySegment.NULL, 0)) == child;
  }

  /** Sets close-on-exec on an inclusive range of descriptors. */
  static void setCloseOnExec(int firstFd, int lastFd) {
    if (firstFd > lastFd) {
      return;
    }
    if (call(() -> (int) CLOSE_RANGE.invokeExact(firstFd, lastFd, CLOSE_RANGE_CLOEXEC)) != 0) {
      throw new IllegalStateException("close_range failed");
    }
  }

  /** Calls {@code execv}, and returns only on failure. */
  static void execute(List<String> command) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment arguments = arena.allocate(ValueLayout.ADDRESS, command.size() + 1L);
      for (int i = 0; i < command.size(); i++) {
        arguments.setAtIndex(ValueLayout.ADDRESS, i, arena.allocateFrom(command.get(i)));
      }
      arguments.setAtIndex(ValueLayout.ADDRESS, command.size(), MemorySegment.NULL);
      MemorySegment program = arena.allocateFrom(command.getFirst());
      call(() -> (int) EXECV.invokeExact(program, arguments));
    }
  }

  private interface NativeCall {
    int invoke() throws Throwable;
  }

  private static int call(NativeCall call) {
    try {
      return call.invoke();
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }
}
