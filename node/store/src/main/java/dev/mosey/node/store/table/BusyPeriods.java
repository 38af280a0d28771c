package dev.mosey.node.store.table;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The periods in which at least one task of an array ran. To bound the size, only the longest gaps
 * are kept, and the others count as busy.
 *
 * @param periods disjoint and ordered by time
 */
public record BusyPeriods(List<Period> periods) {
  static final BusyPeriods NONE = new BusyPeriods(List.of());

  private static final int PERIODS_MAX = 16;

  /** A period in epoch milliseconds. */
  public record Period(long startMillis, long endMillis) {}

  /** Returns the union with another period. */
  public BusyPeriods plus(long startMillis, long endMillis) {
    if (endMillis < startMillis) {
      return this;
    }
    List<Period> union = new ArrayList<>();
    Period added = new Period(startMillis, endMillis);
    int position = 0;
    for (Period period : periods) {
      if (period.endMillis < startMillis) {
        union.add(position++, period);
      } else if (period.startMillis > endMillis) {
        union.add(period);
      } else {
        added = span(added, period);
      }
    }
    union.add(position, added);
    if (union.size() > PERIODS_MAX) {
      int shortest = 0;
      for (int i = 1; i < PERIODS_MAX; i++) {
        shortest = gapAfter(union, i) < gapAfter(union, shortest) ? i : shortest;
      }
      union.set(shortest, span(union.get(shortest), union.remove(shortest + 1)));
    }
    return new BusyPeriods(union);
  }

  private static Period span(Period first, Period second) {
    return new Period(
        Math.min(first.startMillis, second.startMillis),
        Math.max(first.endMillis, second.endMillis));
  }

  private static long gapAfter(List<Period> periods, int index) {
    return periods.get(index + 1).startMillis - periods.get(index).endMillis;
  }

  /** Returns the busy time from a moment on. */
  public long millisSince(long startMillis) {
    return periods.stream()
        .mapToLong(
            period -> Math.max(0, period.endMillis - Math.max(startMillis, period.startMillis)))
        .sum();
  }

  byte[] encode() {
    ByteBuffer buffer = ByteBuffer.allocate(periods.size() * 2 * Long.BYTES);
    periods.forEach(period -> buffer.putLong(period.startMillis).putLong(period.endMillis));
    return buffer.array();
  }

  static BusyPeriods decode(ByteBuffer buffer) {
    List<Period> periods = new ArrayList<>();
    while (buffer.hasRemaining()) {
      periods.add(new Period(buffer.getLong(), buffer.getLong()));
    }
    return new BusyPeriods(periods);
  }
}
