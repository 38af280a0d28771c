package dev.mosey.node.store;

import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Measures the commit latency and throughput of the stores, with a raw disk sync as the baseline.
 * {@code StoreBench DIRECTORY [SECONDS]} leaves its files in the directory, which must not exist
 * yet.
 */
public final class StoreBench {
  private static final int EVENT_BYTES = 200;
  private static final int OUTPUT_BYTES = 100;
  private static final int SAMPLES_MAX = 2_000_000;

  private final Path directory;
  private final Duration durationPerRow;
  private final List<Row> rows = new ArrayList<>();

  /** Creates a benchmark that runs each measurement for the given duration. */
  public StoreBench(Path directory, Duration durationPerRow) {
    this.directory = directory;
    this.durationPerRow = durationPerRow;
  }

  /**
   * The result of one measurement.
   *
   * @param medianMicros the median time until a write is acknowledged
   */
  public record Row(String name, double perSecond, double medianMicros, double p99Micros) {
    @Override
    public String toString() {
      return String.format(
          Locale.ROOT,
          "%-42s %10.0f/s   median %8.3f ms   p99 %8.3f ms",
          name,
          perSecond,
          medianMicros / 1000,
          p99Micros / 1000);
    }
  }

  /** Runs the benchmark and prints the results. */
  public static void main(String[] arguments) {
    if (arguments.length < 1 || arguments.length > 2) {
      System.err.println("usage: StoreBench NEW_DIRECTORY [SECONDS]");
      System.exit(2);
    }
    int seconds = arguments.length == 2 ? Integer.parseInt(arguments[1]) : 5;
    new StoreBench(Path.of(arguments[0]), Duration.ofSeconds(seconds))
        .run()
        .forEach(System.out::println);
  }

  /** Runs all measurements, starting with the raw disk. */
  public List<Row> run() {
    try {
      Files.createDirectories(directory);
      measureDisk();
    } catch (IOException e) {
      throw StoreException.io("run the benchmark in", directory, e);
    }
    try (NodeStore store =
        NodeStore.open(
            directory.resolve("data"),
            NodeName.of("bench"),
            StoreSettings.defaults(),
            Optional.empty(),
            Instant.EPOCH,
            new Random(1))) {
      measureEvents(store, 100, durationPerRow.dividedBy(2));
      rows.removeLast();
      for (int inFlight : new int[] {1, 16, 100, 1000}) {
        measureEvents(store, inFlight, durationPerRow);
      }
      measureOutput(store, 1);
      measureOutput(store, 100);
    }
    return List.copyOf(rows);
  }

  private void measureDisk() throws IOException {
    Samples samples = new Samples();
    try (Disk.DiskFile file = Disk.real().create(directory.resolve("disk"))) {
      ByteBuffer block = ByteBuffer.allocate(4096);
      for (long position = 0; samples.shouldContinue(); position += block.capacity()) {
        long startNanos = System.nanoTime();
        file.write(block.clear(), position);
        file.sync();
        samples.add(System.nanoTime() - startNanos);
      }
    }
    rows.add(samples.toRow("disk: 4 KiB appended and synced"));
  }

  private void measureEvents(NodeStore store, int inFlight, Duration duration) {
    byte[] prefix = RowKeys.prefix("bench-" + inFlight + "-" + duration.toMillis());
    Semaphore permits = new Semaphore(inFlight);
    Samples samples = new Samples(duration);
    for (long number = 1; samples.shouldContinue(); number++) {
      permits.acquireUninterruptibly();
      long startNanos = System.nanoTime();
      byte[] key = RowKeys.numbered(prefix, number);
      Commit commit = new Commit().put(Family.EVENTS, key, new byte[EVENT_BYTES]);
      CompletableFuture<Void> _ =
          store
              .books()
              .commit(commit)
              .whenComplete((result, failure) -> {
                if (failure == null) {
                  samples.add(System.nanoTime() - startNanos);
                }
                permits.release();
              });
    }
    permits.acquireUninterruptibly(inFlight);
    rows.add(samples.toRow("events of 200 bytes, " + inFlight + " in flight"));
  }

  /** Appends one line each for many tasks, and syncs after every {@code appendsPerSync} appends. */
  private void measureOutput(NodeStore store, int appendsPerSync) {
    Samples samples = new Samples();
    long job = appendsPerSync * 1_000_000_000L;
    byte[] bytes = new byte[OUTPUT_BYTES];
    while (samples.shouldContinue()) {
      long startNanos = System.nanoTime();
      for (int i = 0; i < appendsPerSync; i++) {
        ProcessId processId = new ProcessId(NodeName.of("bench"), ++job, ProcessId.SINGLE);
        store.output().append(processId, 1, OutputStore.STDOUT, 0, bytes);
      }
      store.output().sync();
      for (int i = 0; i < appendsPerSync; i++) {
        samples.add(System.nanoTime() - startNanos);
      }
    }
    rows.add(samples.toRow("output of a new process, " + appendsPerSync + " per sync"));
  }

  /** The latency samples of one measurement. Any thread may add samples. */
  private final class Samples {
    private final long[] nanos = new long[SAMPLES_MAX];
    private final AtomicInteger count = new AtomicInteger();
    private final long startNanos = System.nanoTime();
    private final long deadlineNanos;

    Samples() {
      this(durationPerRow);
    }

    Samples(Duration duration) {
      deadlineNanos = startNanos + duration.toNanos();
    }

    boolean shouldContinue() {
      return (count.get() == 0 || System.nanoTime() < deadlineNanos)
          && count.get() < SAMPLES_MAX - 10_000;
    }

    void add(long sample) {
      int index = count.getAndIncrement();
      if (index < SAMPLES_MAX) {
        nanos[index] = sample;
      }
    }

    Row toRow(String name) {
      double seconds = (System.nanoTime() - startNanos) / 1e9;
      long[] sorted = Arrays.copyOf(nanos, Math.min(count.get(), SAMPLES_MAX));
      Arrays.sort(sorted);
      if (sorted.length == 0) {
        return new Row(name, 0, 0, 0);
      }
      return new Row(
          name,
          sorted.length / seconds,
          sorted[sorted.length / 2] / 1e3,
          sorted[(int) (sorted.length * 0.99)] / 1e3);
    }
  }
}
