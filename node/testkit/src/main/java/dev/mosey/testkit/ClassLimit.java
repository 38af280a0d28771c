package dev.mosey.testkit;

import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Limits how many test classes run at a time to the parameter {@code mosey.classes.max}. JUnit's
 * own limit also counts the classes that wait for a {@link ResourceLock}, which leaves the CPUs
 * idle.
 *
 * <p>A class that holds such a lock counts, but never waits, because other classes queue behind it.
 * The others start by their {@link Order}.
 */
public final class ClassLimit implements BeforeAllCallback {
  /** The time that JUnit gets to queue all classes, or to pass a lock to the next one. */
  private static final Executor AFTER_QUEUEING =
      CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS);

  private final Queue<Class<?>> waiting =
      new PriorityQueue<>(
          Comparator.<Class<?>>comparingInt(ClassLimit::orderOf).thenComparing(Class::getName));
  private int runningCount;
  private boolean isOpen;

  @Override
  public void beforeAll(ExtensionContext context) throws InterruptedException {
    Class<?> testClass = context.getRequiredTestClass();
    int limit = context.getConfigurationParameter("mosey.classes.max", Integer::valueOf).orElse(0);
    if (limit == 0 || testClass.isMemberClass()) {
      return;
    }
    AutoCloseable slot = acquire(testClass, limit);
    context.getStore(ExtensionContext.Namespace.create(ClassLimit.class)).put(testClass, slot);
  }

  /** Waits until the class may start, and returns the action that frees its slot. */
  synchronized AutoCloseable acquire(Class<?> testClass, int limit) throws InterruptedException {
    if (testClass.isAnnotationPresent(ResourceLock.class)) {
      runningCount++;
      return () -> AFTER_QUEUEING.execute(this::release);
    }
    waiting.add(testClass);
    if (!isOpen) {
      AFTER_QUEUEING.execute(this::open);
    }
    while (!isOpen || runningCount >= limit || !testClass.equals(waiting.peek())) {
      wait();
    }
    waiting.remove();
    runningCount++;
    notifyAll();
    return this::release;
  }

  private synchronized void open() {
    isOpen = true;
    notifyAll();
  }

  private synchronized void release() {
    runningCount--;
    notifyAll();
  }

  private static int orderOf(Class<?> testClass) {
    Order order = testClass.getAnnotation(Order.class);
    return order == null ? Order.DEFAULT : order.value();
  }
}
