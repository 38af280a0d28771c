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
    long[] larger = new long[slots.length * 2];
    for (long value : slots) {
      if (value != 0) {
        insert(larger, value);
      }
    }
    slots = larger;
  }

  private static boolean insert(long[] into, long value) {
    int mask = into.length - 1;
    int at = (int) (value ^ (value >>> 32)) & mask;
    while (into[at] != 0) {
      if (into[at] == value) {
        return false;
      }
      at = (at + 1) & mask;
    }
    into[at] = value;
    return true;
  }
}
