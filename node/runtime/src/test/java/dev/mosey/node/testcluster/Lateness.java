package dev.mosey.node.testcluster;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Repeatedly measures a node's latency from submit to workload start, so that timing assertions can
 * allow for a busy machine. On an idle machine, the latency is a fraction of a second. Runs until
 * {@link #millis} is called or the node exits.
 */
public final class Lateness {
  private static final Duration PAUSE = Duration.ofMillis(300);

  private final CountDownLatch enough = new CountDownLatch(1);
  private final CompletableFuture<Long> most;

  /** Starts probing the node. The execution log must belong to the node's cluster. */
  public Lateness(TestNode node, Diary diary) {
    most =
        CompletableFuture.supplyAsync(
            () -> watch(node, diary), command -> Thread.ofVirtual().start(command));
  }

  private long watch(TestNode node, Diary diary) {
    long longest = 0;
    do {
      long asked = System.currentTimeMillis();
      String id = node.jobs().submit(diary.counting(0, 0).on(node.name()));
      long took = diary.await(id, "started", 1).millis() - asked;
      longest = Math.max(longest, took);
    } while (!isEnoughWithin(PAUSE));
    return longest;
  }

  private boolean isEnoughWithin(Duration time) {
    try {
      return enough.await(time.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  /** Stops probing and returns the highest latency. */
  public long millis() {
    enough.countDown();
    return most.join();
  }
}
