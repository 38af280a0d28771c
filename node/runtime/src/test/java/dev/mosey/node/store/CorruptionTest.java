package dev.mosey.node.store;

import static dev.mosey.node.store.Fixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.mosey.node.store.Commit.Family;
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
  private Path books;

  @BeforeEach
  void writeAndLeaveAsACrashDoes() throws IOException {
    Path original = directory.resolve("original");
    books = directory.resolve("books");
    try (RocksStore store = open(original)) {
      for (int i = 1; i <= EVENTS; i++) {
        store.commit(event(i)).join();
      }
      // A clean close would leave nothing to recover from the log.
      Fixtures.copy(original, books);
    }
    Files.deleteIfExists(books.resolve("LOCK"));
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
          RowKeys.after(PREFIX),
          (key, value) -> {
            assertThat(new String(value, StandardCharsets.US_ASCII))
                .startsWith("event " + RowKeys.number(key) + " ");
            return numbers.add(RowKeys.number(key));
          });
      return numbers;
    }
  }

  private Path only(String pattern) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(books, pattern)) {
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
  void theUndamagedCopyIsRecoveredWhole() {
    assertThat(recover(books)).hasSize(EVENTS);
  }

  @Test
  void everyFlippedByteOfTheLogIsFound() throws IOException {
    Path log = only("*.log");
    byte[] good = Files.readAllBytes(log);
    assertThat(good.length).isGreaterThan(EVENTS * 60);
    for (int at = 0; at < good.length; at++) {
      byte[] bad = good.clone();
      bad[at] ^= (byte) (1 << at % 8);
      Files.write(log, bad);
      assertThat(catchThrowable(() -> RocksLogCheck.check(log)))
          .as("byte %d", at)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("corrupt record in " + log);
    }
  }

  @Test
  void everyFlippedByteOfTheManifestIsFound() throws IOException {
    Path manifest = only("MANIFEST-*");
    byte[] good = Files.readAllBytes(manifest);
    for (int at = 0; at < good.length; at++) {
      byte[] bad = good.clone();
      bad[at] ^= (byte) (1 << at % 8);
      Files.write(manifest, bad);
      assertThat(catchThrowable(() -> RocksLogCheck.check(manifest))).as("byte %d", at).isNotNull();
    }
  }

  @Test
  void aStoreWithAFlippedByteInItsLogDoesNotOpen() throws IOException {
    Path log = only("*.log");
    long size = Files.size(log);
    for (long at : new long[] {3, 4, 6, size / 2, size - 70, size - 1}) {
      Fixtures.flip(log, at);
      assertThatThrownBy(() -> open(books).close())
          .isInstanceOf(StoreException.class)
          .hasMessageStartingWith("corrupt record in ")
          .hasMessageContaining(log.getFileName().toString())
          .satisfies(e -> assertThat(((StoreException) e).hint()).contains("--restore-from"));
      Fixtures.flip(log, at);
    }
    assertThat(recover(books)).hasSize(EVENTS);
  }

  /** RocksDB alone would take a changed length in the last block for a torn tail. */
  @Test
  void aTornTailIsAcceptedWhereverItIsTorn() throws IOException {
    Path log = only("*.log");
    byte[] good = Files.readAllBytes(log);
    int lastRecord = good.length - 120;
    for (int length = good.length - 1; length >= lastRecord; length -= 7) {
      Files.write(log, Arrays.copyOf(good, length));
      assertThatCode(() -> RocksLogCheck.check(log)).doesNotThrowAnyException();
    }
    Files.write(log, Arrays.copyOf(good, good.length - 5));
    assertThat(recover(books)).hasSize(EVENTS - 1).startsWith(1L).doesNotContain((long) EVENTS);
  }

  /** A file system may extend a file before it writes the data. */
  @Test
  void aLastRecordWhoseRestIsZerosIsATornTail() throws IOException {
    for (Path file : List.of(only("*.log"), only("MANIFEST-*"))) {
      byte[] good = Files.readAllBytes(file);
      for (int from = good.length - 2; from > good.length - 30; from--) {
        for (int beyond : new int[] {0, 5000}) {
          byte[] torn = Arrays.copyOf(Arrays.copyOf(good, from), good.length + beyond);
          Files.write(file, torn);
          assertThat(RocksLogCheck.check(file)).as("zeros from %d", from).isLessThan(good.length);
        }
      }
      Files.write(file, good);
    }
    Path log = only("*.log");
    byte[] good = Files.readAllBytes(log);
    for (int lost : new int[] {2, 40, 100}) {
      Files.write(log, Arrays.copyOf(Arrays.copyOf(good, good.length - lost), good.length + 9000));
      Path crashed = directory.resolve("crashed-" + lost);
      Fixtures.copy(books, crashed);
      assertThat(recover(crashed)).hasSize(EVENTS - 1).startsWith(1L);
    }
  }

  @Test
  void everyFlippedByteOfATableIsReportedOrWithoutEffect() throws IOException {
    Path flushed = directory.resolve("flushed");
    try (RocksStore store = open(flushed)) {
      for (int i = 1; i <= EVENTS; i++) {
        store.commit(event(i)).join();
      }
      store.flush();
    }
    books = flushed;
    Path table = only("*.sst");
    long size = Files.size(table);
    Random random = new Random(7);
    int reported = 0;
    for (int trial = 0; trial < 40; trial++) {
      long at = random.nextLong(size);
      Fixtures.flip(table, at);
      Throwable failure = catchThrowable(() -> assertThat(recover(flushed)).hasSize(EVENTS));
      if (failure != null) {
        reported++;
        assertThat(failure)
            .as("byte %d", at)
            .isInstanceOf(StoreException.class)
            .hasMessageStartingWith("corrupt record in ")
            .hasMessageContaining(table.getFileName().toString());
      }
      Fixtures.flip(table, at);
    }
    // A full scan does not read the key filter or the table properties.
    assertThat(reported).isGreaterThan(20);
  }

  @Test
  void aValueUnderTheWrongKeyIsReportedByNumber() {
    byte[] key = RowKeys.numbered(PREFIX, 17);
    byte[] value = Checksum.seal(key, new byte[] {1, 2, 3});
    assertThat(Checksum.open(key, value)).containsExactly(1, 2, 3);
    assertThat(Checksum.open(RowKeys.numbered(PREFIX, 18), value)).isNull();
    assertThat(RowKeys.describe(key)).isEqualTo("home-alpha #17");
    for (int at = 0; at < value.length; at++) {
      byte[] bad = value.clone();
      bad[at] ^= 1;
      assertThat(Checksum.open(key, bad)).as("byte %d", at).isNull();
    }
  }
}
