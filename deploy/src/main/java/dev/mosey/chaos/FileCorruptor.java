package dev.mosey.chaos;

import dev.mosey.demo.DemoFailure;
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
  private static final String BLOB = "[0-9a-f]{62}";

  private static final int BLOCK_BYTES = 32 * 1024;
  private static final int HEADER_BYTES = 7;
  private static final int RECORD_BYTES = 400;
  private static final int WRITTEN_BYTES = 150;

  private final Path data;

  FileCorruptor(Path data) {
    this.data = data;
  }

  /**
   * The location of a bit to corrupt.
   *
   * @param at the byte offset in the file
   */
  record Bit(Path file, long at) {
    /** Flips the bit. A second call restores the original content. */
    void flip() {
      try (RandomAccessFile content = new RandomAccessFile(file.toFile(), "rw")) {
        content.seek(at);
        int before = content.read();
        content.seek(at);
        content.write(before ^ 0x10);
      } catch (IOException e) {
        throw new DemoFailure(file + " could not be corrupted for the test: " + e.getMessage());
      }
    }
  }

  /**
   * Appends a partial record to the newest RocksDB log, as a crash during an unacknowledged write
   * would. The record format is checksum (4 bytes), length (2), type (1) and payload, in blocks of
   * 32 KiB.
   */
  void tear() {
    List<Path> logs = files(data.resolve("books"), name -> name.endsWith(".log"));
    if (logs.isEmpty()) {
      return;
    }
    try (RandomAccessFile log = new RandomAccessFile(logs.getLast().toFile(), "rw")) {
      long size = log.length();
      long left = BLOCK_BYTES - size % BLOCK_BYTES;
      // A block may be padded only if no header fits. RocksDB treats any other gap as corruption.
      long begin = left < HEADER_BYTES ? size + left : size;
      int room = (int) (BLOCK_BYTES - begin % BLOCK_BYTES);
      int length = Math.min(RECORD_BYTES, room - HEADER_BYTES);
      ByteBuffer record = ByteBuffer.allocate(WRITTEN_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      record.putInt(0x5eed5eed).putShort((short) length).put((byte) 1);
      log.seek(begin);
      log.write(record.array(), 0, Math.min(WRITTEN_BYTES, HEADER_BYTES + length - 1));
    } catch (IOException e) {
      throw new DemoFailure(
          logs.getLast() + " could not be corrupted for the test: " + e.getMessage());
    }
  }

  /**
   * Selects a bit in the largest journal log or manifest file.
   *
   * @param where the relative position in the file, 0 to 1
   */
  Optional<Bit> ofJournal(double where) {
    List<Path> logs =
        files(data.resolve("books"), name -> name.endsWith(".log") || name.startsWith("MANIFEST-"));
    return logs.stream()
        .max(Comparator.comparingLong(FileCorruptor::size))
        .filter(log -> size(log) > 0)
        .map(log -> new Bit(log, checked(log, where)));
  }

  /** Returns an offset inside a record, avoiding the padding at the end of a block. */
  private static long checked(Path log, double where) {
    long at = (long) (where * size(log));
    return at % BLOCK_BYTES >= BLOCK_BYTES - HEADER_BYTES ? at - HEADER_BYTES : at;
  }

  /**
   * Selects a bit in a stored checkpoint.
   *
   * @param where a fraction from 0 to 1 that selects both the checkpoint and the position in it
   */
  Optional<Bit> ofImage(double where) {
    List<Path> images =
        files(data.resolve("blobs"), name -> name.matches(BLOB)).stream()
            .filter(FileCorruptor::isCheckpoint)
            .toList();
    return images.isEmpty()
        ? Optional.empty()
        : Optional.of(images.get((int) (where * images.size())))
            .filter(image -> size(image) > 0)
            .map(image -> new Bit(image, (long) (where * size(image))));
  }

  /** Excludes programs and result files, which have no older copy to fall back to. */
  private static boolean isCheckpoint(Path blob) {
    try {
      String content = Files.readString(blob, StandardCharsets.ISO_8859_1);
      return Stream.of(WitnessLog.BROUGHT, WitnessLog.LEFT_BEHIND, "META-INF")
          .noneMatch(content::contains);
    } catch (IOException gone) {
      return false;
    }
  }

  private static long size(Path file) {
    try {
      return Files.size(file);
    } catch (IOException gone) {
      return 0;
    }
  }

  private static List<Path> files(Path directory, Predicate<String> wanted) {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .filter(file -> wanted.test(file.getFileName().toString()))
          .filter(Files::isRegularFile)
          .sorted()
          .toList();
    } catch (IOException | java.io.UncheckedIOException gone) {
      return List.of();
    }
  }
}
