package dev.mosey.node.stream;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Runs a stream's copy loop, and moves it to a platform thread once it carries bulk data. Virtual
 * threads keep thousands of idle streams cheap, but each of their waits involves three other
 * threads.
 */
final class Pump {
  static final int END = -1;

  /** A read of this size suggests that the sender is faster than the stream. */
  private static final int BULK_BYTES = 64 * 1024;

  private static final HeapTrimmer HEAP =
      new HeapTrimmer(Runtime.getRuntime()::totalMemory, System::gc);

  /** One iteration of the loop. */
  interface Step {
    /** Returns the number of bytes transferred, or {@link #END}. */
    int run() throws IOException;
  }

  private Pump() {}

  /** Repeats the step until it ends or fails. */
  static void run(Step step) throws IOException {
    if (!runUntilBulk(step)) {
      return;
    }
    FutureTask<Void> rest = new FutureTask<>(() -> runBulk(step));
    Thread.ofPlatform().daemon().name("attached-bulk").start(rest);
    try {
      rest.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      rest.cancel(/* mayInterruptIfRunning= */ true);
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    }
  }

  private static Void runBulk(Step step) throws IOException {
    try {
      while (runUntilBulk(step)) {
        HEAP.onProgress();
      }
      return null;
    } finally {
      HEAP.onTransferEnded();
    }
  }

  /** Returns true after a large step, and false at the end. */
  private static boolean runUntilBulk(Step step) throws IOException {
    for (int count = step.run(); count != END; count = step.run()) {
      if (count >= BULK_BYTES) {
        return true;
      }
    }
    return false;
  }
}
