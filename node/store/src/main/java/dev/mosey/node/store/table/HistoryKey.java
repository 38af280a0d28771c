package dev.mosey.node.store.table;

import dev.mosey.protocol.id.ProcessId;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HexFormat;

/**
 * The position of an entry in the history's order, which is by finish time and then by ID. Its
 * string form is the pagination cursor, which all releases understand.
 */
public record HistoryKey(long endedAtMillis, long job, int task) implements Comparable<HistoryKey> {
  static final int BYTES = 2 * Long.BYTES + Integer.BYTES;

  /** Matches the order of the stored bytes, in which an array follows its tasks. */
  private static final Comparator<HistoryKey> ORDER =
      Comparator.comparingLong(HistoryKey::endedAtMillis)
          .thenComparingLong(HistoryKey::job)
          .thenComparingLong(key -> Integer.toUnsignedLong(key.task));

  public static HistoryKey of(long endedAtMillis, ProcessId id) {
    return new HistoryKey(endedAtMillis, id.job(), id.task());
  }

  /** Returns a key that precedes all entries that finished at or after the given time. */
  public static HistoryKey at(long epochMillis) {
    return new HistoryKey(Math.max(0, epochMillis), 0, 0);
  }

  /**
   * Parses a cursor.
   *
   * @throws IllegalArgumentException if it is invalid
   */
  public static HistoryKey parse(String cursor) {
    if (!cursor.matches("[0-9a-f]{40}")) {
      throw new IllegalArgumentException("invalid history cursor '" + cursor + "'");
    }
    return suffixOf(HexFormat.of().parseHex(cursor));
  }

  static HistoryKey suffixOf(byte[] storeKey) {
    ByteBuffer buffer = ByteBuffer.wrap(storeKey, storeKey.length - BYTES, BYTES);
    return new HistoryKey(buffer.getLong(), buffer.getLong(), buffer.getInt());
  }

  byte[] appendTo(byte[] prefix) {
    return ByteBuffer.allocate(prefix.length + BYTES)
        .put(prefix)
        .putLong(endedAtMillis)
        .putLong(job)
        .putInt(task)
        .array();
  }

  @Override
  public int compareTo(HistoryKey other) {
    return ORDER.compare(this, other);
  }

  @Override
  public String toString() {
    return HexFormat.of().formatHex(appendTo(new byte[0]));
  }
}
