package dev.mosey.node.store.output;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * A record in an output segment. The header and body have separate checksums. A valid header gives
 * the body length, which distinguishes a torn write at the end of the file from corruption.
 *
 * <pre>
 *   magic 2 | kind 1 | home length 1 | incarnation 4 | ordinal 4 | offset 8 | data length 4
 *   | stream 1, zeros 3 | CRC32C of the body 4 | CRC32C of the header so far 4
 *   home | job 8 | task 4 | data
 * </pre>
 *
 * @param ordinal the sequence number within the stream, needed because compaction can reorder and
 *     duplicate records
 * @param position the position of the header in its segment
 */
record OutputRecord(
    Kind kind,
    ProcessId processId,
    int stream,
    int incarnation,
    int ordinal,
    long offset,
    int length,
    long position) {
  static final int HEADER_BYTES = 36;
  private static final short MAGIC = 0x4D6F;
  private static final int ID_NUMBERS_BYTES = Long.BYTES + Integer.BYTES;

  enum Kind {
    /** Bytes at an offset. */
    DATA(1),
    /** The stream was rewound to the offset for a new attempt. */
    CUT(2),
    /** Output from the offset onward was dropped because of a size limit. */
    TRUNCATED(3),
    /** The task's output was deleted. */
    DELETED(4);

    /** The on-disk code. Must never change. */
    final byte code;

    Kind(int code) {
      this.code = (byte) code;
    }

    /** Returns the kind with this code, or null if there is none. */
    static Kind of(byte code) {
      for (Kind kind : values()) {
        if (kind.code == code) {
          return kind;
        }
      }
      return null;
    }
  }

  /** A decoded record header. */
  record Header(
      Kind kind,
      int homeLength,
      int incarnation,
      int ordinal,
      long offset,
      int length,
      int stream,
      int bodyCrc) {
    int bodyBytes() {
      return homeLength + ID_NUMBERS_BYTES + length;
    }
  }

  /** Returns the record that marks all of a task's output as deleted. */
  static OutputRecord tombstone(ProcessId processId) {
    return new OutputRecord(Kind.DELETED, processId, OutputStore.STDOUT, 0, 0, 0, 0, 0);
  }

  static int idBytes(ProcessId processId) {
    return processId.home().value().length() + ID_NUMBERS_BYTES;
  }

  /** Returns the size of the record, including its header. */
  int recordBytes() {
    return HEADER_BYTES + idBytes(processId) + length;
  }

  /** Encodes the record with {@code length} bytes of data, starting at {@code from}. */
  ByteBuffer encode(byte[] data, int from) {
    byte[] home = processId.home().value().getBytes(StandardCharsets.US_ASCII);
    ByteBuffer buffer = ByteBuffer.allocate(recordBytes());
    buffer.position(HEADER_BYTES);
    buffer.put(home).putLong(processId.job()).putInt(processId.task()).put(data, from, length);
    int bodyCrc = crcOf(buffer.array(), HEADER_BYTES, buffer.position() - HEADER_BYTES);
    buffer.flip();
    buffer.putShort(0, MAGIC).put(2, kind.code).put(3, (byte) home.length);
    buffer.putInt(4, incarnation).putInt(8, ordinal).putLong(12, offset).putInt(20, length);
    buffer.put(24, (byte) stream).putInt(28, bodyCrc);
    return buffer.putInt(32, crcOf(buffer.array(), 0, 32));
  }

  /** Decodes the header at the buffer's position. Returns null if it is corrupt. */
  static Header decodeHeader(ByteBuffer buffer) {
    int start = buffer.position();
    if (buffer.getInt(start + 32) != crcOf(buffer.array(), buffer.arrayOffset() + start, 32)) {
      return null;
    }
    Kind kind = Kind.of(buffer.get(start + 2));
    if (buffer.getShort(start) != MAGIC || kind == null) {
      return null;
    }
    return new Header(
        kind,
        buffer.get(start + 3),
        buffer.getInt(start + 4),
        buffer.getInt(start + 8),
        buffer.getLong(start + 12),
        buffer.getInt(start + 20),
        buffer.get(start + 24),
        buffer.getInt(start + 28));
  }

  /** True if the body at the buffer's position matches the checksum in the header. */
  static boolean isBodyValid(Header header, ByteBuffer buffer) {
    return bodyCrc(header, buffer) == header.bodyCrc();
  }

  /** Computes the checksum of the body at the buffer's position. */
  static int bodyCrc(Header header, ByteBuffer buffer) {
    return crcOf(buffer.array(), buffer.arrayOffset() + buffer.position(), header.bodyBytes());
  }

  /**
   * Decodes the body at the buffer's position. Returns null if it is corrupt.
   *
   * @param nameCache interns node names, so that records share one instance
   */
  static OutputRecord decodeBody(
      Header header, ByteBuffer buffer, long position, Map<String, NodeName> nameCache) {
    if (!isBodyValid(header, buffer)) {
      return null;
    }
    int start = buffer.arrayOffset() + buffer.position();
    String home = new String(buffer.array(), start, header.homeLength(), StandardCharsets.US_ASCII);
    int idPosition = buffer.position() + header.homeLength();
    return new OutputRecord(
        header.kind(),
        new ProcessId(
            nameCache.computeIfAbsent(home, NodeName::of),
            buffer.getLong(idPosition),
            buffer.getInt(idPosition + Long.BYTES)),
        header.stream(),
        header.incarnation(),
        header.ordinal(),
        header.offset(),
        header.length(),
        position);
  }

  private static int crcOf(byte[] bytes, int from, int count) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, count);
    return (int) crc.getValue();
  }
}
