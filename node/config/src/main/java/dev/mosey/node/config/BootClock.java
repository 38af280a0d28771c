package dev.mosey.node.config;

import dev.mosey.linux.SystemCalls;
import org.jspecify.annotations.NullMarked;

/**
 * A monotonic clock that keeps running while the machine is suspended. Leases are measured with
 * this clock. Its origin is the machine's boot, so readings are comparable between processes on one
 * machine, but not between machines.
 */
@NullMarked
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

  /** Chooses the clock once, on first use. */
  final class SystemBootClock {
    private static final BootClock INSTANCE = create();

    private SystemBootClock() {}

    private static BootClock create() {
      try {
        SystemCalls.millisSinceBoot();
        return SystemCalls::millisSinceBoot;
      } catch (IllegalStateException | LinkageError e) {
        return () -> System.nanoTime() / 1_000_000;
      }
    }
  }
}
