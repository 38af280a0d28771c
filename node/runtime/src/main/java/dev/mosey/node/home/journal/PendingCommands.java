package dev.mosey.node.home.journal;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The commands that wait for the next batch. Of periodic commands (reports and ticks), only the
 * newest is kept. User requests are limited by count and by size.
 */
public final class PendingCommands {
  /** The key of a periodic command, which replaces its predecessor. */
  public sealed interface Slot {
    /** The report of a host. */
    record HostReport(NodeName node) implements Slot {}

    /** The timer tick. */
    record Tick() implements Slot {}
  }

  static final long BYTES_MAX = 64L << 20;

  /** The size limit for the queued commands of one batch. The last command may exceed it. */
  static final long BATCH_BYTES_MAX = 4L << 20;

  private final int capacity;
  private long queuedBytes;
  private final Map<Slot, BatchItem> latestBySlot = new LinkedHashMap<>();
  private final Deque<BatchItem> queue = new ArrayDeque<>();

  public PendingCommands(int capacity) {
    this.capacity = capacity;
  }

  /** Replaces any earlier command in this slot. */
  public void put(Slot slot, BatchItem item) {
    latestBySlot.put(slot, item);
  }

  /** Appends a command, or returns false if the queue is full. */
  public boolean offer(BatchItem item) {
    if (queue.size() >= capacity || queuedBytes >= BYTES_MAX) {
      return false;
    }
    add(item);
    return true;
  }

  /** Appends a command regardless of the limits. Internal commands are bounded by their senders. */
  public void add(BatchItem item) {
    queuedBytes += item.estimatedBytes();
    queue.add(item);
  }

  /** Returns commands to the front of the queue, preserving their order. */
  public void putBack(List<BatchItem> items) {
    for (BatchItem item : items.reversed()) {
      queuedBytes += item.estimatedBytes();
      queue.addFirst(item);
    }
  }

  /** Returns the queued commands, excluding periodic ones. */
  public Stream<BatchItem> queued() {
    return queue.stream();
  }

  public boolean isEmpty() {
    return latestBySlot.isEmpty() && queue.isEmpty();
  }

  /** Returns the number of queued commands, excluding periodic ones. */
  public int size() {
    return queue.size();
  }

  /**
   * Removes the next batch: first periodic commands, which free capacity, then queued commands.
   * Takes at most {@code count} of each kind.
   */
  public List<BatchItem> takeBatch(int count) {
    List<BatchItem> batch = new ArrayList<>();
    Iterator<BatchItem> iterator = latestBySlot.values().iterator();
    while (iterator.hasNext() && batch.size() < count) {
      batch.add(iterator.next());
      iterator.remove();
    }
    long remainingBytesMin = queuedBytes - BATCH_BYTES_MAX;
    for (int i = 0; i < count && !queue.isEmpty() && queuedBytes > remainingBytesMin; i++) {
      batch.add(poll());
    }
    return batch;
  }

  /** Removes a single command, or returns an empty list if none is pending. */
  public List<BatchItem> takeOne() {
    return queue.isEmpty() ? takeBatch(1) : List.of(poll());
  }

  private BatchItem poll() {
    BatchItem item = queue.poll();
    queuedBytes -= item.estimatedBytes();
    return item;
  }
}
