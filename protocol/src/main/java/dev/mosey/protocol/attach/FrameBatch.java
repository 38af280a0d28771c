package dev.mosey.protocol.attach;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Combines {@link AttachFrame}s into one write, because every write has a fixed cost at each hop.
 * The buffer is reused and never shrinks. Not thread-safe.
 */
public final class FrameBatch {
  /** The size at which a batch should be sent. */
  public static final int FULL_BYTES = 8 * AttachFrame.BYTES_MAX;

  private static final int HEADER_BYTES = 13;

  private ByteBuffer buffer = ByteBuffer.allocate(0);

  /** Adds a frame. */
  public FrameBatch add(AttachFrame frame) {
    return add(frame.kind(), frame.number(), frame.bytes(), 0, frame.bytes().length);
  }

  /** Adds a frame whose payload is a slice of an array. */
  public FrameBatch add(int kind, long number, byte[] bytes, int offset, int count) {
    int size = buffer.position();
    if (buffer.remaining() < HEADER_BYTES + count) {
      int capacity = Math.max(size + HEADER_BYTES + count, size + size / 2);
      buffer = ByteBuffer.wrap(Arrays.copyOf(buffer.array(), capacity)).position(size);
    }
    buffer.put((byte) kind).putLong(number).putInt(count).put(bytes, offset, count);
    return this;
  }

  /** Returns the number of buffered bytes. */
  public int size() {
    return buffer.position();
  }

  /** True if the batch is large enough to be sent. */
  public boolean isFull() {
    return buffer.position() >= FULL_BYTES;
  }

  /** Writes the buffered frames, if any. The batch is empty afterwards, even if the write fails. */
  public void writeTo(OutputStream out) throws IOException {
    int size = buffer.position();
    buffer.clear();
    if (size > 0) {
      out.write(buffer.array(), 0, size);
    }
  }
}
