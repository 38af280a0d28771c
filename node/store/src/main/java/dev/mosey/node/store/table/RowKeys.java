package dev.mosey.node.store.table;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * Builds keys that consist of a name, a zero byte and a non-negative big-endian long. The keys of
 * one name are contiguous and ordered, so a replay needs only one seek.
 */
public final class RowKeys {
  private RowKeys() {}

  /**
   * Returns the key prefix for a name, terminated by a zero byte. The name must not contain one.
   */
  public static byte[] prefix(String name) {
    if (name.isEmpty() || name.indexOf('\0') >= 0) {
      throw new IllegalArgumentException("invalid key prefix: '" + name.replace('\0', '?') + "'");
    }
    return (name + '\0').getBytes(StandardCharsets.UTF_8);
  }

  /** Returns the key for a number under the prefix. */
  public static byte[] numbered(byte[] prefix, long number) {
    return ByteBuffer.allocate(prefix.length + Long.BYTES).put(prefix).putLong(number).array();
  }

  /** Returns the exclusive upper bound of all keys with the prefix. */
  public static byte[] upperBound(byte[] prefix) {
    byte[] end = prefix.clone();
    end[end.length - 1]++;
    return end;
  }

  /** Returns the number at the end of a key. */
  public static long number(byte[] key) {
    return ByteBuffer.wrap(key, key.length - Long.BYTES, Long.BYTES).getLong();
  }

  /**
   * Formats a key for messages, as in {@code home-alpha #17}, or in hexadecimal if it has another
   * form.
   */
  public static String describe(byte[] key) {
    int separatorIndex = key.length - Long.BYTES - 1;
    if (separatorIndex > 0 && key[separatorIndex] == 0) {
      return new String(key, 0, separatorIndex, StandardCharsets.UTF_8) + " #" + number(key);
    }
    return HexFormat.of().formatHex(key);
  }

  public static boolean startsWith(byte[] key, byte[] prefix) {
    return key.length >= prefix.length
        && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
  }
}
