package dev.mosey.node.store.table;

import dev.mosey.protocol.api.JobView;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;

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
    long indexedAtMillis,
    BusyPeriods busy) {
  static final ArrayTotals NONE = new ArrayTotals(0, 0, 0, 0, 0, BusyPeriods.NONE);

  ArrayTotals plus(IndexedFields task, long endedAtMillis) {
    long startMillis = task.started() == null ? firstStartMillis : task.started().toEpochMilli();
    return new ArrayTotals(
        firstStartMillis == 0 ? startMillis : Math.min(firstStartMillis, startMillis),
        cpuMillis + task.cpuMillis(),
        Math.max(peakRssBytes, task.rssBytes() == null ? 0 : task.rssBytes()),
        Math.max(lastEndMillis, endedAtMillis),
        indexedAtMillis,
        busyWith(task, endedAtMillis));
  }

  private BusyPeriods busyWith(IndexedFields task, long endedAtMillis) {
    BusyPeriods union =
        task.started() == null ? busy : busy.plus(task.started().toEpochMilli(), endedAtMillis);
    for (JobView.Attempt attempt :
        Objects.requireNonNullElse(task.attempts(), List.<JobView.Attempt>of())) {
      if (attempt.started() != null && attempt.ended() != null) {
        union = union.plus(attempt.started().toEpochMilli(), attempt.ended().toEpochMilli());
      }
    }
    return union;
  }

  ArrayTotals minus(IndexedFields task) {
    return new ArrayTotals(
        firstStartMillis,
        Math.max(0, cpuMillis - task.cpuMillis()),
        peakRssBytes,
        lastEndMillis,
        indexedAtMillis,
        busy);
  }

  ArrayTotals finishedAt(long endedAtMillis) {
    return new ArrayTotals(
        firstStartMillis,
        cpuMillis,
        peakRssBytes,
        lastEndMillis,
        Math.max(lastEndMillis, endedAtMillis),
        busy);
  }

  byte[] encode() {
    byte[] periods = busy.encode();
    return ByteBuffer.allocate(5 * Long.BYTES + periods.length)
        .putLong(firstStartMillis)
        .putLong(cpuMillis)
        .putLong(peakRssBytes)
        .putLong(lastEndMillis)
        .putLong(indexedAtMillis)
        .put(periods)
        .array();
  }

  static ArrayTotals decode(byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value);
    long firstStartMillis = buffer.getLong();
    long cpuMillis = buffer.getLong();
    long peakRssBytes = buffer.getLong();
    long lastEndMillis = buffer.getLong();
    long indexedAtMillis = buffer.getLong();
    // Older versions stored no periods.
    BusyPeriods busy =
        buffer.hasRemaining() || firstStartMillis == 0
            ? BusyPeriods.decode(buffer)
            : BusyPeriods.NONE.plus(firstStartMillis, lastEndMillis);
    return new ArrayTotals(
        firstStartMillis, cpuMillis, peakRssBytes, lastEndMillis, indexedAtMillis, busy);
  }
}
