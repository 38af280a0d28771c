package dev.mosey.chaos;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Corrupts files in a node's data directory to emulate disk errors and power failures. */
final class FileCorruptor {
  /** Matches the files of the blob store, which are named after their content hash. */
  private static final String BLOB_NAME_PATTERN = "[0-9a-f]{62}";

  private static final int BLOCK_BYTES = 32 * 1024;
  private static final int HEADER_BYTES = 7;
  private static final int RECORD_BYTES = 400;
  private static final int WRITTEN_BYTES = 150;

  private final Path dataDirectory;

  FileCorruptor(Path dataDirectory) {
    this.dataDirectory = dataDirectory;
  }

  /**
   * The location of a bit to corrupt.
   *
   * @param offset the byte offset in the file
   */
  record Bit(Path file, long offset) {
    /** Flips the bit. A second call restores the original content. */
    void flip() {
      try (RandomAccessFile content = new RandomAccessFile(file.toFile(), "rw")) {
        content.seek(offset);
        int original = content.read();
        content.seek(offset);
        content.write(original ^ 0x10);
      } catch (IOException e) {
        throw new TestbedException(
            file + " could not be corrupted for the test: " + e.getMessage());
      }
    }
  }

  /**
   * Appends a partial record to the newest RocksDB log, as a crash during an unacknowledged write
   * would. The record format is checksum (4 bytes), length (2), type (1) and payload, in blocks of
   * 32 KiB.
   */
  void appendTornRecord() {
    List<Path> logs = listFiles(dataDirectory.resolve("books"), name -> name.endsWith(".log"));
    if (logs.isEmpty()) {
      return;
    }
    try (RandomAccessFile log = new RandomAccessFile(logs.getLast().toFile(), "rw")) {
      long size = log.length();
      long blockRemainder = BLOCK_BYTES - size % BLOCK_BYTES;
      // A block may be padded only if no header fits. RocksDB treats any other gap as corruption.
      long recordOffset = blockRemainder < HEADER_BYTES ? size + blockRemainder : size;
      int availableBytes = (int) (BLOCK_BYTES - recordOffset % BLOCK_BYTES);
      int length = Math.min(RECORD_BYTES, availableBytes - HEADER_BYTES);
      ByteBuffer record = ByteBuffer.allocate(WRITTEN_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      record.putInt(0x5eed5eed).putShort((short) length).put((byte) 1);
      log.seek(recordOffset);
      log.write(record.array(), 0, Math.min(WRITTEN_BYTES, HEADER_BYTES + length - 1));
    } catch (IOException e) {
      throw new TestbedException(
          logs.getLast() + " could not be corrupted for the test: " + e.getMessage());
    }
  }

  /**
   * Selects a bit in the largest journal log or manifest file.
   *
   * @param position the relative position in the file, 0 to 1
   */
  Optional<Bit> journalBit(double position) {
    List<Path> logs =
        listFiles(
            dataDirectory.resolve("books"),
            name -> name.endsWith(".log") || name.startsWith("MANIFEST-"));
    return logs.stream()
        .max(Comparator.comparingLong(FileCorruptor::size))
        .filter(log -> size(log) > 0)
        .map(log -> new Bit(log, offsetInRecord(log, position)));
  }

  /** Returns an offset inside a record, avoiding the padding at the end of a block. */
  private static long offsetInRecord(Path log, double position) {
    long offset = (long) (position * size(log));
    return offset % BLOCK_BYTES >= BLOCK_BYTES - HEADER_BYTES ? offset - HEADER_BYTES : offset;
  }

  /**
   * Selects a bit in a stored checkpoint.
   *
   * @param position a fraction from 0 to 1 that selects both the checkpoint and the position in it
   */
  Optional<Bit> imageBit(double position) {
    List<Path> images =
        listFiles(dataDirectory.resolve("blobs"), name -> name.matches(BLOB_NAME_PATTERN)).stream()
            .filter(FileCorruptor::isCheckpoint)
            .toList();
    return images.isEmpty()
        ? Optional.empty()
        : Optional.of(images.get((int) (position * images.size())))
            .filter(image -> size(image) > 0)
            .map(image -> new Bit(image, (long) (position * size(image))));
  }

  /** Excludes programs and result files, which have no older copy to fall back to. */
  private static boolean isCheckpoint(Path blob) {
    try {
      String content = Files.readString(blob, StandardCharsets.ISO_8859_1);
      return Stream.of(WitnessLog.SCRIPT_NAME, WitnessLog.RESULT_SUFFIX, "META-INF")
          .noneMatch(content::contains);
    } catch (IOException e) {
      return false;
    }
  }

  private static long size(Path file) {
    try {
      return Files.size(file);
    } catch (IOException e) {
      return 0;
    }
  }

  private static List<Path> listFiles(Path directory, Predicate<String> nameFilter) {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .filter(file -> nameFilter.test(file.getFileName().toString()))
          .filter(Files::isRegularFile)
          .sorted()
          .toList();
    } catch (IOException | java.io.UncheckedIOException e) {
      return List.of();
    }
  }
}
