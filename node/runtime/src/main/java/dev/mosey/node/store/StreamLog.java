package dev.mosey.node.store;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * The in-memory index of one output stream: the locations of its records and its cuts. Guarded by
 * the store's lock. The representation is compact, because every finished task with output has one.
 */
final class StreamLog {
  /** A record of this stream and its location. */
  record Entry(
      OutputRecord.Kind kind,
      int ordinal,
      int incarnation,
      long offset,
      int length,
      Segment segment,
      long position) {
    long end() {
      return offset + length;
    }
  }

  /** A range of the stream, stored in the first {@code length} bytes of an entry's data. */
  record Piece(long offset, long length, Entry entry) {}

  /** The stream as of a given attempt. */
  record View(List<Piece> pieces, long size, boolean truncated) {}

  private Entry[] entries = new Entry[1];
  private int count;
  private long size;
  private int incarnation;
  private boolean truncated;

  long size() {
    return size;
  }

  int incarnation() {
    return incarnation;
  }

  boolean truncated() {
    return truncated;
  }

  int nextOrdinal() {
    return count == 0 ? 0 : entries[count - 1].ordinal() + 1;
  }

  List<Entry> entries() {
    return Arrays.asList(entries).subList(0, count);
  }

  void add(Entry entry) {
    load(entry);
    apply(entry);
  }

  /**
   * Adds an entry without applying it. Entries may come in any order; call {@link #loaded} after
   * the last one.
   */
  void load(Entry entry) {
    if (count == entries.length) {
      entries = Arrays.copyOf(entries, count + 1 + count / 2);
    }
    entries[count++] = entry;
  }

  /** Sorts and applies the loaded entries. Returns the duplicates that were dropped. */
  List<Entry> loaded() {
    List<Entry> twice = new ArrayList<>();
    if (count > 1) {
      Arrays.sort(entries, 0, count, Comparator.comparingInt(Entry::ordinal));
      int kept = 1;
      for (int i = 1; i < count; i++) {
        if (entries[i].ordinal() == entries[kept - 1].ordinal()) {
          twice.add(entries[i]);
        } else {
          entries[kept++] = entries[i];
        }
      }
      Arrays.fill(entries, kept, count, null);
      count = kept;
    }
    for (Entry entry : entries()) {
      apply(entry);
    }
    return twice;
  }

  private void apply(Entry entry) {
    incarnation = entry.incarnation();
    switch (entry.kind()) {
      case DATA -> size = entry.end();
      case CUT -> {
        size = entry.offset();
        truncated = false;
      }
      case TRUNCATED -> truncated = true;
      case DELETED -> throw new IllegalStateException("unexpected deletion record in a stream log");
    }
  }

  /** Returns the entry with this ordinal, or null. */
  Entry find(int ordinal) {
    int at = indexOf(entries(), ordinal);
    return at < 0 ? null : entries[at];
  }

  /** Updates an entry's location after compaction. */
  void moved(int ordinal, Segment to, long position) {
    int at = indexOf(entries(), ordinal);
    Entry old = entries[at];
    entries[at] =
        new Entry(old.kind(), ordinal, old.incarnation(), old.offset(), old.length(), to, position);
  }

  /** Binary search in a list sorted by ordinal. Returns -1 if there is no match. */
  private static int indexOf(List<Entry> sorted, int ordinal) {
    int low = 0;
    int high = sorted.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int there = sorted.get(middle).ordinal();
      if (there == ordinal) {
        return middle;
      }
      if (there < ordinal) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return -1;
  }

  /**
   * Drops the oldest cut-off data until at most {@code bytesMax} of it remains. Returns the dropped
   * entries.
   */
  List<Entry> forgetCut(long bytesMax) {
    List<Entry> wanted = new ArrayList<>();
    for (Piece piece : view(Integer.MAX_VALUE).pieces()) {
      wanted.add(piece.entry());
    }
    List<Entry> cut = new ArrayList<>();
    long bytes = 0;
    for (Entry entry : entries()) {
      if (entry.kind() != OutputRecord.Kind.DATA || indexOf(wanted, entry.ordinal()) >= 0) {
        continue;
      }
      cut.add(entry);
      bytes += entry.length();
    }
    List<Entry> forgotten = new ArrayList<>();
    for (Entry entry : cut) {
      if (bytes <= bytesMax) {
        break;
      }
      forgotten.add(entry);
      bytes -= entry.length();
    }
    if (!forgotten.isEmpty()) {
      remove(forgotten);
    }
    return forgotten;
  }

  private void remove(List<Entry> forgotten) {
    int kept = 0;
    for (int i = 0; i < count; i++) {
      if (indexOf(forgotten, entries[i].ordinal()) < 0) {
        entries[kept++] = entries[i];
      }
    }
    Arrays.fill(entries, kept, count, null);
    count = kept;
  }

  /** Returns the stream as it was when {@code attempt} ended. */
  View view(int attempt) {
    List<Piece> pieces = new ArrayList<>();
    long end = 0;
    boolean full = false;
    for (Entry entry : entries()) {
      if (entry.incarnation() > attempt) {
        break;
      }
      switch (entry.kind()) {
        case DATA -> {
          pieces.add(new Piece(entry.offset(), entry.length(), entry));
          end = entry.end();
        }
        case CUT -> {
          end = entry.offset();
          full = false;
          cutPieces(pieces, end);
        }
        case TRUNCATED -> full = true;
        case DELETED ->
            throw new IllegalStateException("unexpected deletion record in a stream log");
      }
    }
    return new View(pieces, end, full);
  }

  private static void cutPieces(List<Piece> pieces, long end) {
    while (!pieces.isEmpty() && pieces.getLast().offset() >= end) {
      pieces.removeLast();
    }
    if (pieces.isEmpty()) {
      return;
    }
    Piece last = pieces.getLast();
    if (last.offset() + last.length() > end) {
      pieces.set(pieces.size() - 1, new Piece(last.offset(), end - last.offset(), last.entry()));
    }
  }

  /**
   * Returns the lowest offset to which an attempt after {@code seen} and up to {@code attempt}
   * rewound the stream, or the maximum long if none did. Cut records are kept even after the
   * cut-off data is dropped.
   */
  long cutBack(int seen, int attempt) {
    long least = Long.MAX_VALUE;
    for (Entry entry : entries()) {
      if (entry.kind() == OutputRecord.Kind.CUT
          && entry.incarnation() > seen
          && entry.incarnation() <= attempt) {
        least = Math.min(least, entry.offset());
      }
    }
    return least;
  }

  List<OutputStore.Cut> cuts() {
    List<OutputStore.Cut> cuts = new ArrayList<>();
    long before = 0;
    for (Entry entry : entries()) {
      if (entry.kind() == OutputRecord.Kind.CUT) {
        cuts.add(new OutputStore.Cut(entry.offset(), before, entry.incarnation()));
      }
      if (entry.kind() == OutputRecord.Kind.DATA) {
        before = entry.end();
      } else if (entry.kind() == OutputRecord.Kind.CUT) {
        before = entry.offset();
      }
    }
    return cuts;
  }
}
