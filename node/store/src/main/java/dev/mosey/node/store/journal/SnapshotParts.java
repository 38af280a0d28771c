package dev.mosey.node.store.journal;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.util.Arrays;
import java.util.Enumeration;
import java.util.List;

/**
 * Writes a large snapshot as fixed-size parts, in commits of bounded size. Nothing is written if
 * the snapshot fits in one commit. The parts become valid only when the snapshot's main record is
 * written after them.
 */
final class SnapshotParts extends OutputStream {
  private static final int COMMIT_BYTES = 4 << 20;

  /**
   * Larger parts survive a garbage collection while being read, and then accumulate in the old
   * generation.
   */
  private static final int PART_BYTES = 128 << 10;

  private final BooksStore store;
  private final byte[] prefix;
  private final byte[] buffer = new byte[COMMIT_BYTES];
  private int bufferedBytes;
  private int partCount;

  SnapshotParts(BooksStore store, String persistenceId, long sequenceNumber) {
    this.store = store;
    this.prefix = RowKeys.numbered(partsPrefix(persistenceId), sequenceNumber);
  }

  /**
   * Returns the key prefix of all parts. It cannot collide, because persistence IDs contain no
   * slash.
   */
  private static byte[] partsPrefix(String persistenceId) {
    return RowKeys.prefix(persistenceId + "/part");
  }

  @Override
  public void write(int value) {
    write(new byte[] {(byte) value}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int from, int length) {
    for (int copiedBytes = 0; copiedBytes < length; ) {
      if (bufferedBytes == COMMIT_BYTES) {
        commit();
      }
      int copyLength = Math.min(length - copiedBytes, COMMIT_BYTES - bufferedBytes);
      System.arraycopy(bytes, from + copiedBytes, buffer, bufferedBytes, copyLength);
      bufferedBytes += copyLength;
      copiedBytes += copyLength;
    }
  }

  private void commit() {
    Commit commit = new Commit();
    for (int from = 0; from < bufferedBytes; from += PART_BYTES) {
      byte[] part = Arrays.copyOfRange(buffer, from, Math.min(bufferedBytes, from + PART_BYTES));
      commit.put(Family.SNAPSHOTS, RowKeys.numbered(prefix, partCount++), part);
    }
    store.commitAll(List.of(commit));
    bufferedBytes = 0;
  }

  /**
   * Writes the remaining bytes and returns the number of parts, or 0 if the snapshot fits in one
   * commit.
   */
  int finish() {
    if (partCount > 0) {
      commit();
    }
    return partCount;
  }

  /** Returns a stream over the snapshot that loads one part at a time. */
  @SuppressWarnings("JdkObsolete") // SequenceInputStream requires an Enumeration.
  static InputStream read(
      BooksStore store, String persistenceId, long sequenceNumber, int partCount) {
    byte[] prefix = RowKeys.numbered(partsPrefix(persistenceId), sequenceNumber);
    return new SequenceInputStream(
        new Enumeration<InputStream>() {
          private int nextPart;

          @Override
          public boolean hasMoreElements() {
            return nextPart < partCount;
          }

          @Override
          public InputStream nextElement() {
            return openPart(store, RowKeys.numbered(prefix, nextPart++));
          }
        });
  }

  private static InputStream openPart(BooksStore store, byte[] key) {
    return new ByteArrayInputStream(
        store
            .get(Family.SNAPSHOTS, key)
            .orElseThrow(() -> StoreException.missing("a part of the newest snapshot")));
  }

  /** Adds to the commit the deletion of all parts in this inclusive range of sequence numbers. */
  static void delete(Commit commit, String persistenceId, long from, long to) {
    if (from > to) {
      return;
    }
    byte[] prefix = partsPrefix(persistenceId);
    byte[] end =
        to == Long.MAX_VALUE ? RowKeys.upperBound(prefix) : RowKeys.numbered(prefix, to + 1);
    commit.deleteRange(Family.SNAPSHOTS, RowKeys.numbered(prefix, Math.max(0, from)), end);
  }
}
