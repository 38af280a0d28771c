package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.ArraySpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HomeRestartTest {
  private static final int FINISHED_ARRAYS = 80;
  private static final int FINISHED_ARRAY_SIZE = 1_000;
  private static final int FINISHED_SINGLE_JOBS = 20_000;
  private static final int PENDING_JOBS = 10_000;

  @TempDir Path directory;

  @Test
  @Tag("long")
  void recovers100kFinishedAnd10kPendingTasks() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, true);
      home.placeOn(beta.id());
      for (int i = 0; i < FINISHED_ARRAYS; i++) {
        home.submit(spec(new ArraySpec(1, FINISHED_ARRAY_SIZE, 1, 0), "true"));
      }
      submit(home, FINISHED_SINGLE_JOBS, "ended");
      awaitAllFinished(home);
      home.placeOn(null);
      submit(home, PENDING_JOBS, "waiting");
    }
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(PENDING_JOBS);
      JobId lastJob =
          new JobId(TestHome.ALPHA, FINISHED_ARRAYS + FINISHED_SINGLE_JOBS + PENDING_JOBS);
      assertThat(home.find(lastJob)).isPresent();
      ConditionWait.until(() -> home.store.history().count() > 0);
    }
  }

  @Test
  void savesSnapshotLargerThanWriteQueueAndTrimsJournal() {
    String[] smallQueueConfig = {"books.queue-bytes-max = 5 MiB"};
    HomeSettings frequentSnapshots = TestSettings.with(settings -> settings.snapshotRecords(50));
    try (TestHome home =
        new TestHome(directory, frequentSnapshots, UnaryOperator.identity(), smallQueueConfig)) {
      home.awaitOpen();
      for (int i = 100; i < 500; i++) {
        home.submit(spec("echo", String.valueOf(i).repeat(10_000)));
      }
      home.stop();
      assertThat(countJournalRecords(home)).isLessThan(200);
    }
    try (TestHome home = new TestHome(directory, smallQueueConfig)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(400);
      assertThat(home.find(new JobId(TestHome.ALPHA, 400)).orElseThrow().command())
          .containsExactly("echo", "499".repeat(10_000));
    }
  }

  @Test
  void acceptsJobsWhileSnapshotIsBeingSaved() {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    try (TestHome home = openWithFrequentSnapshots()) {
      CompletableFuture<Void> blockedRead = home.store.books().readAfterWrites(gate::join);
      try {
        submitSequentially(home, 35);
        assertThat(countJournalRecords(home)).isEqualTo(home.journal.recordCount.get());
      } finally {
        gate.complete(null);
      }
      blockedRead.join();
      ConditionWait.until(() -> countJournalRecords(home) < home.journal.recordCount.get());
    }
    assertPendingAfterRestart(35);
  }

  @Test
  void keepsWholeJournalIfSnapshotsFail() {
    try (TestHome home = openWithFrequentSnapshots()) {
      home.failsBackgroundReads = true;
      submitSequentially(home, 35);
      home.stop();
      assertThat(countJournalRecords(home)).isEqualTo(home.journal.recordCount.get());
    }
    assertPendingAfterRestart(35);
  }

  @Test
  void savesFinalSnapshotIfStoppedDuringEarlierOne() {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    try (TestHome home = openWithFrequentSnapshots()) {
      CompletableFuture<Void> blockedRead = home.store.books().readAfterWrites(gate::join);
      CompletableFuture<Void> stop;
      try {
        submitSequentially(home, 15);
        int recordCount = home.journal.recordCount.get();
        stop = CompletableFuture.runAsync(home::stop);
        ConditionWait.until(() -> countJournalRecords(home) > recordCount);
        assertThat(stop).isNotDone();
      } finally {
        gate.complete(null);
      }
      CompletableFuture.allOf(blockedRead, stop).join();
      assertThat(countJournalRecords(home)).isEqualTo(1);
    }
    assertPendingAfterRestart(15);
  }

  @Test
  void keepsJobsSubmittedAfterJournalWasFullyTrimmed() {
    for (int run = 0; run < 4; run++) {
      try (TestHome home = new TestHome(directory)) {
        home.awaitOpen();
        assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(run);
        home.submit(spec("true"));
        if (run % 2 == 0) {
          home.stop();
          assertThat(countJournalRecords(home)).isEqualTo(1);
        }
      }
    }
  }

  /** The home has one thread for reads and snapshots, so a blocked read delays the snapshots. */
  private TestHome openWithFrequentSnapshots() {
    HomeSettings settings = TestSettings.with(builder -> builder.snapshotRecords(10));
    TestHome home =
        new TestHome(directory, settings, UnaryOperator.identity(), "books.readers = 1");
    home.awaitOpen();
    return home;
  }

  private void assertPendingAfterRestart(int count) {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(count);
    }
  }

  /** Awaits each reply, so that each job gets its own journal record. */
  private static void submitSequentially(TestHome home, int count) {
    for (int i = 0; i < count; i++) {
      home.submit(spec("true"));
    }
  }

  /** Times out only if no task finishes, because the total time depends on the machine. */
  private static void awaitAllFinished(TestHome home) {
    while (true) {
      long remaining = home.read(HomeView::liveTaskCount);
      if (remaining == 0) {
        return;
      }
      ConditionWait.until(() -> home.read(HomeView::liveTaskCount) < remaining);
    }
  }

  private static int countJournalRecords(TestHome home) {
    int[] count = {0};
    byte[] prefix = RowKeys.prefix("home-alpha");
    home.store
        .books()
        .scan(
            Family.EVENTS,
            prefix,
            RowKeys.upperBound(prefix),
            (key, value) -> count[0]++ < Integer.MAX_VALUE);
    return count[0];
  }

  private static void submit(TestHome home, int count, String keyPrefix) {
    List<CompletionStage<BooksReply>> replies = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      replies.add(home.executeAsync(new BooksCommand.Submit(keyPrefix + i, spec("true"), false)));
      if (replies.size() == 5_000) {
        replies.forEach(TestHome::join);
        replies.clear();
      }
    }
    replies.forEach(TestHome::join);
  }
}
