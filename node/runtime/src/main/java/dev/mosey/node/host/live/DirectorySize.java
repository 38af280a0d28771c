package dev.mosey.node.host.live;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
    try (Stream<Path> files =
        Files.find(directory, Integer.MAX_VALUE, (_, attributes) -> attributes.isRegularFile())) {
      files.forEach(file -> total.add(file.toFile().length()));
    } catch (IOException
        | UncheckedIOException
            e) { // The program has deleted a directory meanwhile. The sum so far serves as the
      // estimate.
    }
    return total.sum();
  }
}
