package dev.mosey.node.files.wire;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** One message. Its fields are written in order and read in the same order. */
public final class Frame {
  /** Leaves room for the largest write of the kernel, 1 MiB. */
  public static final int BYTES_MAX = 2 << 20;

  /** On a socket, a frame is preceded by its length and an acknowledgement. */
  public static final int HEADER_BYTES = Integer.BYTES + Long.BYTES;

  private static final int INITIAL_BYTES = 256;

  private ByteBuffer bytes;

  /** Starts an empty frame. */
  public Frame() {
    this(INITIAL_BYTES);
  }

  /** Starts an empty frame with the given initial capacity in bytes. */
  public Frame(int capacity) {
    bytes = ByteBuffer.allocate(capacity);
  }

  /** Wraps received bytes for reading. */
  public Frame(byte[] received) {
    bytes = ByteBuffer.wrap(received);
  }

  /** Starts a frame whose first field is the given kind. */
  public static Frame of(Enum<?> kind) {
    return new Frame().put(kind);
  }

  /** Appends a number. */
  public Frame put(long value) {
    ensureCapacity(Long.BYTES).putLong(value);
    return this;
  }

  /** Appends a flag. */
  public Frame put(boolean value) {
    ensureCapacity(1).put((byte) (value ? 1 : 0));
    return this;
  }

  /** Appends a constant by its position. */
  @SuppressWarnings("EnumOrdinal") // The order is part of the protocol version.
  public Frame put(Enum<?> constant) {
    ensureCapacity(1).put((byte) constant.ordinal());
    return this;
  }

  /** Appends text or a file name. */
  public Frame put(String text) {
    byte[] encoded = text.getBytes(StandardCharsets.UTF_8);
    ensureCapacity(Integer.BYTES + encoded.length).putInt(encoded.length).put(encoded);
    return this;
  }

  /** Appends a list of texts. */
  public Frame put(Collection<String> texts) {
    put(texts.size());
    texts.forEach(this::put);
    return this;
  }

  /** Appends raw bytes without a length, so they must be the last field. */
  public Frame putRest(ByteBuffer source, int offset, int length) {
    ensureCapacity(length)
        .put(bytes.position(), source, offset, length)
        .position(bytes.position() + length);
    return this;
  }

  /** Appends the fields that were written to another frame. */
  public Frame putAll(Frame fields) {
    return putRest(fields.bytes, 0, fields.size());
  }

  /** Appends another frame as one field. */
  public Frame putFrame(Frame nested) {
    return put(nested.size()).putAll(nested);
  }

  private ByteBuffer ensureCapacity(int length) {
    if (bytes.remaining() < length) {
      int capacity = Math.max(2 * bytes.capacity(), bytes.position() + length);
      bytes = ByteBuffer.allocate(capacity).put(bytes.flip());
    }
    return bytes;
  }

  /** Returns the number of bytes written so far. */
  public int size() {
    return bytes.position();
  }

  /** Returns the bytes written so far. */
  public ByteBuffer writtenBytes() {
    return bytes.slice(0, size());
  }

  /** Reads a number. */
  public long readLong() {
    return bytes.getLong();
  }

  /** Reads a number that fits in 32 bits. */
  public int readInt() {
    return (int) bytes.getLong();
  }

  /** Reads a flag. */
  public boolean readBoolean() {
    return bytes.get() != 0;
  }

  /** Reads one of the given constants. */
  public <T extends Enum<T>> T readEnum(List<T> constants) {
    return constants.get(bytes.get());
  }

  /** Reads text or a file name. */
  public String readString() {
    int length = bytes.getInt();
    String text = new String(bytes.array(), bytes.position(), length, StandardCharsets.UTF_8);
    bytes.position(bytes.position() + length);
    return text;
  }

  /** Reads a list of texts. */
  public List<String> readStrings() {
    List<String> texts = new ArrayList<>();
    for (long remaining = readLong(); remaining > 0; remaining--) {
      texts.add(readString());
    }
    return texts;
  }

  /** Reads a nested frame. */
  public Frame readFrame() {
    byte[] nested = new byte[readInt()];
    bytes.get(nested);
    return new Frame(nested);
  }

  /** Returns a second reader of a received frame, positioned at its start. */
  public Frame reread() {
    return new Frame(bytes.array());
  }

  /** Returns a received frame with further fields at its end, positioned at its start. */
  public Frame followedBy(Frame fields) {
    return new Frame(
        ByteBuffer.allocate(bytes.limit() + fields.size())
            .put(bytes.array())
            .put(fields.writtenBytes())
            .array());
  }

  /** Returns whether unread fields remain. */
  public boolean hasMore() {
    return bytes.hasRemaining();
  }

  /** Returns the unread bytes. */
  public ByteBuffer remainingBytes() {
    return bytes.slice();
  }
}
