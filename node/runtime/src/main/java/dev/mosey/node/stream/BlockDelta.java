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

  private static final long END_MARKER = -1;

  /** In an unchanged region, an empty record is sent at this interval as a keepalive. */
  private static final long KEEPALIVE_BYTES = 4L << 20;

  private BlockDelta() {}

  /**
   * Writes the delta.
   *
   * @param older the base, or null to send everything
   * @param baseBytes the length of the base's prefix that the receiver has
   * @return the number of changed bytes, at page granularity
   */
  static long write(FileChannel newer, FileChannel older, long baseBytes, DataOutputStream out)
      throws IOException {
    ByteBuffer newBlock = ByteBuffer.allocateDirect(BLOCK_BYTES);
    ByteBuffer oldBlock = ByteBuffer.allocateDirect(BLOCK_BYTES);
    byte[] bytes = new byte[BLOCK_BYTES];
    long changedBytes = 0;
    for (long position = 0;
        readBlock(newBlock, newer, position, Long.MAX_VALUE);
        position += BLOCK_BYTES) {
      boolean hasOldBlock = older != null && readBlock(oldBlock, older, position, baseBytes);
      int length = newBlock.remaining();
      newBlock.get(bytes, 0, length);
      newBlock.flip();
      long sentBytes = 0;
      for (int runStart = 0; runStart < length; ) {
        int runEnd = runStart;
        while (runEnd < length
            && !(hasOldBlock && isSamePage(newBlock, oldBlock, runEnd, length))) {
          runEnd += PAGE_BYTES;
        }
        runEnd = Math.min(runEnd, length);
        if (runEnd > runStart) {
          writeRecord(out, position + runStart, bytes, runStart, runEnd - runStart);
        }
        sentBytes += runEnd - runStart;
        runStart = runEnd + PAGE_BYTES;
      }
      changedBytes += sentBytes;
      if (sentBytes == 0 && position % KEEPALIVE_BYTES == 0) {
        writeRecord(out, position, bytes, 0, 0);
        out.flush();
      }
    }
    out.writeLong(END_MARKER);
    return changedBytes;
  }

  private static void writeRecord(
      DataOutputStream out, long position, byte[] bytes, int offset, int count) throws IOException {
    out.writeLong(position);
    out.writeInt(count);
    out.write(bytes, offset, count);
  }

  /** Compares the page at the given offset, which may be a partial last page. */
  private static boolean isSamePage(
      ByteBuffer newBlock, ByteBuffer oldBlock, int position, int length) {
    int count = Math.min(PAGE_BYTES, length - position);
    return position + count <= oldBlock.limit()
        && newBlock.slice(position, count).equals(oldBlock.slice(position, count));
  }

  /**
   * Estimates the number of changed bytes, at page granularity.
   *
   * @param blocksMax the maximum number of blocks to compare; larger files are sampled evenly
   */
  public static long estimateChangedBytes(FileChannel newer, FileChannel older, int blocksMax)
      throws IOException {
    ByteBuffer newBlock = ByteBuffer.allocateDirect(BLOCK_BYTES);
    ByteBuffer oldBlock = ByteBuffer.allocateDirect(BLOCK_BYTES);
    long stride = Math.ceilDiv(newer.size(), (long) BLOCK_BYTES * blocksMax);
    long changedBytes = 0;
    for (long position = 0;
        readBlock(newBlock, newer, position, Long.MAX_VALUE);
        position += stride * BLOCK_BYTES) {
      boolean hasOldBlock = readBlock(oldBlock, older, position, Long.MAX_VALUE);
      int length = newBlock.remaining();
      for (int page = 0; page < length; page += PAGE_BYTES) {
        boolean isUnchanged = hasOldBlock && isSamePage(newBlock, oldBlock, page, length);
        changedBytes += isUnchanged ? 0 : Math.min(PAGE_BYTES, length - page) * stride;
      }
    }
    return Math.min(changedBytes, newer.size());
  }

  /**
   * Reads the block at the given position, stopping at {@code end} or EOF. Returns false if it is
   * empty.
   */
  private static boolean readBlock(ByteBuffer block, FileChannel channel, long position, long end)
      throws IOException {
    block.clear().limit(Math.clamp(end - position, 0, BLOCK_BYTES));
    int count = 0;
    while (block.hasRemaining() && count >= 0) {
      count = channel.read(block, position + block.position());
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
    for (long position = in.readLong(); position != END_MARKER; position = in.readLong()) {
      int count = in.readInt();
      if (position < 0 || count < 0 || count > BLOCK_BYTES || position > length - count) {
        throw new IOException(
            "invalid block in a delta transfer: " + count + " bytes at offset " + position);
      }
      in.readFully(bytes, 0, count);
      ByteBuffer block = ByteBuffer.wrap(bytes, 0, count);
      while (block.hasRemaining()) {
        file.write(block, position + block.position());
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
