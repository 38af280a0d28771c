package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.ALPHA;
import static dev.mosey.node.home.TestHome.spec;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.StoreConversion;
import dev.mosey.node.store.StoreConversion.Totals;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests converting job records from the embedded store to PostgreSQL and back. */
class StoreConversionTest {
  private static final int FINISHED_JOBS = 60;
  private static final int PENDING_JOBS = 20;

  private static PostgresServer server;

  @TempDir Path directory;
  private final List<JobId> finishedJobs = new ArrayList<>();
  private final List<JobId> pendingJobs = new ArrayList<>();
  private SharedSettings sharedSettings;
  private Blob blob;

  @BeforeAll
  static void startServer() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  private TestHome startHome(NodeStore store) {
    return new TestHome(store, TestHome.SETTINGS, UnaryOperator.identity());
  }

  private Map<String, Totals> convert(boolean toDatabase) {
    return StoreConversion.run(
        directory, ALPHA, StoreFixtures.settings(), sharedSettings, toDatabase, new Random(5));
  }

  @Test
  void convertsAllDataToDatabaseAndBack() {
    sharedSettings = server.freshSchema(Duration.ofSeconds(30));
    BooksId originalId = populateStore();
    Map<String, Totals> exportCounts = convert(true);
    assertThat(exportCounts.get("history").count()).isGreaterThanOrEqualTo(2 * FINISHED_JOBS);
    assertThat(exportCounts.get("events").count() + exportCounts.get("snapshots").count())
        .isPositive();
    assertThat(exportCounts.get("blobs")).isEqualTo(new Totals(1, blob.bytes()));
    assertThat(exportCounts.get("output").count()).isPositive();

    assertThatThrownBy(() -> StoreFixtures.open(directory))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("were moved to the 'postgresql' store");
    assertThatThrownBy(() -> convert(true))
        .hasMessageContaining("are no longer in the data directory");
    BooksId databaseId = verifyStore(StoreFixtures.openShared(directory, sharedSettings));
    assertThat(databaseId.succeeds(originalId)).isTrue();
    assertThat(originalId.succeeds(databaseId)).isFalse();

    Map<String, Totals> importCounts = convert(false);
    assertThat(importCounts.get("history")).isEqualTo(exportCounts.get("history"));
    assertThatThrownBy(
            () -> StoreFixtures.openShared(directory.resolve("elsewhere"), sharedSettings))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("were moved to the 'embedded' store");
    BooksId embeddedId = verifyStore(StoreFixtures.open(directory));
    assertThat(embeddedId.succeeds(databaseId)).isTrue();
    assertThat(databaseId.succeeds(embeddedId)).isFalse();
  }

  private BooksId populateStore() {
    try (TestHome home = startHome(StoreFixtures.open(directory))) {
      BooksId books = home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, true);
      home.placeOn(beta.id());
      for (int i = 0; i < FINISHED_JOBS; i++) {
        finishedJobs.add(home.submit(spec("true")));
      }
      ConditionWait.until(() -> home.read(HomeView::liveTaskCount) == 0);
      ConditionWait.until(() -> home.store.reopenHistory().count() == FINISHED_JOBS);
      home.placeOn(null);
      for (int i = 0; i < PENDING_JOBS; i++) {
        pendingJobs.add(home.submit(spec("true")));
      }
      ProcessId processId = finishedJobs.getFirst().process(ProcessId.SINGLE);
      home.store.output().append(processId, 1, OutputStore.STDOUT, 0, "hello".getBytes(UTF_8));
      home.store.output().sync();
      blob = home.store.blobs().put(new byte[300_000]);
      return books;
    }
  }

  private BooksId verifyStore(NodeStore store) {
    try (TestHome home = startHome(store)) {
      BooksId books = home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(PENDING_JOBS);
      assertThat(pendingJobs).allSatisfy(job -> assertThat(home.stateOf(job)).isEqualTo("waiting"));
      assertThat(finishedJobs)
          .allMatch(job -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());
      ProcessId processId = finishedJobs.getFirst().process(ProcessId.SINGLE);
      assertThat(store.output().read(processId, OutputStore.STDOUT, 0, 100).bytes())
          .asString(UTF_8)
          .isEqualTo("hello");
      store.blobs().verify(blob.sha256());
      return books;
    }
  }

  @Test
  void refusesToOpenTargetUntilInterruptedConversionIsRerun() {
    sharedSettings = server.freshSchema(Duration.ofSeconds(30));
    populateStore();
    convert(true);
    // Simulate a conversion that was interrupted before its last step.
    StoreFixtures.markConversionIncomplete(directory, sharedSettings);
    assertThatThrownBy(() -> StoreFixtures.openShared(directory, sharedSettings))
        .hasMessageContaining("conversion of the job records of alpha is incomplete");
    convert(true);
    verifyStore(StoreFixtures.openShared(directory, sharedSettings));
  }

  @Test
  void refusesToIgnoreLocalRecordsOrOverwriteDatabaseRecords() {
    sharedSettings = server.freshSchema(Duration.ofSeconds(30));
    populateStore();
    assertThatThrownBy(() -> StoreFixtures.openShared(directory, sharedSettings))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("has job records that are not in the database");
    try (TestHome otherHome =
        startHome(StoreFixtures.openShared(directory.resolve("other"), sharedSettings))) {
      otherHome.awaitOpen();
    }
    assertThatThrownBy(() -> convert(true))
        .hasMessageContaining("the database already holds job records of alpha");
    verifyStore(StoreFixtures.open(directory));
  }
}
