package dev.mosey.node.config;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.function.LongSupplier;

/**
 * A monotonic clock that keeps running while the machine is suspended. Leases are measured with
 * this clock. Its origin is the machine's boot, so readings are comparable between processes on one
 * machine, but not between machines.
 */
@FunctionalInterface
public interface BootClock {
  /** Milliseconds since boot. */
  long millis();

  /**
   * Returns the kernel's {@code CLOCK_BOOTTIME}. On Linux, {@link System#nanoTime} stops during
   * suspend, so a guest would outlive its lease by the length of the suspend. It is used only as a
   * fallback where native calls are not allowed.
   */
  static BootClock system() {
    return SystemBootClock.INSTANCE;
  }

  /**
   * Calls {@code clock_gettime} through a handle that is looked up once. A call takes well under a
   * microsecond.
   */
  final class SystemBootClock {
    private static final int CLOCK_BOOTTIME = 7;
    private static final MemoryLayout TIMESPEC =
        MemoryLayout.structLayout(ValueLayout.JAVA_LONG, ValueLayout.JAVA_LONG);
    private static final BootClock INSTANCE = create();

    private SystemBootClock() {}

    private static BootClock create() {
      try {
        LongSupplier nanos = nativeNanos();
        return nanos.getAsLong() > 0 ? () -> nanos.getAsLong() / 1_000_000 : fallback();
      } catch (RuntimeException | UnsatisfiedLinkError | IllegalAccessError e) {
        return fallback();
      }
    }

    private static BootClock fallback() {
      return () -> System.nanoTime() / 1_000_000;
    }

    @SuppressWarnings("restricted")
    private static LongSupplier nativeNanos() {
      SymbolLookup libc = Linker.nativeLinker().defaultLookup();
      MethodHandle clockGettime =
          Linker.nativeLinker()
              .downcallHandle(
                  libc.find("clock_gettime").orElseThrow(),
                  FunctionDescriptor.of(
                      ValueLayout.JAVA_INT, ValueLayout.JAVA_INT, ValueLayout.ADDRESS));
      ThreadLocal<MemorySegment> timespec =
          ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(TIMESPEC));
      return () -> read(clockGettime, timespec.get());
    }

    private static long read(MethodHandle clockGettime, MemorySegment timespec) {
      int status;
      try {
        status = (int) clockGettime.invokeExact(CLOCK_BOOTTIME, timespec);
      } catch (Throwable e) {
        throw new IllegalStateException("cannot call clock_gettime", e);
      }
      if (status != 0) {
        throw new IllegalStateException("the kernel does not support CLOCK_BOOTTIME");
      }
      return timespec.getAtIndex(ValueLayout.JAVA_LONG, 0) * 1_000_000_000L
          + timespec.getAtIndex(ValueLayout.JAVA_LONG, 1);
    }
  }
}
