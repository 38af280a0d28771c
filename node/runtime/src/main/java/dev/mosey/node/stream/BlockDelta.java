package dev.mosey.node.stream;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/**
 * Encodes the differences between an older and a newer blob as records of position, length and
 * bytes, terminated by position -1. Pages are compared at equal offsets, so an insertion makes all
 * later pages differ. The receiver must verify the result.
 */
public final class BlockDelta {
  static final int BLOCK_BYTES = 64 * 1024;

  /**
   * The unit of comparison is small, because a program's writes are scattered across its memory.
   */
  private static final int PAGE_BYTES = 4 * 1024;

  private static final long END = -1;

  /** In an unchanged region, an empty record is sent at this interval as a keepalive. */
  private static final long SILENCE_BYTES = 4L << 20;

  private BlockDelta() {}

  /**
   * Writes the delta.
   *
   * @param older the base, or null to send everything
   * @param known the length of the base's prefix that the receiver has
   * @return the number of changed bytes, at page granularity
   */
  static long write(FileChannel newer, FileChannel older, long known, DataOutputStream out)
      throws IOException {
    ByteBuffer now = ByteBuffer.allocateDirect(BLOCK_BYTES);
    ByteBuffer before = ByteBuffer.allocateDirect(BLOCK_BYTES);
    byte[] bytes = new byte[BLOCK_BYTES];
    long differing = 0;
    for (long at = 0; fill(now, newer, at, Long.MAX_VALUE); at += BLOCK_BYTES) {
      boolean isKnown = older != null && fill(before, older, at, known);
      int length = now.remaining();
      now.get(bytes, 0, length);
      now.flip();
      long sent = 0;
      for (int from = 0; from < length; ) {
        int to = from;
        while (to < length && !(isKnown && isSame(now, before, to, length))) {
          to += PAGE_BYTES;
        }
        to = Math.min(to, length);
        if (to > from) {
          put(out, at + from, bytes, from, to - from);
        }
        sent += to - from;
        from = to + PAGE_BYTES;
      }
      differing += sent;
      if (sent == 0 && at % SILENCE_BYTES == 0) {
        put(out, at, bytes, 0, 0);
        out.flush();
      }
    }
    out.writeLong(END);
    return differing;
  }

  private static void put(DataOutputStream out, long at, byte[] bytes, int from, int count)
      throws IOException {
    out.writeLong(at);
    out.writeInt(count);
    out.write(bytes, from, count);
  }

  /** Compares the page at the given offset, which may be a partial last page. */
  private static boolean isSame(ByteBuffer now, ByteBuffer before, int at, int length) {
    int count = Math.min(PAGE_BYTES, length - at);
    return at + count <= before.limit() && now.slice(at, count).equals(before.slice(at, count));
  }

  /**
   * Estimates the number of changed bytes, at page granularity.
   *
   * @param blocksMax the maximum number of blocks to compare; larger files are sampled evenly
   */
  public static long count(FileChannel newer, FileChannel older, int blocksMax) throws IOException {
    ByteBuffer now = ByteBuffer.allocateDirect(BLOCK_BYTES);
    ByteBuffer before = ByteBuffer.allocateDirect(BLOCK_BYTES);
    long every = Math.ceilDiv(newer.size(), (long) BLOCK_BYTES * blocksMax);
    long differing = 0;
    for (long at = 0; fill(now, newer, at, Long.MAX_VALUE); at += every * BLOCK_BYTES) {
      boolean isKnown = fill(before, older, at, Long.MAX_VALUE);
      int length = now.remaining();
      for (int page = 0; page < length; page += PAGE_BYTES) {
        boolean same = isKnown && isSame(now, before, page, length);
        differing += same ? 0 : Math.min(PAGE_BYTES, length - page) * every;
      }
    }
    return Math.min(differing, newer.size());
  }

  /**
   * Reads the block at the given position, stopping at {@code end} or EOF. Returns false if it is
   * empty.
   */
  private static boolean fill(ByteBuffer block, FileChannel from, long at, long end)
      throws IOException {
    block.clear().limit(Math.clamp(end - at, 0, BLOCK_BYTES));
    int count = 0;
    while (block.hasRemaining() && count >= 0) {
      count = from.read(block, at + block.position());
    }
    return block.flip().hasRemaining();
  }

  /**
   * Applies a delta to a file that holds a prefix of the base.
   *
   * @param length the newer blob's length, which bounds all writes and becomes the file's size
   */
  static void apply(DataInputStream in, FileChannel file, long length) throws IOException {
    byte[] bytes = new byte[BLOCK_BYTES];
    for (long at = in.readLong(); at != END; at = in.readLong()) {
      int count = in.readInt();
      if (at < 0 || count < 0 || count > BLOCK_BYTES || at > length - count) {
        throw new IOException(
            "invalid block in a delta transfer: " + count + " bytes at offset " + at);
      }
      in.readFully(bytes, 0, count);
      ByteBuffer block = ByteBuffer.wrap(bytes, 0, count);
      while (block.hasRemaining()) {
        file.write(block, at + block.position());
      }
    }
    if (file.size() < length) {
      throw new EOFException(
          "incomplete delta transfer: the file has only "
              + file.size()
              + " of "
              + length
              + " bytes");
    }
    file.truncate(length);
  }
}
