package dev.mosey.node.store;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Assembles a range of an output stream from its records. */
final class OutputReader {
  private OutputReader() {}

  /**
   * Reads up to {@code max} contiguous bytes. If {@code from} is in a gap, reading starts after the
   * gap.
   */
  static OutputStore.Chunk read(StreamLog log, int attempt, long from, int max) throws IOException {
    StreamLog.View view = log.view(attempt);
    long start = Math.max(0, Math.min(from, view.size()));
    List<byte[]> parts = new ArrayList<>();
    int total = 0;
    for (StreamLog.Piece piece : view.pieces()) {
      long end = piece.offset() + piece.length();
      long at = start + total;
      if (end <= at) {
        continue;
      }
      if (piece.offset() > at) {
        if (total > 0) {
          break;
        }
        // The bytes in the gap were discarded.
        start = piece.offset();
        at = start;
      }
      int skip = (int) (at - piece.offset());
      int count = (int) Math.min(piece.length() - skip, max - total);
      if (count <= 0) {
        break;
      }
      byte[] data = piece.entry().segment().readData(piece.entry().position());
      parts.add(Arrays.copyOfRange(data, skip, skip + count));
      total += count;
    }
    byte[] whole = new byte[total];
    int at = 0;
    for (byte[] part : parts) {
      System.arraycopy(part, 0, whole, at, part.length);
      at += part.length;
    }
    return new OutputStore.Chunk(start, whole, view.size(), view.truncated(), log.incarnation());
  }
}
