package dev.mosey.node.store.rocks;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.TornTail;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/**
 * Checks RocksDB's write-ahead logs and manifests before RocksDB opens them, to distinguish torn
 * writes from corruption.
 *
 * <p>RocksDB treats a record that extends past the end of the file as torn and silently drops the
 * rest, but a flipped bit in the length looks the same. This class accepts such a record as torn
 * only if no shorter length matches its checksum. Conversely, RocksDB treats a zero-filled tail
 * (see {@link TornTail}) as corruption, so this class truncates it.
 *
 * <p>A file consists of 32 KiB blocks. Each record has a masked CRC32C (4 bytes), length (2), type
 * (1) and payload; the checksum covers type and payload. Source: RocksDB wiki, "Write Ahead Log
 * File Format".
 */
final class RocksLogCheck {
  private static final int BLOCK_BYTES = 32 * 1024;
  private static final int HEADER_BYTES = 7;
  private static final int MASK_DELTA = 0xa282ead8;

  private RocksLogCheck() {}

  /** Checks all logs and manifests of a RocksDB directory. */
  static void checkDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        String name = file.getFileName().toString();
        if (name.matches("[0-9]+\\.log") || name.startsWith("MANIFEST-")) {
          truncate(file, check(file));
        }
      }
    }
  }

  private static void truncate(Path file, long length) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      if (length < channel.size()) {
        channel.truncate(length).force(true);
      }
    }
  }

  /**
   * Checks one file.
   *
   * @return the length of the prefix that RocksDB can read
   * @throws StoreException CORRUPT, with file and offset; a torn tail is not an error
   */
  static long check(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);
    int zeroTailStart = content.length;
    while (zeroTailStart > 0 && content[zeroTailStart - 1] == 0) {
      zeroTailStart--;
    }
    int position = 0;
    while (position < content.length) {
      int blockEnd = position - position % BLOCK_BYTES + BLOCK_BYTES;
      if (blockEnd - position < HEADER_BYTES) {
        position = blockEnd;
        continue;
      }
      if (content.length - position < HEADER_BYTES || zeroTailStart <= position) {
        return content.length;
      }
      // No payload consists only of zeros, so the write was torn within the header.
      if (zeroTailStart <= position + HEADER_BYTES) {
        return position;
      }
      ByteBuffer header =
          ByteBuffer.wrap(content, position, HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      int crc = unmask(header.getInt());
      int length = Short.toUnsignedInt(header.getShort());
      int checksumStart = position + HEADER_BYTES - 1;
      if (isRecyclable(header.get())) {
        throw corruption(file, position, "type");
      }
      int end = position + HEADER_BYTES + length;
      if (end > blockEnd) {
        throw corruption(file, position, "length");
      }
      if (end > content.length) {
        if (matchesAtAnyLength(content, checksumStart, crc)) {
          throw corruption(file, position, "length");
        }
        return content.length;
      }
      int actualCrc = crcOf(content, checksumStart, end);
      if (actualCrc != crc) {
        if (!TornTail.isTorn(zeroTailStart, end, end - checksumStart, actualCrc ^ crc)
            || matchesAtAnyLength(content, checksumStart, crc)) {
          throw corruption(file, position, "checksum");
        }
        return position;
      }
      position = end;
    }
    return content.length;
  }

  private static StoreException corruption(Path file, int position, String field) {
    return StoreException.corrupt(file.toString(), "invalid " + field + " at byte " + position);
  }

  private static int unmask(int masked) {
    return Integer.rotateLeft(masked - MASK_DELTA, 15);
  }

  /** These record types occur only in recycled logs, which are disabled. */
  private static boolean isRecyclable(int type) {
    return type >= 5 && type <= 8 || type == 11;
  }

  private static int crcOf(byte[] content, int from, int to) {
    CRC32C crc = new CRC32C();
    crc.update(content, from, to - from);
    return (int) crc.getValue();
  }

  private static boolean matchesAtAnyLength(byte[] content, int from, int expectedCrc) {
    CRC32C crc = new CRC32C();
    for (int i = from; i < content.length; i++) {
      crc.update(content[i]);
      if ((int) crc.getValue() == expectedCrc) {
        return true;
      }
    }
    return false;
  }
}
