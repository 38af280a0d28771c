package dev.mosey.node.gateway;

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
   * @param number the sequence number, without gaps
   * @param view the event
   */
  record Entry(long number, EventView view) {}

  /**
   * The result of a read.
   *
   * @param items the events, in order
   * @param place the cursor for the next read
   * @param missed the reason why earlier events were lost and the client must reload, or null
   */
  record Part(List<Entry> items, String place, String missed) {}

  private final String prefix;
  private final int capacity;
  private final ArrayDeque<Entry> entries = new ArrayDeque<>();
  private final List<CompletableFuture<Void>> waiting = new ArrayList<>();
  private long last;

  /**
   * Creates an empty log.
   *
   * @param node the name of this node
   * @param session the node's current session
   * @param capacity the maximum number of retained events
   */
  EventLog(String node, long session, int capacity) {
    this.prefix = node + "-" + session + "-";
    this.capacity = capacity;
  }

  /** Adds an event and wakes waiting readers. */
  void add(EventView event) {
    List<CompletableFuture<Void>> wake;
    synchronized (this) {
      entries.addLast(new Entry(++last, event));
      if (entries.size() > capacity) {
        entries.removeFirst();
      }
      wake = List.copyOf(waiting);
      waiting.clear();
    }
    wake.forEach(waiter -> waiter.complete(null));
  }

  /** Returns the cursor of the event with this sequence number. */
  String place(long number) {
    return prefix + number;
  }

  /** Returns the cursor of the newest event. Reading after it yields only future events. */
  synchronized String now() {
    return place(last);
  }

  /** Returns the total number of events added, including evicted ones. */
  synchronized long count() {
    return last;
  }

  /**
   * Returns up to {@code max} events after the cursor. If there are none, waits up to {@code
   * patience}.
   */
  CompletableFuture<Part> after(String place, int max, Duration patience) {
    CompletableFuture<Void> waiter;
    synchronized (this) {
      Part part = part(place, max);
      if (!part.items().isEmpty() || part.missed() != null || patience.isZero()) {
        return CompletableFuture.completedFuture(part);
      }
      waiter = new CompletableFuture<>();
      waiting.add(waiter);
    }
    return waiter
        .completeOnTimeout(null, patience.toMillis(), TimeUnit.MILLISECONDS)
        .thenApplyAsync(
            ignored -> {
              synchronized (this) {
                waiting.removeIf(other -> other == waiter);
                return part(place, max);
              }
            });
  }

  private Part part(String place, int max) {
    if (!place.startsWith(prefix)) {
      return lost("the event ID is from another node, or from before this node restarted");
    }
    long number;
    try {
      number = Long.parseLong(place.substring(prefix.length()));
    } catch (NumberFormatException malformed) {
      return lost("invalid event ID '" + place + "'");
    }
    if (number < 0 || number > last) {
      return lost("invalid event ID '" + place + "'");
    }
    if (number < last - entries.size()) {
      return lost("the event buffer overflowed and older events were dropped");
    }
    List<Entry> items =
        entries.stream().filter(entry -> entry.number() > number).limit(max).toList();
    return new Part(items, items.isEmpty() ? place : place(items.getLast().number()), null);
  }

  private Part lost(String why) {
    return new Part(List.of(), place(last), why);
  }
}
