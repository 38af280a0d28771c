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

/** Spoils files of a node's data directory, as disks and power cuts do. */
final class FileCorruptor {
  /** As the files of the blob store are called: by the checksums of their contents. */
  private static final String BLOB = "[0-9a-f]{62}";

  private static final int BLOCK_BYTES = 32 * 1024;
  private static final int HEADER_BYTES = 7;
  private static final int RECORD_BYTES = 400;
  private static final int WRITTEN_BYTES = 150;

  private final Path data;

  /** Of the node with this data directory. */
  FileCorruptor(Path data) {
    this.data = data;
  }

  /**
   * One bit that is another.
   *
   * @param file with it
   * @param at byte
   */
  record Bit(Path file, long at) {
    /** Turns it over; done twice, all is as before. */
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
   * Appends the beginning of a record to the newest log of the books: what a machine leaves that
   * goes down in the middle of a write which nobody was told of. The format is that of RocksDB's
   * log files: checksum (4 bytes), length (2), type (1), payload, in blocks of 32 KiB.
   */
  void tear() {
    List<Path> logs = files(data.resolve("books"), name -> name.endsWith(".log"));
    if (logs.isEmpty()) {
      return;
    }
    try (RandomAccessFile log = new RandomAccessFile(logs.getLast().toFile(), "rw")) {
      long size = log.length();
      long left = BLOCK_BYTES - size % BLOCK_BYTES;
      // Only where no header fits is the rest of a block left empty: any other gap is damage.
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
   * A bit of the books' journal, or of the list of its files while that has nothing.
   *
   * @param where share of the file, 0 to 1
   */
  Optional<Bit> ofJournal(double where) {
    List<Path> logs =
        files(data.resolve("books"), name -> name.endsWith(".log") || name.startsWith("MANIFEST-"));
    return logs.stream()
        .max(Comparator.comparingLong(FileCorruptor::size))
        .filter(log -> size(log) > 0)
        .map(log -> new Bit(log, checked(log, where)));
  }

  /** A byte that belongs to a record: the end of a block may be unused. */
  private static long checked(Path log, double where) {
    long at = (long) (where * size(log));
    return at % BLOCK_BYTES >= BLOCK_BYTES - HEADER_BYTES ? at - HEADER_BYTES : at;
  }

  /**
   * A bit of a kept checkpoint.
   *
   * @param where share of all that are kept, and of one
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

  /** Of programs, and of the files that they leave behind, there is no other to fall back to. */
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
