package dev.mosey.node.store.rocks;

import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.disk.Ballast;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.GroupCommitWriter;
import dev.mosey.node.store.table.RowKeys;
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

  private RocksStore open(String... configLines) {
    return RocksStore.open(
        directory.resolve("books"),
        settings(configLines).books(),
        DiskSpaceMonitor.unlimited(),
        true);
  }

  private static Commit event(long number) {
    return new Commit()
        .put(
            Family.EVENTS,
            RowKeys.numbered(PREFIX, number),
            ("event " + number).getBytes(StandardCharsets.UTF_8));
  }

  private static List<Long> scanNumbers(RocksStore store, long from, long to, boolean descending) {
    List<Long> numbers = new ArrayList<>();
    byte[] startKey = RowKeys.numbered(PREFIX, from);
    byte[] endKey = RowKeys.numbered(PREFIX, to);
    if (descending) {
      store.scanReverse(
          Family.EVENTS, startKey, endKey, (key, value) -> numbers.add(RowKeys.number(key)));
    } else {
      store.scan(Family.EVENTS, startKey, endKey, (key, value) -> numbers.add(RowKeys.number(key)));
    }
    return numbers;
  }

  @Test
  void readsCommittedDataAfterReopen() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 5; i++) {
        store.commit(event(i)).join();
      }
      store.commit(new Commit().delete(Family.EVENTS, RowKeys.numbered(PREFIX, 2))).join();
    }
    try (RocksStore store = open()) {
      assertThat(scanNumbers(store, 0, 100, false)).containsExactly(1L, 3L, 4L, 5L);
      assertThat(scanNumbers(store, 3, 5, false)).containsExactly(3L, 4L);
      assertThat(scanNumbers(store, 3, 5, true)).containsExactly(4L, 3L);
      assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 5)))
          .hasValueSatisfying(
              value -> assertThat(new String(value, StandardCharsets.UTF_8)).isEqualTo("event 5"));
      assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 2))).isEmpty();
    }
  }

  @Test
  void rangeDeleteExcludesEndKey() {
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
      assertThat(scanNumbers(store, 0, 100, false)).containsExactly(1L, 4L, 5L);
    }
  }

  @Test
  void acknowledgesEachCommitAfterSync() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 200; i++) {
        long syncsBefore = store.syncCount();
        AtomicLong syncsAtAck = new AtomicLong(-1);
        store.commit(event(i)).thenRun(() -> syncsAtAck.set(store.syncCount())).join();
        assertThat(syncsAtAck.get()).as("commit %d", i).isGreaterThan(syncsBefore);
      }
    }
  }

  @Test
  void concurrentCommitsShareSyncs() {
    try (RocksStore store = open()) {
      long syncsBefore = store.syncCount();
      List<CompletableFuture<Void>> futures = new ArrayList<>();
      for (int i = 1; i <= 10_000; i++) {
        futures.add(store.commit(event(i)));
      }
      futures.forEach(CompletableFuture::join);
      assertThat(store.syncCount() - syncsBefore).isBetween(1L, 2_000L);
      assertThat(scanNumbers(store, 0, 20_000, false)).hasSize(10_000);
    }
  }

  @Test
  void readAfterBarrierSeesEarlierCommits() {
    try (RocksStore store = open()) {
      for (int i = 1; i <= 1000; i++) {
        var _ = store.commit(event(i));
      }
      assertThat(store.readAfterWrites(() -> scanNumbers(store, 0, 2000, false)).join())
          .hasSize(1000);
    }
  }

  @Test
  void rejectsCommitBeyondQueueLimitAndStaysUsable() {
    try (RocksStore store = open("books.queue-bytes-max = 10000")) {
      Commit largeCommit = new Commit().put(Family.META, RowKeys.prefix("large"), new byte[20_000]);
      assertThatThrownBy(() -> store.commit(largeCommit).join())
          .hasCauseInstanceOf(StoreException.class)
          .hasMessageContaining("the store is busy");
      store.commit(event(1)).join();
      assertThat(store.fatalError()).isNotDone();
    }
  }

  @Test
  void rejectsSecondOpen() {
    try (RocksStore store = open()) {
      assertThatThrownBy(this::open)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("is in use by another process");
      store.commit(event(1)).join();
    }
  }

  @Test
  void rejectsOperationsAfterClose() {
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
  void stopsWritingWithoutRetryAfterFailedWrite() {
    AtomicLong attempts = new AtomicLong();
    var sink =
        new GroupCommitWriter.Sink() {
          @Override
          public void admit(long bytes) {}

          @Override
          public void write(List<Commit> group) {
            attempts.incrementAndGet();
            throw StoreException.full("disk");
          }
        };
    try (GroupCommitWriter writer = new GroupCommitWriter("books", sink, settings().books())) {
      assertThatThrownBy(() -> writer.write(event(1)).join()).hasMessageContaining("disk full");
      assertThat(writer.fatalError())
          .succeedsWithin(Duration.ofSeconds(10))
          .extracting(StoreException::kind)
          .isEqualTo(StoreException.Kind.FULL);
      for (int i = 0; i < 3; i++) {
        assertThatThrownBy(() -> writer.write(event(2)).join())
            .hasMessageContaining("stopped accepting writes after an error: disk full");
      }
    }
    assertThat(attempts).hasValue(1);
  }

  @Test
  void groupsDeferrableCommitWithNextCommit() {
    List<Integer> groupSizes = new CopyOnWriteArrayList<>();
    var sink =
        new GroupCommitWriter.Sink() {
          @Override
          public void admit(long bytes) {}

          @Override
          public void write(List<Commit> group) {
            groupSizes.add(group.size());
          }
        };
    try (GroupCommitWriter writer =
        new GroupCommitWriter("books", sink, settings("books.patience = 1s").books())) {
      CompletableFuture<Void> deferredCommit = writer.write(event(1).deferrable());
      writer.write(event(2)).join();
      deferredCommit.join();
      assertThat(groupSizes).containsExactly(2);
      // With no later commit, the deferred commit is written alone.
      writer.write(event(3).deferrable()).join();
      assertThat(groupSizes).containsExactly(2, 1);
    }
  }

  @Test
  void rejectsWriteOnFullDiskAndResumesWhenSpaceIsFreed() {
    AtomicBoolean isDiskFull = new AtomicBoolean(true);
    DiskSpaceMonitor spaceMonitor =
        new DiskSpaceMonitor(
            () -> isDiskFull.get() ? 0 : Long.MAX_VALUE,
            System::nanoTime,
            new Ballast(directory.resolve("ballast"), 0, new Random(1)),
            new StoreSettings.Space(0, 10, 10, 10));
    try (RocksStore store =
        RocksStore.open(directory.resolve("books"), settings().books(), spaceMonitor, false)) {
      assertThatThrownBy(() -> store.commit(event(1)).join())
          .hasMessageContaining("disk full: suspended writes to");
      isDiskFull.set(false);
      store.commit(event(2)).join();
      assertThat(scanNumbers(store, 0, 10, false)).containsExactly(2L);
    }
  }
}
