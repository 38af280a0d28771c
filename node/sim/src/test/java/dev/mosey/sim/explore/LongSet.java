package dev.mosey.sim.explore;

/** An open-addressing hash set of longs. Zero marks an empty slot and cannot be stored. */
final class LongSet {
  private long[] slots = new long[1 << 16];
  private int size;

  /** Adds a value and returns true if it was absent. */
  boolean add(long value) {
    if (2 * (size + 1) > slots.length) {
      grow();
    }
    if (!insert(slots, value)) {
      return false;
    }
    size++;
    return true;
  }

  private void grow() {
    long[] newSlots = new long[slots.length * 2];
    for (long value : slots) {
      if (value != 0) {
        insert(newSlots, value);
      }
    }
    slots = newSlots;
  }

  private static boolean insert(long[] table, long value) {
    int mask = table.length - 1;
    int index = (int) (value ^ (value >>> 32)) & mask;
    while (table[index] != 0) {
      if (table[index] == value) {
        return false;
      }
      index = (index + 1) & mask;
    }
    table[index] = value;
    return true;
  }
}
