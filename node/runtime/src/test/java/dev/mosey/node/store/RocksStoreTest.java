package dev.mosey.node.store;

import static dev.mosey.node.store.Fixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.Commit.Family;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RocksStoreTest {
  private static final byte[] PREFIX = RowKeys.prefix("home-alpha");

  @TempDir Path directory;

  private RocksStore open(String... lines) {
    return RocksStore.open(
        directory.resolve("books"), settings(lines).books(), DiskSpaceMonitor.unlimited(), true);
  }

  private static Commit event(long number) {
    return new Commit()
        .put(
            Family.EVENTS,
            RowKeys.numbered(PREFIX, number),
            ("event " + number).getBytes(StandardCharsets.UTF_8));
  }

  private static List<Long> numbers(RocksStore store, long from, long to, boolean down) {
    List<Long> numbers = new ArrayList<>();
    byte[] first = RowKeys.numbered(PREFIX, from);
    byte[] end = RowKeys.numbered(PREFIX, to);
    if (down) {
      store.scanDown(Family.EVENTS, first, end, (key, value) -> numbers.add(RowKeys.number(key)));
    } else {
      store.scan(Family.EVENTS, first, end, (key, value) -> numbers.add(RowKeys.number(key)));
    }
    return numbers;
  }

  @Test
  void findsAgainWhatWasCommittedBeforeTheLastClose() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 5; i++) {
        store.commit(event(i)).join();
      }
      store.commit(new Commit().delete(Family.EVENTS, RowKeys.numbered(PREFIX, 2))).join();
    }
    try (RocksStore store = open()) {
      assertThat(numbers(store, 0, 100, false)).containsExactly(1L, 3L, 4L, 5L);
      assertThat(numbers(store, 3, 5, false)).containsExactly(3L, 4L);
      assertThat(numbers(store, 3, 5, true)).containsExactly(4L, 3L);
      assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 5)))
          .hasValueSatisfying(
              value -> assertThat(new String(value, StandardCharsets.UTF_8)).isEqualTo("event 5"));
      assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 2))).isEmpty();
    }
  }

  @Test
  void aRangeIsDeletedWithoutItsEnd() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 5; i++) {
        store.commit(event(i)).join();
      }
      store
          .commit(
              new Commit()
                  .deleteRange(
                      Family.EVENTS, RowKeys.numbered(PREFIX, 2), RowKeys.numbered(PREFIX, 4)))
          .join();
      assertThat(numbers(store, 0, 100, false)).containsExactly(1L, 4L, 5L);
    }
  }

  @Test
  void everyAcknowledgementFollowsASyncOfItsOwnWrite() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 200; i++) {
        long before = store.syncs();
        AtomicLong seen = new AtomicLong(-1);
        store.commit(event(i)).thenRun(() -> seen.set(store.syncs())).join();
        assertThat(seen.get()).as("commit %d", i).isGreaterThan(before);
      }
    }
  }

  @Test
  void manyInFlightShareOneSync() {
    try (RocksStore store = open()) {
      long before = store.syncs();
      List<CompletableFuture<Void>> all = new ArrayList<>();
      for (int i = 1; i <= 10_000; i++) {
        all.add(store.commit(event(i)));
      }
      all.forEach(CompletableFuture::join);
      assertThat(store.syncs() - before).isBetween(1L, 2_000L);
      assertThat(numbers(store, 0, 20_000, false)).hasSize(10_000);
    }
  }

  @Test
  void whatComesAfterABarrierSeesWhatWasCommittedBeforeIt() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 1000; i++) {
        CompletableFuture<Void> unused = store.commit(event(i));
      }
      assertThat(store.readAfterWrites(() -> numbers(store, 0, 2000, false)).join()).hasSize(1000);
    }
  }

  @Test
  void tooManyWaitingAreRefusedAndNothingElseSuffers() {
    try (RocksStore store = open("books.queue-bytes-max = 10000")) {
      Commit large = new Commit().put(Family.META, RowKeys.prefix("large"), new byte[20_000]);
      assertThatThrownBy(() -> store.commit(large).join())
          .hasCauseInstanceOf(StoreException.class)
          .hasMessageContaining("the store is busy");
      store.commit(event(1)).join();
      assertThat(store.broken()).isNotDone();
    }
  }

  @Test
  void aSecondOpenerOfTheStoreItselfIsRefused() {
    try (RocksStore store = open()) {
      assertThatThrownBy(this::open)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("is in use by another process");
      store.commit(event(1)).join();
    }
  }

  @Test
  void aClosedStoreSaysSo() {
    RocksStore store = open();
    store.close();
    store.close();
    assertThatThrownBy(() -> store.commit(event(1)).join())
        .isInstanceOf(CompletionException.class)
        .hasMessageContaining("is closed");
    assertThatThrownBy(() -> store.get(Family.META, RowKeys.prefix("x")))
        .hasMessageContaining("is closed");
  }

  @Test
  void afterAFailedWriteNothingIsWrittenAndNothingIsRetried() {
    AtomicLong tries = new AtomicLong();
    var sink =
        new GroupCommitWriter.Sink() {
          @Override
          public void admit(long bytes) {}

          @Override
          public void write(List<Commit> group) {
            tries.incrementAndGet();
            throw StoreException.full("disk", null);
          }
        };
    try (GroupCommitWriter writer = new GroupCommitWriter("books", sink, settings().books())) {
      assertThatThrownBy(() -> writer.write(event(1)).join()).hasMessageContaining("disk full");
      assertThat(writer.broken())
          .succeedsWithin(Duration.ofSeconds(10))
          .extracting(StoreException::kind)
          .isEqualTo(StoreException.Kind.FULL);
      for (int i = 0; i < 3; i++) {
        assertThatThrownBy(() -> writer.write(event(2)).join())
            .hasMessageContaining("stopped accepting writes after an error: disk full");
      }
    }
    assertThat(tries).hasValue(1);
  }

  @Test
  void whatNobodyWaitsForIsSyncedWithWhatComesNext() {
    List<Integer> groups = new CopyOnWriteArrayList<>();
    var sink =
        new GroupCommitWriter.Sink() {
          @Override
          public void admit(long bytes) {}

          @Override
          public void write(List<Commit> group) {
            groups.add(group.size());
          }
        };
    try (GroupCommitWriter writer =
        new GroupCommitWriter("books", sink, settings("books.patience = 1s").books())) {
      CompletableFuture<Void> waits = writer.write(event(1).unhurried());
      writer.write(event(2)).join();
      waits.join();
      assertThat(groups).containsExactly(2);
      // With no later commit, the deferred commit is written alone.
      writer.write(event(3).unhurried()).join();
      assertThat(groups).containsExactly(2, 1);
    }
  }

  @Test
  void aDiskFoundFullBeforeWritingIsRefusedAndLaterWritesGoOn() {
    AtomicBoolean full = new AtomicBoolean(true);
    DiskSpaceMonitor space =
        new DiskSpaceMonitor(
            () -> full.get() ? 0 : Long.MAX_VALUE,
            System::nanoTime,
            new Ballast(directory.resolve("ballast"), 0, new Random(1)),
            new StoreSettings.Space(0, 10, 10, 10));
    try (RocksStore store =
        RocksStore.open(directory.resolve("books"), settings().books(), space, false)) {
      assertThatThrownBy(() -> store.commit(event(1)).join())
          .hasMessageContaining("disk full: suspended writes to");
      full.set(false);
      store.commit(event(2)).join();
      assertThat(numbers(store, 0, 10, false)).containsExactly(2L);
    }
  }
}
