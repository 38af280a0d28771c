package dev.mosey.node.home;

import dev.mosey.node.home.events.CompletionNotifier;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.output.OutputCopies;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.HistoryStore;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes finished tasks from the journal to the history, on a dedicated thread. Each write carries
 * the sequence number of the last record that it covers, so replays are idempotent. Unwritten rows
 * stay in the home's state and snapshots, and are queued again after a restart.
 *
 * <p>A task's output is copied to the requested files before its row is written, so a crash may
 * repeat the copy but never skips it. Notifications are sent after the row is written. Between
 * writes, the thread indexes the rows of older releases.
 */
final class HistoryProjection implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HistoryProjection.class);
  private static final int GROUP_MAX = 256;
  private static final long RETRY_MILLIS_MIN = 100;
  private static final long RETRY_MILLIS_MAX = 5_000;

  private record Batch(long sequenceNumber, List<HistoryRow> rows) {}

  private static final Batch STOP = new Batch(-1, List.of());

  private final Supplier<HistoryStore> storeSupplier;
  private final OutputCopies copies;
  private final TaskInputs inputs;
  private final LongConsumer onProjected;
  private final Consumer<String> onFatalError;
  private final BlockingQueue<Batch> queue = new LinkedBlockingQueue<>();
  private final Thread thread;
  private final CompletionNotifier notifier;
  private volatile HistoryStore store;
  private volatile boolean isClosing;

  /**
   * Starts the writer thread.
   *
   * @param dependencies the dependencies of the home
   * @param onProjected called on the writer thread after each write, with the last sequence number
   *     covered
   */
  HistoryProjection(HomeDependencies dependencies, LongConsumer onProjected) {
    this.storeSupplier = dependencies.storage().history();
    this.copies =
        new OutputCopies(
            dependencies.storage().output(), dependencies.blobs(), dependencies.users());
    this.inputs = new TaskInputs(dependencies.blobs());
    this.onProjected = onProjected;
    this.onFatalError = dependencies.onFatalError();
    this.store = storeSupplier.get();
    this.notifier =
        new CompletionNotifier(
            () -> store, dependencies.settings().notifications(), dependencies.users());
    notifier.sendPending();
    this.thread = Thread.ofPlatform().name("mosey-history").daemon().unstarted(this::run);
    thread.start();
  }

  /** Queues the rows of a journal record. Must be called in journal order. */
  void add(long sequenceNumber, List<HistoryRow> rows) {
    queue.add(new Batch(sequenceNumber, rows));
  }

  private void run() {
    List<Batch> group = new ArrayList<>();
    boolean running = true;
    try {
      while (running) {
        group.clear();
        if (store.isIndexed() || isClosing) {
          group.add(queue.take());
        } else {
          writeWithRetries(HistoryStore::extendIndex);
        }
        queue.drainTo(group, GROUP_MAX);
        running = !group.remove(STOP);
        if (!group.isEmpty()) {
          write(group);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RuntimeException | Error e) {
      // Without this thread, finished jobs would pile up until the home stops accepting work.
      String message =
          e instanceof StoreException ? e.getMessage() : "cannot write the job history: " + e;
      LOG.error("event=history-broken why=\"{}\"", message, e);
      onFatalError.accept(message);
    }
  }

  private void write(List<Batch> group) throws InterruptedException {
    List<HistoryStore.Entry> entries = new ArrayList<>();
    boolean hasWaiters = false;
    for (Batch batch : group) {
      for (HistoryRow row : batch.rows) {
        HistoryStore.Entry entry =
            copies.copy(row.withView(inputs.addTo(row.view(), row.spec()))).toEntry();
        entries.add(entry);
        hasWaiters |= entry.open() || row.hasWaiters();
      }
    }
    long sequenceNumber = group.getLast().sequenceNumber;
    boolean isUrgent = hasWaiters;
    if (writeWithRetries(history -> history.put(entries, sequenceNumber, isUrgent))) {
      onProjected.accept(sequenceNumber);
      entries.stream().filter(HistoryStore.Entry::open).forEach(notifier::sendIfRequested);
    }
  }

  /** Returns false if the projection was closed before the write succeeded. */
  private boolean writeWithRetries(Function<HistoryStore, CompletableFuture<Void>> write)
      throws InterruptedException {
    long backoffMillis = RETRY_MILLIS_MIN;
    while (!awaitWrite(write.apply(store))) {
      if (isClosing) {
        return false;
      }
      // sleeps because there is no signal that disk space has been freed
      Thread.sleep(backoffMillis);
      backoffMillis = Math.min(2 * backoffMillis, RETRY_MILLIS_MAX);
      store = storeSupplier.get();
    }
    return true;
  }

  /**
   * Returns true once the entries are durable, or false if the write was rejected because the disk
   * or the write queue is full.
   */
  private static boolean awaitWrite(CompletableFuture<Void> write) {
    try {
      write.join();
      return true;
    } catch (CompletionException e) {
      if (e.getCause() instanceof StoreException cause) {
        if (cause.isRetriable()) {
          LOG.warn("event=history-waits why=\"{}\"", cause.getMessage());
          return false;
        }
        throw cause;
      }
      throw e;
    }
  }

  /**
   * Writes the queued rows, unless the disk is full, and stops. Unwritten rows are queued again
   * after the next restart.
   */
  @Override
  public void close() {
    isClosing = true;
    queue.add(STOP);
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    notifier.close();
  }
}
