package dev.mosey.node.store.disk;

/**
 * Distinguishes a write torn by a power failure from corruption. A file system may extend a file
 * before it writes the data, and the unwritten part reads as zeros. A record that ends in the
 * file's trailing zeros is therefore treated as never synced, unless changing a single byte would
 * fix its checksum, which indicates bit rot.
 */
public final class TornTail {
  /** The CRC-32C polynomial, in the bit order of {@link java.util.zip.CRC32C}. */
  private static final int POLYNOMIAL = 0x82F63B78;

  /** The CRC lookup table. The table below maps the top byte of each entry back to its index. */
  private static final int[] CRC_TABLE = new int[256];

  private static final int[] INDEX_BY_TOP_BYTE = new int[256];

  static {
    for (int value = 0; value < 256; value++) {
      int crc = value;
      for (int bit = 0; bit < 8; bit++) {
        crc = crc >>> 1 ^ (crc & 1) * POLYNOMIAL;
      }
      CRC_TABLE[value] = crc;
      INDEX_BY_TOP_BYTE[crc >>> 24] = value;
    }
  }

  private TornTail() {}

  /**
   * True if a record with a checksum mismatch is torn and not corrupt.
   *
   * @param zeroTailStart the position of the file's trailing zeros
   * @param end the end position of the record
   * @param coveredBytes the number of bytes before {@code end} that the checksum covers
   * @param crcDifference the XOR of the stored and computed checksums
   */
  public static boolean isTorn(long zeroTailStart, long end, long coveredBytes, int crcDifference) {
    return zeroTailStart < end && !isSingleByteError(coveredBytes, crcDifference);
  }

  /**
   * True if one wrong byte in the checksum or the data explains the mismatch. Runs the CRC
   * backwards until the difference fits in a byte.
   */
  private static boolean isSingleByteError(long coveredBytes, int crcDifference) {
    for (int shift = 0; shift < Integer.SIZE; shift += Byte.SIZE) {
      if ((crcDifference & ~(0xff << shift)) == 0) {
        return true;
      }
    }
    int remainder = crcDifference;
    for (long i = 0; i < coveredBytes; i++) {
      int value = INDEX_BY_TOP_BYTE[remainder >>> 24];
      remainder = (remainder ^ CRC_TABLE[value]) << 8 | value;
      if (remainder >>> 8 == 0) {
        return true;
      }
    }
    return false;
  }
}
