package dev.mosey.node.store.table;

import java.util.concurrent.Executor;
import org.jspecify.annotations.NullMarked;

/**
 * Marks the tasks whose reads fail if the database stays unavailable. The gateway uses it to answer
 * clients in time. All other reads wait for the database, as writes do, so that background work
 * cannot mistake an outage for a permanent failure.
 */
@NullMarked
public final class ReadTimeout {
  private static final ScopedValue<Boolean> IS_ENABLED = ScopedValue.newInstance();

  private ReadTimeout() {}

  /** Returns an executor that enables the timeout for each task. */
  public static Executor enableOn(Executor executor) {
    return task -> executor.execute(() -> ScopedValue.where(IS_ENABLED, true).run(task));
  }

  /** True if the current thread's reads have a timeout. */
  public static boolean isEnabled() {
    return IS_ENABLED.isBound();
  }
}
