package dev.mosey.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

class ClassLimitTest {
  private static final class Ordinary {}

  @Order(1)
  private static final class Slow {}

  @ResourceLock("a cluster")
  private static final class Locking {}

  private final ClassLimit limit = new ClassLimit();
  private final List<Class<?>> started = new CopyOnWriteArrayList<>();

  /** Returns once the class waits or has run. */
  private Thread start(Class<?> testClass) {
    Thread thread =
        Thread.ofPlatform()
            .start(() -> {
              try (AutoCloseable _ = limit.acquire(testClass, 1)) {
                started.add(testClass);
              } catch (Exception e) {
                throw new AssertionError(e);
              }
            });
    while (thread.isAlive() && thread.getState() != Thread.State.WAITING) {
      Thread.onSpinWait();
    }
    return thread;
  }

  @Test
  void lockHolderStartsAtOnceAndOthersByOrder() throws Exception {
    AutoCloseable slot = limit.acquire(Object.class, 1);
    List<Thread> threads = List.of(start(Ordinary.class), start(Slow.class));
    start(Locking.class).join();
    assertThat(started).containsExactly(Locking.class);

    slot.close();
    for (Thread thread : threads) {
      thread.join();
    }
    assertThat(started).containsExactly(Locking.class, Slow.class, Ordinary.class);
  }
}
