package dev.mosey.node.testcluster;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Repeatedly measures a node's latency from submit to workload start, so that timing assertions can
 * allow for a busy machine. On an idle machine, the latency is a fraction of a second. Runs until
 * {@link #stopAndGetMaxMillis} is called or the node exits.
 */
public final class StartLatencyProbe {
  private static final Duration PROBE_INTERVAL = Duration.ofMillis(300);

  private final CountDownLatch stopSignal = new CountDownLatch(1);
  private final CompletableFuture<Long> maxLatencyMillis;

  /** Starts probing the node. The execution log must belong to the node's cluster. */
  public StartLatencyProbe(TestNode node, ExecutionLog executionLog) {
    maxLatencyMillis =
        CompletableFuture.supplyAsync(
            () -> measure(node, executionLog), command -> Thread.ofVirtual().start(command));
  }

  private long measure(TestNode node, ExecutionLog executionLog) {
    long maxMillis = 0;
    do {
      long submittedAtMillis = System.currentTimeMillis();
      String id = node.jobs().submit(executionLog.countingJob(0, 0).on(node.name()));
      long latencyMillis = executionLog.await(id, "started", 1).millis() - submittedAtMillis;
      maxMillis = Math.max(maxMillis, latencyMillis);
    } while (!awaitStop(PROBE_INTERVAL));
    return maxMillis;
  }

  private boolean awaitStop(Duration timeout) {
    try {
      return stopSignal.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  /** Stops probing and returns the highest latency. */
  public long stopAndGetMaxMillis() {
    stopSignal.countDown();
    return maxLatencyMillis.join();
  }
}
