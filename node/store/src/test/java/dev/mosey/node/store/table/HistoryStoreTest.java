package dev.mosey.node.store.table;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.HistoryStore.Entry;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HistoryStoreTest {
  @TempDir Path directory;
  private RocksStore store;

  @BeforeEach
  void open() {
    store =
        RocksStore.open(
            directory.resolve("books"), settings().books(), DiskSpaceMonitor.unlimited(), false);
  }

  @AfterEach
  void close() {
    store.close();
  }

  private HistoryStore openHistory(String... configLines) {
    return new HistoryStore(store, ALPHA, settings(configLines).books());
  }

  private static Entry finishedEntry(long job, long endedAtMillis) {
    return new Entry(processId(job), endedAtMillis, new byte[] {(byte) job});
  }

  private static List<Long> listJobNumbers(HistoryStore history, int pageSize) {
    List<Long> jobs = new ArrayList<>();
    HistoryKey before = HistoryKey.at(Long.MAX_VALUE);
    HistoryWindow window;
    do {
      window = new HistoryWindow(HistoryKey.at(0), before, pageSize);
      history.collect(window);
      window.newestFirst().forEach(key -> jobs.add(key.job()));
      before = HistoryKey.parse(window.floor().toString());
    } while (window.isFull());
    return jobs;
  }

  @Test
  void listsNewestFirstForAnyPageSize() {
    HistoryStore history = openHistory();
    history
        .put(
            List.of(
                finishedEntry(3, 30),
                finishedEntry(1, 50),
                finishedEntry(2, 40),
                finishedEntry(9, 40)),
            4,
            true)
        .join();
    for (int size = 1; size <= 6; size++) {
      assertThat(listJobNumbers(history, size))
          .as("page of %d", size)
          .containsExactly(1L, 9L, 2L, 3L);
    }
    assertThat(history.get(processId(2)).orElseThrow().content()).containsExactly(2);
    assertThat(history.get(processId(2)).orElseThrow().endedAtMillis()).isEqualTo(40);
    assertThat(history.get(processId(7))).isEmpty();
    assertThat(history.count()).isEqualTo(4);
  }

  @Test
  void repeatedBatchIsIdempotent() {
    HistoryStore history = openHistory();
    history.put(List.of(finishedEntry(1, 10), finishedEntry(2, 20)), 2, true).join();
    history.put(List.of(finishedEntry(1, 10), finishedEntry(2, 20)), 2, true).join();
    history.put(List.of(finishedEntry(1, 99)), 1, true).join();
    assertThat(history.position()).isEqualTo(2);
    assertThat(history.get(processId(1)).orElseThrow().endedAtMillis()).isEqualTo(10);
    // After a crash, the projection may write some entries again.
    history
        .put(List.of(finishedEntry(2, 25), finishedEntry(3, 30), finishedEntry(3, 30)), 5, true)
        .join();
    assertThat(listJobNumbers(history, 10)).containsExactly(3L, 2L, 1L);
    assertThat(history.count()).isEqualTo(3);
    HistoryStore reopened = openHistory();
    assertThat(reopened.position()).isEqualTo(5);
    assertThat(reopened.count()).isEqualTo(3);
    assertThat(reopened.get(processId(2)).orElseThrow().endedAtMillis()).isEqualTo(25);
  }

  @Test
  void prunesByAgeAndCount() {
    HistoryStore history = openHistory("books.history-max = 3");
    history
        .put(
            LongStream.rangeClosed(1, 4).mapToObj(job -> finishedEntry(job, job * 10)).toList(),
            1,
            true)
        .join();
    history.put(List.of(finishedEntry(5, 50)), 2, true).join();
    assertThat(listJobNumbers(history, 10)).containsExactly(5L, 4L, 3L);
    assertThat(history.get(processId(1))).isEmpty();
    assertThat(history.prune(40).join()).isEqualTo(1);
    assertThat(listJobNumbers(history, 10)).containsExactly(5L, 4L);
    assertThat(openHistory().count()).isEqualTo(2);
  }

  @Test
  void prunesMoreThanOneBatch() {
    HistoryStore history = openHistory();
    history
        .put(
            LongStream.rangeClosed(1, 2500).mapToObj(job -> finishedEntry(job, job)).toList(),
            1,
            true)
        .join();
    assertThat(history.prune(2401).join()).isEqualTo(2400);
    assertThat(history.count()).isEqualTo(100);
    assertThat(listJobNumbers(history, 30)).hasSize(100).startsWith(2500L).endsWith(2401L);
  }

  @Test
  void separatesEntriesByArrayTaskAndHome() {
    HistoryStore history = openHistory();
    ProcessId arrayTask = new ProcessId(ALPHA, 1, 3);
    history
        .put(List.of(finishedEntry(1, 10), new Entry(arrayTask, 11, new byte[] {77})), 1, true)
        .join();
    assertThat(history.get(arrayTask).orElseThrow().content()).containsExactly(77);
    NodeName beta = dev.mosey.protocol.id.NodeName.of("beta");
    assertThat(listJobNumbers(new HistoryStore(store, beta, settings().books()), 10)).isEmpty();
    assertThatThrownBy(() -> history.get(new ProcessId(beta, 1, -1)))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> HistoryKey.parse("x")).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void listsOpenEntryUntilReplacedOverwrittenOrPruned() {
    HistoryStore history = openHistory();
    Entry openEntry = new Entry(processId(2), 20, new byte[] {2}, true);
    history
        .put(
            List.of(
                finishedEntry(1, 10), openEntry, new Entry(processId(3), 30, new byte[] {3}, true)),
            1,
            true)
        .join();
    assertThat(openHistory().openEntries())
        .extracting(entry -> entry.processId().job())
        .containsExactly(2L, 3L);
    history.replace(new Entry(processId(2), 20, new byte[] {9}), finishedEntry(2, 20)).join();
    assertThat(history.openEntries())
        .as("the expected entry did not match, so nothing was replaced")
        .hasSize(2);
    history.replace(openEntry, new Entry(processId(2), 20, new byte[] {7})).join();
    assertThat(history.get(processId(2)).orElseThrow().content()).containsExactly(7);
    assertThat(history.openEntries()).hasSize(1);
    history.put(List.of(finishedEntry(3, 31)), 2, true).join();
    assertThat(history.openEntries()).isEmpty();
    history.put(List.of(openEntry), 3, true).join();
    assertThat(history.prune(1000).join()).isEqualTo(3);
    assertThat(history.openEntries()).isEmpty();
    assertThat(listJobNumbers(history, 10)).isEmpty();
  }
}
