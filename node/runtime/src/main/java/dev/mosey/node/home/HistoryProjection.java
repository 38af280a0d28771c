package dev.mosey.node.home;

import dev.mosey.node.store.HistoryStore;
import dev.mosey.node.store.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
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
 * repeat the copy but never skips it. Notifications are sent after the row is written.
 */
final class HistoryProjection implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HistoryProjection.class);
  private static final int GROUP_MAX = 256;
  private static final long RETRY_MILLIS_MIN = 100;
  private static final long RETRY_MILLIS_MAX = 5_000;

  private record Batch(long sequenceNumber, List<HistoryRow> rows) {}

  private static final Batch STOP = new Batch(-1, List.of());

  private final Supplier<HistoryStore> stores;
  private final OutputCopies copies;
  private final LongConsumer reached;
  private final Consumer<String> broken;
  private final BlockingQueue<Batch> queue = new LinkedBlockingQueue<>();
  private final Thread thread;
  private final CompletionNotifier notices;
  private volatile HistoryStore store;
  private volatile boolean closing;

  /**
   * Starts the writer thread.
   *
   * @param parts the dependencies of the home
   * @param reached called on the writer thread after each write, with the last sequence number
   *     covered
   */
  HistoryProjection(HomeDependencies parts, LongConsumer reached) {
    this.stores = parts.history();
    this.copies = new OutputCopies(parts.output(), parts.blobs(), parts.users());
    this.reached = reached;
    this.broken = parts.broken();
    this.store = stores.get();
    this.notices = new CompletionNotifier(() -> store, parts.settings().notices(), parts.users());
    notices.begin();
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
        group.add(queue.take());
        queue.drainTo(group, GROUP_MAX);
        running = !group.remove(STOP);
        if (!group.isEmpty()) {
          write(group);
        }
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    } catch (StoreException failed) {
      LOG.error("event=history-broken why=\"{}\"", failed.getMessage(), failed);
      broken.accept(failed.getMessage());
    }
  }

  private void write(List<Batch> group) throws InterruptedException {
    List<HistoryStore.Entry> entries = new ArrayList<>();
    boolean isAwaited = false;
    for (Batch batch : group) {
      for (HistoryRow row : batch.rows) {
        HistoryStore.Entry entry = copies.copy(row).toEntry();
        entries.add(entry);
        isAwaited |= entry.open() || row.isAwaited();
      }
    }
    long upTo = group.getLast().sequenceNumber;
    long patience = RETRY_MILLIS_MIN;
    while (!put(entries, upTo, isAwaited)) {
      if (closing) {
        return;
      }
      // sleeps because there is no signal that disk space has been freed
      Thread.sleep(patience);
      patience = Math.min(2 * patience, RETRY_MILLIS_MAX);
      store = stores.get();
    }
    reached.accept(upTo);
    entries.stream().filter(HistoryStore.Entry::open).forEach(notices::tell);
  }

  /**
   * Returns true once the entries are durable, or false if the write was rejected because the disk
   * or the write queue is full.
   */
  private boolean put(List<HistoryStore.Entry> entries, long upTo, boolean isAwaited) {
    try {
      store.put(entries, upTo, isAwaited).join();
      return true;
    } catch (CompletionException failed) {
      if (failed.getCause() instanceof StoreException cause) {
        if (cause.isForNow()) {
          LOG.warn("event=history-waits why=\"{}\"", cause.getMessage());
          return false;
        }
        throw cause;
      }
      throw failed;
    }
  }

  /**
   * Writes the queued rows, unless the disk is full, and stops. Unwritten rows are queued again
   * after the next restart.
   */
  @Override
  public void close() {
    closing = true;
    queue.add(STOP);
    try {
      thread.join();
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
    notices.close();
  }
}
