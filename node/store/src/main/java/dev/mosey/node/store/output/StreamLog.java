package dev.mosey.node.store.output;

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
  record Extent(long offset, long length, Entry entry) {}

  /** The stream as of a given attempt. */
  record View(List<Extent> extents, long size, boolean truncated) {}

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
   * Adds an entry without applying it. Entries may come in any order; call {@link #finishLoading}
   * after the last one.
   */
  void load(Entry entry) {
    if (count == entries.length) {
      entries = Arrays.copyOf(entries, count + 1 + count / 2);
    }
    entries[count++] = entry;
  }

  /** Sorts and applies the loaded entries. Returns the duplicates that were dropped. */
  List<Entry> finishLoading() {
    List<Entry> duplicates = new ArrayList<>();
    if (count > 1) {
      Arrays.sort(entries, 0, count, Comparator.comparingInt(Entry::ordinal));
      int retainedCount = 1;
      for (int i = 1; i < count; i++) {
        if (entries[i].ordinal() == entries[retainedCount - 1].ordinal()) {
          duplicates.add(entries[i]);
        } else {
          entries[retainedCount++] = entries[i];
        }
      }
      Arrays.fill(entries, retainedCount, count, null);
      count = retainedCount;
    }
    for (Entry entry : entries()) {
      apply(entry);
    }
    return duplicates;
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
    int index = indexOf(entries(), ordinal);
    return index < 0 ? null : entries[index];
  }

  /** Updates an entry's location after compaction. */
  void relocate(int ordinal, Segment segment, long position) {
    int index = indexOf(entries(), ordinal);
    Entry entry = entries[index];
    entries[index] =
        new Entry(
            entry.kind(),
            ordinal,
            entry.incarnation(),
            entry.offset(),
            entry.length(),
            segment,
            position);
  }

  /** Binary search in a list sorted by ordinal. Returns -1 if there is no match. */
  private static int indexOf(List<Entry> sorted, int ordinal) {
    int low = 0;
    int high = sorted.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int middleOrdinal = sorted.get(middle).ordinal();
      if (middleOrdinal == ordinal) {
        return middle;
      }
      if (middleOrdinal < ordinal) {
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
  List<Entry> trimCutData(long bytesMax) {
    List<Entry> liveEntries = new ArrayList<>();
    for (Extent extent : view(Integer.MAX_VALUE).extents()) {
      liveEntries.add(extent.entry());
    }
    List<Entry> cutEntries = new ArrayList<>();
    long bytes = 0;
    for (Entry entry : entries()) {
      if (entry.kind() != OutputRecord.Kind.DATA || indexOf(liveEntries, entry.ordinal()) >= 0) {
        continue;
      }
      cutEntries.add(entry);
      bytes += entry.length();
    }
    List<Entry> droppedEntries = new ArrayList<>();
    for (Entry entry : cutEntries) {
      if (bytes <= bytesMax) {
        break;
      }
      droppedEntries.add(entry);
      bytes -= entry.length();
    }
    if (!droppedEntries.isEmpty()) {
      remove(droppedEntries);
    }
    return droppedEntries;
  }

  private void remove(List<Entry> droppedEntries) {
    int retainedCount = 0;
    for (int i = 0; i < count; i++) {
      if (indexOf(droppedEntries, entries[i].ordinal()) < 0) {
        entries[retainedCount++] = entries[i];
      }
    }
    Arrays.fill(entries, retainedCount, count, null);
    count = retainedCount;
  }

  /** Returns the stream as it was when {@code attempt} ended. */
  View view(int attempt) {
    List<Extent> extents = new ArrayList<>();
    long end = 0;
    boolean isTruncated = false;
    for (Entry entry : entries()) {
      if (entry.incarnation() > attempt) {
        break;
      }
      switch (entry.kind()) {
        case DATA -> {
          extents.add(new Extent(entry.offset(), entry.length(), entry));
          end = entry.end();
        }
        case CUT -> {
          end = entry.offset();
          isTruncated = false;
          truncateExtents(extents, end);
        }
        case TRUNCATED -> isTruncated = true;
        case DELETED ->
            throw new IllegalStateException("unexpected deletion record in a stream log");
      }
    }
    return new View(extents, end, isTruncated);
  }

  private static void truncateExtents(List<Extent> extents, long end) {
    while (!extents.isEmpty() && extents.getLast().offset() >= end) {
      extents.removeLast();
    }
    if (extents.isEmpty()) {
      return;
    }
    Extent last = extents.getLast();
    if (last.offset() + last.length() > end) {
      extents.set(extents.size() - 1, new Extent(last.offset(), end - last.offset(), last.entry()));
    }
  }

  /**
   * Returns the lowest offset to which an attempt after {@code lastSeenIncarnation} and up to
   * {@code attempt} rewound the stream, or the maximum long if none did. Cut records are kept even
   * after the cut-off data is dropped.
   */
  long lowestCutOffset(int lastSeenIncarnation, int attempt) {
    long minOffset = Long.MAX_VALUE;
    for (Entry entry : entries()) {
      if (entry.kind() == OutputRecord.Kind.CUT
          && entry.incarnation() > lastSeenIncarnation
          && entry.incarnation() <= attempt) {
        minOffset = Math.min(minOffset, entry.offset());
      }
    }
    return minOffset;
  }

  List<OutputStore.Cut> cuts() {
    List<OutputStore.Cut> cuts = new ArrayList<>();
    long sizeBefore = 0;
    for (Entry entry : entries()) {
      if (entry.kind() == OutputRecord.Kind.CUT) {
        cuts.add(new OutputStore.Cut(entry.offset(), sizeBefore, entry.incarnation()));
      }
      if (entry.kind() == OutputRecord.Kind.DATA) {
        sizeBefore = entry.end();
      } else if (entry.kind() == OutputRecord.Kind.CUT) {
        sizeBefore = entry.offset();
      }
    }
    return cuts;
  }
}
