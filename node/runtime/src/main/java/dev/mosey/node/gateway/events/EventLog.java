package dev.mosey.node.gateway.events;

import dev.mosey.protocol.api.EventView;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A bounded log of recent events for event stream clients. A cursor consists of the node name, its
 * session and a sequence number, so cursors from another node or from before a restart are
 * recognized. A client whose cursor is no longer in the log is told to reload its state.
 * Thread-safe.
 */
final class EventLog {
  /**
   * A logged event.
   *
   * @param sequence the sequence number, without gaps
   * @param view the event
   */
  record Entry(long sequence, EventView view) {}

  /**
   * The result of a read.
   *
   * @param items the events, in order
   * @param cursor the cursor for the next read
   * @param gapReason the reason why earlier events were lost and the client must reload, or null
   */
  record Batch(List<Entry> items, String cursor, String gapReason) {}

  private final String cursorPrefix;
  private final int capacity;
  private final ArrayDeque<Entry> entries = new ArrayDeque<>();
  private final List<CompletableFuture<Void>> waiters = new ArrayList<>();
  private long lastSequence;

  /**
   * Creates an empty log.
   *
   * @param node the name of this node
   * @param session the node's current session
   * @param capacity the maximum number of retained events
   */
  EventLog(String node, long session, int capacity) {
    this.cursorPrefix = node + "-" + session + "-";
    this.capacity = capacity;
  }

  /** Adds an event and wakes waiting readers. */
  void add(EventView event) {
    List<CompletableFuture<Void>> waitersToWake;
    synchronized (this) {
      entries.addLast(new Entry(++lastSequence, event));
      if (entries.size() > capacity) {
        entries.removeFirst();
      }
      waitersToWake = List.copyOf(waiters);
      waiters.clear();
    }
    waitersToWake.forEach(waiter -> waiter.complete(null));
  }

  /** Returns the cursor of the event with this sequence number. */
  String cursorOf(long sequence) {
    return cursorPrefix + sequence;
  }

  /** Returns the cursor of the newest event. Reading after it yields only future events. */
  synchronized String latestCursor() {
    return cursorOf(lastSequence);
  }

  /** Returns the total number of events added, including evicted ones. */
  synchronized long count() {
    return lastSequence;
  }

  /**
   * Returns up to {@code max} events after the cursor. If there are none, waits up to {@code
   * timeout}.
   */
  CompletableFuture<Batch> readAfter(String cursor, int max, Duration timeout) {
    CompletableFuture<Void> waiter;
    synchronized (this) {
      Batch batch = readBatch(cursor, max);
      if (!batch.items().isEmpty() || batch.gapReason() != null || timeout.isZero()) {
        return CompletableFuture.completedFuture(batch);
      }
      waiter = new CompletableFuture<>();
      waiters.add(waiter);
    }
    return waiter
        .completeOnTimeout(null, timeout.toMillis(), TimeUnit.MILLISECONDS)
        .thenApplyAsync(ignored -> {
          synchronized (this) {
            waiters.removeIf(other -> other == waiter);
            return readBatch(cursor, max);
          }
        });
  }

  private Batch readBatch(String cursor, int max) {
    if (!cursor.startsWith(cursorPrefix)) {
      return gap("the event ID is from another node, or from before this node restarted");
    }
    long sequence;
    try {
      sequence = Long.parseLong(cursor.substring(cursorPrefix.length()));
    } catch (NumberFormatException e) {
      return gap("invalid event ID '" + cursor + "'");
    }
    if (sequence < 0 || sequence > lastSequence) {
      return gap("invalid event ID '" + cursor + "'");
    }
    if (sequence < lastSequence - entries.size()) {
      return gap("the event buffer overflowed and older events were dropped");
    }
    List<Entry> items =
        entries.stream().filter(entry -> entry.sequence() > sequence).limit(max).toList();
    return new Batch(items, items.isEmpty() ? cursor : cursorOf(items.getLast().sequence()), null);
  }

  private Batch gap(String reason) {
    return new Batch(List.of(), cursorOf(lastSequence), reason);
  }
}
