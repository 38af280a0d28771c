package dev.mosey.node.store.output;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Assembles a range of an output stream from its records. */
final class OutputReader {
  private OutputReader() {}

  /**
   * Reads up to {@code maxBytes} contiguous bytes. If {@code offset} is in a gap, reading starts
   * after the gap.
   */
  static OutputStore.Chunk read(StreamLog log, int attempt, long offset, int maxBytes)
      throws IOException {
    StreamLog.View view = log.view(attempt);
    long start = Math.max(0, Math.min(offset, view.size()));
    List<byte[]> parts = new ArrayList<>();
    int total = 0;
    for (StreamLog.Extent extent : view.extents()) {
      long end = extent.offset() + extent.length();
      long position = start + total;
      if (end <= position) {
        continue;
      }
      if (extent.offset() > position) {
        if (total > 0) {
          break;
        }
        // The bytes in the gap were discarded.
        start = extent.offset();
        position = start;
      }
      int skip = (int) (position - extent.offset());
      int count = (int) Math.min(extent.length() - skip, maxBytes - total);
      if (count <= 0) {
        break;
      }
      byte[] data = extent.entry().segment().readData(extent.entry().position());
      parts.add(Arrays.copyOfRange(data, skip, skip + count));
      total += count;
    }
    byte[] result = new byte[total];
    int position = 0;
    for (byte[] part : parts) {
      System.arraycopy(part, 0, result, position, part.length);
      position += part.length;
    }
    return new OutputStore.Chunk(start, result, view.size(), view.truncated(), log.incarnation());
  }
}
