package dev.mosey.node.home;

import dev.mosey.node.store.journal.StoreJournal;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.setup.Setup;
import org.apache.pekko.persistence.AtomicWrite;
import scala.concurrent.Future;
import scala.jdk.javaapi.FutureConverters;

/** The real journal, with hooks that let a test count, delay or fail writes. */
public final class HookedJournal extends StoreJournal {
  /** The controls and counters that the test shares with the journal. */
  static final class Hook extends Setup {
    final AtomicInteger recordCount = new AtomicInteger();
    private final AtomicInteger remainingFailures = new AtomicInteger();
    private volatile boolean persistsFailedWrites;
    private volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);

    /** Delays acknowledgements until {@link #resumeAcks}. Records are still written. */
    void pauseAcks() {
      gate = new CompletableFuture<>();
    }

    void resumeAcks() {
      gate.complete(null);
    }

    /**
     * Fails the next writes. If {@code persist} is true, they still reach the disk, as after a
     * timeout.
     */
    void failNextWrites(int count, boolean persist) {
      persistsFailedWrites = persist;
      remainingFailures.set(count);
    }
  }

  private final Hook hook = context().system().settings().setup().get(Hook.class).get();

  @Override
  public Future<Iterable<Optional<Exception>>> doAsyncWriteMessages(Iterable<AtomicWrite> writes) {
    boolean shouldFail =
        hook.remainingFailures.getAndUpdate(remaining -> Math.max(0, remaining - 1)) > 0;
    if (shouldFail && !hook.persistsFailedWrites) {
      return FutureConverters.asScala(CompletableFuture.failedFuture(injectedFailure()));
    }
    writes.forEach(write -> hook.recordCount.addAndGet(write.size()));
    CompletableFuture<Void> gate = hook.gate;
    return FutureConverters.asScala(
        FutureConverters.asJava(super.doAsyncWriteMessages(writes))
            .thenCombine(
                gate,
                (result, ignored) -> {
                  if (shouldFail) {
                    throw new java.util.concurrent.CompletionException(injectedFailure());
                  }
                  return result;
                }));
  }

  private static IOException injectedFailure() {
    return new IOException("injected write failure");
  }
}
