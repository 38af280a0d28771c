package dev.mosey.node.store.table;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Prefixes a value with a CRC32C of its key and content, so that a value stored under the wrong key
 * is also detected.
 */
public final class Checksum {
  private static final int BYTES = 4;

  private Checksum() {}

  public static byte[] prepend(byte[] key, byte[] value) {
    return ByteBuffer.allocate(BYTES + value.length)
        .putInt(compute(key, value, 0))
        .put(value)
        .array();
  }

  /** Returns the value without its checksum, or null if the checksum does not match. */
  public static byte[] verifyAndStrip(byte[] key, byte[] storedValue) {
    if (storedValue.length < BYTES) {
      return null;
    }
    if (ByteBuffer.wrap(storedValue).getInt() != compute(key, storedValue, BYTES)) {
      return null;
    }
    return Arrays.copyOfRange(storedValue, BYTES, storedValue.length);
  }

  private static int compute(byte[] key, byte[] value, int offset) {
    CRC32C crc = new CRC32C();
    crc.update(key);
    crc.update(value, offset, value.length - offset);
    return (int) crc.getValue();
  }
}
