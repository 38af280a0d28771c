package dev.mosey.tools.job;

import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;

/**
 * Waits for the cluster to remove an idle machine that has just been switched off. Until then, a
 * listing cannot tell whether that machine has jobs, and its caller would have to fail.
 */
@NullMarked
public final class UndecidedHomes {
  private static final Duration REMOVAL_TIMEOUT = Duration.ofMinutes(2);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private final Set<String> homes = new TreeSet<>();

  /** Notes the undecided homes of a page of jobs. */
  public void addFrom(JsonValue page) {
    homes.addAll(page.texts("undecided"));
  }

  /**
   * Repeats a listing while it has undecided homes.
   *
   * @param beforeRetry receives the homes whose earlier failure no longer counts
   */
  public <T> T listOnceDecided(Supplier<T> listing, Consumer<Set<String>> beforeRetry) {
    long startNanos = System.nanoTime();
    T result = listing.get();
    while (!homes.isEmpty()
        && System.nanoTime() - startNanos < REMOVAL_TIMEOUT.toNanos()
        && !Thread.currentThread().isInterrupted()) {
      // sleeps because the node sends no notification of the removal
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
      beforeRetry.accept(homes);
      homes.clear();
      result = listing.get();
    }
    return result;
  }
}
