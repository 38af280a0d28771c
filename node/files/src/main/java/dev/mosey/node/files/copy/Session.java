package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * The surroundings of one {@link CopyHelper}.
 *
 * @param in has the peer's messages
 * @param events go to the helper's own daemon
 */
record Session(
    String home,
    Path directory,
    DataInputStream in,
    DataOutputStream out,
    Consumer<CopyEvent> events) {
  private static final long PROGRESS_NANOS = 100_000_000;

  void report(CopyEvent.Kind kind, Object... fields) {
    events.accept(CopyEvent.of(kind, fields));
  }

  /** Returns a consumer of byte counts that reports their sum. */
  LongConsumer progress(long totalBytes) {
    report(CopyEvent.Kind.PROGRESS, 0, totalBytes);
    return new LongConsumer() {
      private long doneBytes;
      private long reportedNanos = System.nanoTime();

      @Override
      public void accept(long bytes) {
        doneBytes += bytes;
        if (doneBytes >= totalBytes || System.nanoTime() - reportedNanos > PROGRESS_NANOS) {
          reportedNanos = System.nanoTime();
          report(CopyEvent.Kind.PROGRESS, Math.min(doneBytes, totalBytes), totalBytes);
        }
      }
    };
  }
}
