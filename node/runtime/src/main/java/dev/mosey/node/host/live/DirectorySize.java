package dev.mosey.node.host.live;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Measures directories in the background, for a caller that polls and must not block. */
final class DirectorySize {
  private final Supplier<Stream<Path>> directories;
  private final Executor blockingExecutor;
  private CompletableFuture<Long> measurement;
  private long bytes;

  DirectorySize(Supplier<Stream<Path>> directories, Executor blockingExecutor) {
    this.directories = directories;
    this.blockingExecutor = blockingExecutor;
  }

  /** Returns the last result, or 0 before the first. */
  long bytes() {
    return bytes;
  }

  /** Starts a measurement unless one is running. Returns true if one has just finished. */
  boolean refresh() {
    if (measurement == null) {
      measurement =
          CompletableFuture.supplyAsync(
              () -> directories.get().mapToLong(DirectorySize::measure).sum(), blockingExecutor);
    }
    if (!measurement.isDone()) {
      return false;
    }
    bytes = measurement.resultNow();
    measurement = null;
    return true;
  }

  private static long measure(Path directory) {
    LongAdder total = new LongAdder();
    try {
      ChangingTree.forEachFile(
          directory,
          Set.of(),
          Integer.MAX_VALUE,
          (_, attributes) -> total.add(attributes.isRegularFile() ? attributes.size() : 0));
    } catch (IOException e) {
      // The sum so far serves as the estimate.
    }
    return total.sum();
  }
}
