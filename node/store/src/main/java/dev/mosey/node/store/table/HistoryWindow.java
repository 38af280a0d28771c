package dev.mosey.node.store.table;

import dev.mosey.node.store.table.Commit.Family;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/** Collects the newest keys within a range from any number of indexes. */
public final class HistoryWindow {
  private final HistoryKey from;
  private final HistoryKey to;
  private final int size;
  private final NavigableSet<HistoryKey> keys = new TreeSet<>();

  /** Creates a window for up to {@code size} keys in [{@code from}, {@code to}). */
  public HistoryWindow(HistoryKey from, HistoryKey to, int size) {
    this.from = from;
    this.to = to;
    this.size = size;
  }

  /** Adds the key if it is in range and among the newest so far. */
  public void offer(HistoryKey key) {
    if (key.compareTo(floor()) >= 0
        && key.compareTo(to) < 0
        && keys.add(key)
        && keys.size() > size) {
      keys.pollFirst();
    }
  }

  /** Offers the keys of one index, reading no further than necessary. */
  void collect(BooksStore store, byte[] indexPrefix) {
    if (floor().compareTo(to) < 0) {
      store.scanReverse(
          Family.HISTORY,
          floor().appendTo(indexPrefix),
          to.appendTo(indexPrefix),
          (storeKey, value) -> {
            HistoryKey key = HistoryKey.suffixOf(storeKey);
            offer(key);
            return key.compareTo(floor()) > 0;
          });
    }
  }

  /** Returns the bound below which keys can no longer enter the window. */
  HistoryKey floor() {
    return isFull() ? keys.first() : from;
  }

  /** True if the range may hold older keys than those collected. */
  public boolean isFull() {
    return keys.size() == size;
  }

  public List<HistoryKey> newestFirst() {
    return List.copyOf(keys.descendingSet());
  }
}
