package dev.mosey.node.boot;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Halts the daemon just before a chosen protocol step to simulate a power failure: nothing is
 * closed and no peer is notified. Used by fault-injection tests.
 */
final class CrashInjector implements Consumer<Object> {
  /** The exit status of a process killed by SIGKILL. */
  static final int STATUS = 137;

  private final String step;
  private final AtomicInteger left;
  private final Runnable halt;

  /**
   * Creates an injector that halts the JVM with {@link #STATUS}.
   *
   * @param step the simple class name of the effect to crash before; empty to never crash
   * @param count the occurrence of that effect to crash before, starting at 1
   */
  CrashInjector(String step, int count) {
    this(step, count, () -> Runtime.getRuntime().halt(STATUS));
  }

  CrashInjector(String step, int count, Runnable halt) {
    this.step = step;
    this.left = new AtomicInteger(count);
    this.halt = halt;
  }

  @Override
  public void accept(Object effect) {
    if (effect.getClass().getSimpleName().equals(step) && left.decrementAndGet() == 0) {
      halt.run();
    }
  }
}
