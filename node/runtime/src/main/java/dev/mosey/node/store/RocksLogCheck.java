package dev.mosey.node.store;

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
 * Reads RocksDB's log files (write-ahead logs and manifests) before RocksDB does, to tell a torn
 * tail from damage. RocksDB takes a record whose length points beyond the end of the file for a
 * torn tail and drops the rest in silence; one changed bit in a length does that too. Here such a
 * record counts as torn only if no shorter length makes its checksum right. One whose rest is zeros
 * (see {@link TornTail}) it takes for damage; such a one is cut off here.
 *
 * <p>Format: blocks of 32 KiB; in them records of masked CRC32C (4 bytes), length (2), type (1) and
 * payload; the checksum covers type and payload. Source: RocksDB wiki, "Write Ahead Log File
 * Format".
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
          cut(file, check(file));
        }
      }
    }
  }

  private static void cut(Path file, long length) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      if (length < channel.size()) {
        channel.truncate(length).force(true);
      }
    }
  }

  /**
   * Checks one file.
   *
   * @return how much of it RocksDB can read
   * @throws StoreException CORRUPT, with file and offset; a torn tail is in order
   */
  static long check(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);
    int zerosFrom = content.length;
    while (zerosFrom > 0 && content[zerosFrom - 1] == 0) {
      zerosFrom--;
    }
    int at = 0;
    while (at < content.length) {
      int blockEnd = at - at % BLOCK_BYTES + BLOCK_BYTES;
      if (blockEnd - at < HEADER_BYTES) {
        at = blockEnd;
        continue;
      }
      if (content.length - at < HEADER_BYTES || zerosFrom <= at) {
        return content.length;
      }
      // No record holds nothing but zeros: not even its header was written whole.
      if (zerosFrom <= at + HEADER_BYTES) {
        return at;
      }
      ByteBuffer header = ByteBuffer.wrap(content, at, HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      int crc = unmask(header.getInt());
      int length = Short.toUnsignedInt(header.getShort());
      int covered = at + HEADER_BYTES - 1;
      if (isRecyclable(header.get())) {
        throw damaged(file, at, "type");
      }
      int end = at + HEADER_BYTES + length;
      if (end > blockEnd) {
        throw damaged(file, at, "length");
      }
      if (end > content.length) {
        if (someLengthFits(content, covered, crc)) {
          throw damaged(file, at, "length");
        }
        return content.length;
      }
      int actual = crcOf(content, covered, end);
      if (actual != crc) {
        if (!TornTail.isTorn(zerosFrom, end, end - covered, actual ^ crc)
            || someLengthFits(content, covered, crc)) {
          throw damaged(file, at, "checksum");
        }
        return at;
      }
      at = end;
    }
    return content.length;
  }

  private static StoreException damaged(Path file, int at, String what) {
    return StoreException.corrupt(file.toString(), "invalid " + what + " at byte " + at, null);
  }

  private static int unmask(int masked) {
    return Integer.rotateLeft(masked - MASK_DELTA, 15);
  }

  /** Written only into recycled logs, which are switched off. */
  private static boolean isRecyclable(int type) {
    return type >= 5 && type <= 8 || type == 11;
  }

  private static int crcOf(byte[] content, int from, int to) {
    CRC32C crc = new CRC32C();
    crc.update(content, from, to - from);
    return (int) crc.getValue();
  }

  private static boolean someLengthFits(byte[] content, int from, int wanted) {
    CRC32C crc = new CRC32C();
    for (int i = from; i < content.length; i++) {
      crc.update(content[i]);
      if ((int) crc.getValue() == wanted) {
        return true;
      }
    }
    return false;
  }
}
