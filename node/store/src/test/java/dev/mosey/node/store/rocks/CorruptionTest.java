package dev.mosey.node.store.rocks;

import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.Checksum;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a single corrupt byte is detected at any offset, and that a torn tail is not treated
 * as corruption.
 */
class CorruptionTest {
  private static final byte[] PREFIX = RowKeys.prefix("home-alpha");
  private static final int EVENTS = 40;

  @TempDir Path directory;
  private Path storeDirectory;

  @BeforeEach
  void writeEventsAndSimulateCrash() throws IOException {
    Path original = directory.resolve("original");
    storeDirectory = directory.resolve("books");
    try (RocksStore store = open(original)) {
      for (int i = 1; i <= EVENTS; i++) {
        store.commit(event(i)).join();
      }
      // A clean close would leave nothing to recover from the log.
      StoreFixtures.copyTree(original, storeDirectory);
    }
    Files.deleteIfExists(storeDirectory.resolve("LOCK"));
  }

  private static RocksStore open(Path path) {
    return RocksStore.open(path, settings().books(), DiskSpaceMonitor.unlimited(), false);
  }

  private static Commit event(int number) {
    String text =
        "event %d of a home, long enough to lie in the middle of a block".formatted(number);
    return new Commit()
        .put(
            Family.EVENTS,
            RowKeys.numbered(PREFIX, number),
            text.getBytes(StandardCharsets.US_ASCII));
  }

  private static List<Long> recover(Path path) {
    try (RocksStore store = open(path)) {
      List<Long> numbers = new ArrayList<>();
      store.scan(
          Family.EVENTS,
          PREFIX,
          RowKeys.upperBound(PREFIX),
          (key, value) -> {
            assertThat(new String(value, StandardCharsets.US_ASCII))
                .startsWith("event " + RowKeys.number(key) + " ");
            return numbers.add(RowKeys.number(key));
          });
      return numbers;
    }
  }

  private Path largestFile(String pattern) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(storeDirectory, pattern)) {
      Path largest = null;
      for (Path file : files) {
        if (largest == null || Files.size(file) > Files.size(largest)) {
          largest = file;
        }
      }
      return largest;
    }
  }

  @Test
  void recoversAllEventsFromIntactCopy() {
    assertThat(recover(storeDirectory)).hasSize(EVENTS);
  }

  @Test
  void detectsEveryFlippedByteInLog() throws IOException {
    Path log = largestFile("*.log");
    byte[] intactBytes = Files.readAllBytes(log);
    assertThat(intactBytes.length).isGreaterThan(EVENTS * 60);
    for (int offset = 0; offset < intactBytes.length; offset++) {
      byte[] corruptBytes = intactBytes.clone();
      corruptBytes[offset] ^= (byte) (1 << offset % 8);
      Files.write(log, corruptBytes);
      assertThat(catchThrowable(() -> RocksLogCheck.check(log)))
          .as("byte %d", offset)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("corrupt record in " + log);
    }
  }

  @Test
  void detectsEveryFlippedByteInManifest() throws IOException {
    Path manifest = largestFile("MANIFEST-*");
    byte[] intactBytes = Files.readAllBytes(manifest);
    for (int offset = 0; offset < intactBytes.length; offset++) {
      byte[] corruptBytes = intactBytes.clone();
      corruptBytes[offset] ^= (byte) (1 << offset % 8);
      Files.write(manifest, corruptBytes);
      assertThat(catchThrowable(() -> RocksLogCheck.check(manifest)))
          .as("byte %d", offset)
          .isNotNull();
    }
  }

  @Test
  void refusesToOpenStoreWithCorruptLog() throws IOException {
    Path log = largestFile("*.log");
    long size = Files.size(log);
    for (long offset : new long[] {3, 4, 6, size / 2, size - 70, size - 1}) {
      StoreFixtures.flipBit(log, offset);
      assertThatThrownBy(() -> open(storeDirectory).close())
          .isInstanceOf(StoreException.class)
          .hasMessageStartingWith("corrupt record in ")
          .hasMessageContaining(log.getFileName().toString())
          .satisfies(e -> assertThat(((StoreException) e).hint()).contains("--restore-from"));
      StoreFixtures.flipBit(log, offset);
    }
    assertThat(recover(storeDirectory)).hasSize(EVENTS);
  }

  /**
   * The check rejects a corrupt length in the last block, which RocksDB alone would mistake for a
   * torn tail. It must still accept a real torn tail.
   */
  @Test
  void acceptsTornTailAtAnyOffset() throws IOException {
    Path log = largestFile("*.log");
    byte[] intactBytes = Files.readAllBytes(log);
    int lastRecordOffset = intactBytes.length - 120;
    for (int length = intactBytes.length - 1; length >= lastRecordOffset; length -= 7) {
      Files.write(log, Arrays.copyOf(intactBytes, length));
      assertThatCode(() -> RocksLogCheck.check(log)).doesNotThrowAnyException();
    }
    Files.write(log, Arrays.copyOf(intactBytes, intactBytes.length - 5));
    assertThat(recover(storeDirectory))
        .hasSize(EVENTS - 1)
        .startsWith(1L)
        .doesNotContain((long) EVENTS);
  }

  /** A file system may extend a file before it writes the data. */
  @Test
  void treatsZeroFilledLastRecordAsTornTail() throws IOException {
    for (Path file : List.of(largestFile("*.log"), largestFile("MANIFEST-*"))) {
      byte[] intactBytes = Files.readAllBytes(file);
      for (int zeroOffset = intactBytes.length - 2;
          zeroOffset > intactBytes.length - 30;
          zeroOffset--) {
        for (int extraBytes : new int[] {0, 5000}) {
          byte[] tornBytes =
              Arrays.copyOf(
                  Arrays.copyOf(intactBytes, zeroOffset), intactBytes.length + extraBytes);
          Files.write(file, tornBytes);
          assertThat(RocksLogCheck.check(file))
              .as("zeros from %d", zeroOffset)
              .isLessThan(intactBytes.length);
        }
      }
      Files.write(file, intactBytes);
    }
    Path log = largestFile("*.log");
    byte[] intactBytes = Files.readAllBytes(log);
    for (int lostBytes : new int[] {2, 40, 100}) {
      Files.write(
          log,
          Arrays.copyOf(
              Arrays.copyOf(intactBytes, intactBytes.length - lostBytes),
              intactBytes.length + 9000));
      Path crashedDirectory = directory.resolve("crashed-" + lostBytes);
      StoreFixtures.copyTree(storeDirectory, crashedDirectory);
      assertThat(recover(crashedDirectory)).hasSize(EVENTS - 1).startsWith(1L);
    }
  }

  @Test
  void flippedByteInTableIsDetectedOrHarmless() throws IOException {
    Path flushedDirectory = directory.resolve("flushed");
    try (RocksStore store = open(flushedDirectory)) {
      for (int i = 1; i <= EVENTS; i++) {
        store.commit(event(i)).join();
      }
      store.flush();
    }
    storeDirectory = flushedDirectory;
    Path table = largestFile("*.sst");
    long size = Files.size(table);
    Random random = new Random(7);
    int detectedCount = 0;
    for (int trial = 0; trial < 40; trial++) {
      long offset = random.nextLong(size);
      StoreFixtures.flipBit(table, offset);
      Throwable failure =
          catchThrowable(() -> assertThat(recover(flushedDirectory)).hasSize(EVENTS));
      if (failure != null) {
        detectedCount++;
        assertThat(failure)
            .as("byte %d", offset)
            .isInstanceOf(StoreException.class)
            .hasMessageStartingWith("corrupt record in ")
            .hasMessageContaining(table.getFileName().toString());
      }
      StoreFixtures.flipBit(table, offset);
    }
    // A full scan does not read the key filter or the table properties.
    assertThat(detectedCount).isGreaterThan(20);
  }

  @Test
  void checksumDetectsWrongKeyAndCorruptValue() {
    byte[] key = RowKeys.numbered(PREFIX, 17);
    byte[] value = Checksum.prepend(key, new byte[] {1, 2, 3});
    assertThat(Checksum.verifyAndStrip(key, value)).containsExactly(1, 2, 3);
    assertThat(Checksum.verifyAndStrip(RowKeys.numbered(PREFIX, 18), value)).isNull();
    assertThat(RowKeys.describe(key)).isEqualTo("home-alpha #17");
    for (int offset = 0; offset < value.length; offset++) {
      byte[] corruptBytes = value.clone();
      corruptBytes[offset] ^= 1;
      assertThat(Checksum.verifyAndStrip(key, corruptBytes)).as("byte %d", offset).isNull();
    }
  }
}
