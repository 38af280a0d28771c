package dev.mosey.policy.load;

import dev.mosey.protocol.id.NodeName;

/**
 * Maps node names to row numbers, using linear probing and a load factor of at most 0.5. Hash and
 * row share one long, so a probe takes one memory access and rarely compares the wrong name.
 */
final class NameIndex {
  private static final int INITIAL_SLOTS = 64;
  private static final int HASH_SHIFT = 32;
  private static final long EMPTY = 0;

  private NodeName[] keys = new NodeName[INITIAL_SLOTS];

  /** Each slot holds the hash in the high 32 bits and row + 1 in the low 32 bits. */
  private long[] slots = new long[INITIAL_SLOTS];

  private int size;

  int find(NodeName name) {
    return (int) slots[slotOf(name, hash(name))] - 1;
  }

  void put(NodeName name, int row) {
    int hash = hash(name);
    int slot = slotOf(name, hash);
    if (slots[slot] == EMPTY) {
      if (2 * (size + 1) > keys.length) {
        rehash();
        slot = slotOf(name, hash);
      }
      size++;
      keys[slot] = name;
    }
    slots[slot] = (long) hash << HASH_SHIFT | row + 1;
  }

  void remove(NodeName name) {
    int hole = slotOf(name, hash(name));
    if (slots[hole] == EMPTY) {
      return;
    }
    size--;
    // Shift later entries back into the gap, or probing would no longer find them.
    int mask = keys.length - 1;
    int next = hole;
    while (true) {
      next = next + 1 & mask;
      if (slots[next] == EMPTY) {
        break;
      }
      int idealSlot = (int) (slots[next] >>> HASH_SHIFT) & mask;
      if ((next - idealSlot & mask) >= (next - hole & mask)) {
        keys[hole] = keys[next];
        slots[hole] = slots[next];
        hole = next;
      }
    }
    keys[hole] = null;
    slots[hole] = EMPTY;
  }

  private int slotOf(NodeName name, int hash) {
    int mask = keys.length - 1;
    int slot = hash & mask;
    while (slots[slot] != EMPTY
        && ((int) (slots[slot] >>> HASH_SHIFT) != hash || !isSameName(keys[slot], name))) {
      slot = slot + 1 & mask;
    }
    return slot;
  }

  /**
   * Compares identity first: equal names are usually the same object, which saves a dereference.
   */
  @SuppressWarnings("ReferenceEquality")
  private static boolean isSameName(NodeName first, NodeName second) {
    return first == second || first.equals(second);
  }

  private static int hash(NodeName name) {
    int hash = name.value().hashCode() * 0x9E3779B9;
    return hash ^ hash >>> 16;
  }

  private void rehash() {
    NodeName[] oldKeys = keys;
    long[] oldSlots = slots;
    keys = new NodeName[oldKeys.length * 2];
    slots = new long[keys.length];
    for (int i = 0; i < oldKeys.length; i++) {
      if (oldSlots[i] != EMPTY) {
        int slot = slotOf(oldKeys[i], (int) (oldSlots[i] >>> HASH_SHIFT));
        keys[slot] = oldKeys[i];
        slots[slot] = oldSlots[i];
      }
    }
  }
}
