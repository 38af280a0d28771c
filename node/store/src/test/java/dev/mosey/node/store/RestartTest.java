package dev.mosey.node.store;

import static dev.mosey.node.store.StoreFixtures.open;
import static dev.mosey.node.store.StoreFixtures.processId;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.HistoryKey;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.store.table.HistoryWindow;
import dev.mosey.node.store.table.RowKeys;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestartTest {
  private static final int FINISHED_JOBS = 100_000;
  private static final int PENDING_JOBS = 10_000;
  private static final int BATCH_SIZE = 1000;

  @TempDir Path directory;

  @Test
  @Tag("long")
  void opens100kFinishedAnd10kPendingJobs() {
    byte[] snapshot = new byte[PENDING_JOBS * 400];
    new Random(1).nextBytes(snapshot);
    byte[] key = RowKeys.numbered(RowKeys.prefix("home-alpha"), 1);
    try (NodeStore store = open(directory.resolve("data"))) {
      for (long firstJob = 1; firstJob <= FINISHED_JOBS; firstJob += BATCH_SIZE) {
        List<HistoryStore.Entry> batch =
            LongStream.range(firstJob, firstJob + BATCH_SIZE)
                .mapToObj(job -> new HistoryStore.Entry(processId(job), job, new byte[300]))
                .toList();
        CompletableFuture<Void> historyWrite = store.history().put(batch, firstJob, true);
        for (HistoryStore.Entry entry : batch) {
          store.output().append(entry.processId(), 1, OutputStore.STDOUT, 0, new byte[60]);
        }
        historyWrite.join();
      }
      store.output().sync();
      store.books().commit(new Commit().put(Family.SNAPSHOTS, key, snapshot)).join();
    }
    try (NodeStore store = open(directory.resolve("data"))) {
      assertThat(store.books().get(Family.SNAPSHOTS, key)).contains(snapshot);
      assertThat(store.history().count()).isEqualTo(FINISHED_JOBS);
      HistoryWindow page = new HistoryWindow(HistoryKey.at(0), HistoryKey.at(Long.MAX_VALUE), 100);
      store.history().collect(page);
      assertThat(page.newestFirst().getFirst().job()).isEqualTo(FINISHED_JOBS);
      assertThat(store.output().processes()).hasSize(FINISHED_JOBS);
      assertThat(store.output().read(processId(FINISHED_JOBS / 2), 1, 0, 99).bytes()).hasSize(60);
    }
  }
}
