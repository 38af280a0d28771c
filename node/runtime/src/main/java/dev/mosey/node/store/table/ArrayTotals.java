package dev.mosey.node.store.table;

import java.nio.ByteBuffer;

/**
 * The running totals over the finished tasks of an array. They outlive pruned tasks.
 *
 * @param firstStartMillis the earliest start in epoch milliseconds, or 0 if no task has started
 * @param lastEndMillis the latest finish time of a task
 * @param indexedAtMillis the time under which the array is indexed for task listings. It is not
 *     before the finish time of any task, even if the clock was set back
 */
public record ArrayTotals(
    long firstStartMillis,
    long cpuMillis,
    long peakRssBytes,
    long lastEndMillis,
    long indexedAtMillis) {
  static final ArrayTotals NONE = new ArrayTotals(0, 0, 0, 0, 0);

  ArrayTotals plus(IndexedFields task, long endedAtMillis) {
    long startMillis = task.started() == null ? firstStartMillis : task.started().toEpochMilli();
    return new ArrayTotals(
        firstStartMillis == 0 ? startMillis : Math.min(firstStartMillis, startMillis),
        cpuMillis + task.cpuMillis(),
        Math.max(peakRssBytes, task.rssBytes() == null ? 0 : task.rssBytes()),
        Math.max(lastEndMillis, endedAtMillis),
        indexedAtMillis);
  }

  ArrayTotals minus(IndexedFields task) {
    return new ArrayTotals(
        firstStartMillis,
        Math.max(0, cpuMillis - task.cpuMillis()),
        peakRssBytes,
        lastEndMillis,
        indexedAtMillis);
  }

  ArrayTotals finishedAt(long endedAtMillis) {
    return new ArrayTotals(
        firstStartMillis,
        cpuMillis,
        peakRssBytes,
        lastEndMillis,
        Math.max(lastEndMillis, endedAtMillis));
  }

  byte[] encode() {
    return ByteBuffer.allocate(5 * Long.BYTES)
        .putLong(firstStartMillis)
        .putLong(cpuMillis)
        .putLong(peakRssBytes)
        .putLong(lastEndMillis)
        .putLong(indexedAtMillis)
        .array();
  }

  static ArrayTotals decode(byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value);
    return new ArrayTotals(
        buffer.getLong(), buffer.getLong(), buffer.getLong(), buffer.getLong(), buffer.getLong());
  }
}
