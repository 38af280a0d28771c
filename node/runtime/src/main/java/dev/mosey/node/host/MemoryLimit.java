package dev.mosey.node.host;

import dev.mosey.node.keeper.WorkloadMemory;
import dev.mosey.policy.reason.ExitReasons;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Says when a command uses more memory than was asked for it: what it takes beyond that belongs to
 * others.
 */
final class MemoryLimit {
  /** To look closely takes long, and stops whoever asks for memory meanwhile. */
  private static final long PAUSE_NANOS = 5_000_000_000L;

  private static final double MIB = 1 << 20;

  private final double mostMb;
  private final Executor blocking;
  private final Consumer<WorkloadEvent> tell;
  private boolean looks;
  private long lookedNanos = System.nanoTime() - PAUSE_NANOS;

  /**
   * A limit.
   *
   * @param mostMb what was asked for; 0 = nothing was
   */
  MemoryLimit(double mostMb, Executor blocking, Consumer<WorkloadEvent> tell) {
    this.mostMb = mostMb;
    this.blocking = blocking;
    this.tell = tell;
  }

  /**
   * Looks closely if it could be above.
   *
   * @param rssBytes the sum for its processes, with what they share in each
   * @param pid of the first of them
   */
  synchronized void look(long rssBytes, LongSupplier pid) {
    boolean rests = looks || System.nanoTime() - lookedNanos < PAUSE_NANOS;
    if (mostMb <= 0 || rssBytes / MIB <= mostMb || rests) {
      return;
    }
    looks = true;
    blocking.execute(() -> looked(WorkloadMemory.of(pid.getAsLong()) / MIB));
  }

  private synchronized void looked(double usedMb) {
    looks = false;
    lookedNanos = System.nanoTime();
    if (usedMb > mostMb) {
      tell.accept(new WorkloadEvent.Exceeds(ExitReasons.memoryLimit(usedMb, mostMb)));
    }
  }
}
