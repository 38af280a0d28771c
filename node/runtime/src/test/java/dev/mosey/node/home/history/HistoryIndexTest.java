package dev.mosey.node.home.history;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.postgres.PostgresStore;
import dev.mosey.node.store.postgres.SharedDatabase;
import dev.mosey.node.store.postgres.WriterLease;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HistoryIndexTest {
  private static final List<String> STATES = List.of("done", "failed", "cancelled", "lost");

  @TempDir Path directory;
  private RocksStore rocks;
  private BooksStore books;
  private HistoryStore store;
  private long rowsRead;

  @BeforeEach
  void open() {
    rocks =
        RocksStore.open(
            directory,
            settings("books.queue-bytes-max = 2 MiB").books(),
            DiskSpaceMonitor.unlimited(),
            false);
    use(rocks);
  }

  @AfterEach
  void close() {
    rocks.close();
  }

  /** Opens the history on a wrapper that counts lookups, seeks and visited rows. */
  @SuppressWarnings("unchecked") // The last parameter of both scans has this type.
  private void use(BooksStore engine, String... config) {
    books =
        (BooksStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {BooksStore.class},
                (proxy, method, arguments) -> {
                  rowsRead++;
                  if (method.getName().startsWith("scan")) {
                    BiPredicate<byte[], byte[]> counter = (key, value) -> ++rowsRead > 0;
                    arguments[3] = counter.and((BiPredicate<byte[], byte[]>) arguments[3]);
                  }
                  return method.invoke(engine, arguments);
                });
    store = new HistoryStore(books, ALPHA, settings(config).books());
  }

  private static HistoryRow row(
      long job, int task, String state, long endedMillis, Map<String, Object> details) {
    ProcessId id = new ProcessId(ALPHA, job, task);
    Map<String, Object> fields = new HashMap<>(details);
    fields.putAll(Map.of("id", id, "state", state, "ended", Instant.ofEpochMilli(endedMillis)));
    return HistoryRow.withoutFiles(id, endedMillis, Json.parse(Json.bytes(fields), JobView.class));
  }

  private static HistoryRow job(
      long job, String user, String name, String state, long endedMillis) {
    return row(
        job,
        -1,
        state,
        endedMillis,
        Map.of("user", user, "name", name, "number", 2_000_000 + 100_000 * job));
  }

  private static HistoryRow task(long job, int task, String state, long endedMillis) {
    return row(
        job,
        task,
        state,
        endedMillis,
        Map.of("cpu_seconds", 1.5, "started", Instant.ofEpochMilli(endedMillis - 1)));
  }

  private static List<HistoryRow> array(
      String user, String name, long endedMillis, List<HistoryRow> tasks) {
    Map<String, Long> counts =
        tasks.stream()
            .collect(Collectors.groupingBy(task -> task.view().state(), Collectors.counting()));
    List<HistoryRow> rows = new ArrayList<>(tasks);
    rows.add(
        row(
            tasks.getFirst().id().job(),
            -1,
            tasks.getFirst().view().state(),
            endedMillis,
            Map.of(
                "user", user, "name", name, "array", "0-" + (tasks.size() - 1), "tasks", counts)));
    return rows;
  }

  /** Returns an array in which only task 7 failed. */
  private static List<HistoryRow> largeArray(long job, int size) {
    return array(
        "ann",
        "sweep",
        10 * job,
        IntStream.range(0, size)
            .mapToObj(index -> task(job, index, index == 7 ? "failed" : "done", 10 * job))
            .toList());
  }

  private void put(List<HistoryRow> rows) {
    store.put(rows.stream().map(HistoryRow::toEntry).toList(), store.position() + 1, true).join();
  }

  private JobHistory history() {
    return new JobHistory(store, ALPHA);
  }

  private JobView find(long job) {
    return history().withTotals(history().find(new ProcessId(ALPHA, job, -1)).orElseThrow());
  }

  private static HomeQuery query(boolean tasks, String user, String name, State... states) {
    return new HomeQuery(Set.of(states), user, tasks, true, true, null, null, 3, null, name);
  }

  private List<String> listAll(HomeQuery query, List<HistoryRow> unprojected) {
    List<String> ids = new ArrayList<>();
    String cursor = null;
    do {
      JobHistory.HistoryPage page =
          history().list(query.withPage(cursor, 3), unprojected, List.of());
      page.views().forEach(view -> ids.add(view.id()));
      cursor = page.next().orElse(null);
    } while (cursor != null);
    return ids;
  }

  @Test
  void arrayTimeOmitsOutagesAndWaitForRetry() {
    List<HistoryRow> tasks = new ArrayList<>();
    // Each of 20 pairs of overlapping tasks takes 3 s. An hour passes after the tenth pair.
    for (int i = 39; i >= 0; i--) {
      long startMillis = 1_000 + i / 2 * 3_001L + i % 2 * 1_000L + i / 20 * 3_600_000L;
      tasks.add(
          row(
              1,
              i,
              "failed",
              startMillis + 2_000,
              Map.of("started", Instant.ofEpochMilli(startMillis))));
    }
    put(array("ann", "sweep", tasks.getFirst().endedAtMillis(), tasks));
    assertThat(find(1).runSeconds()).isBetween(60.0, 60.02);

    HistoryRow retry =
        row(1, 0, "done", 9_005_000, Map.of("started", Instant.ofEpochMilli(9_000_000)));
    put(array("ann", "sweep", 9_005_000, List.of(retry)));
    assertThat(find(1).runSeconds()).isBetween(65.0, 65.02);
  }

  @Test
  void readsFewRowsOfLargeHistory() {
    checkRowsRead();
  }

  @Test
  void readsFewRowsAndMigratesOnPostgres() throws IOException {
    try (PostgresServer server = PostgresServer.start();
        SharedDatabase database = SharedDatabase.open(server.freshSchema(Duration.ofMinutes(1)));
        PostgresStore postgres =
            PostgresStore.open(
                database,
                ALPHA,
                new WriterLease.Candidate(ALPHA, "test"),
                settings().books(),
                Duration.ofMinutes(1),
                new Random(1))) {
      use(postgres);
      checkRowsRead();
      putAsReleased(List.of(job(1, "bob", "old", "done", 11)));
      finishIndex();
      assertThat(listAll(query(false, "bob", "old", State.DONE), List.of()))
          .containsExactly("alpha.1");
      assertThat(find(200).cpuSeconds()).isEqualTo(450);
    }
  }

  private void checkRowsRead() {
    put(List.of(job(1, "bob", "old", "failed", 10)));
    for (int job = 10; job <= 50; job += 10) {
      addJobsAndArray(job - 8, job, 20);
    }
    assertThat(store.isIndexed()).isTrue();
    List<Long> small = rowsReadPerQuery();
    addJobsAndArray(51, 200, 300);
    assertThat(rowsReadPerQuery()).isEqualTo(small);
    rowsRead = 0;
    assertThat(history().jobAtOrBelow(2_100_000).orElseThrow().id()).hasToString("alpha.1");
    assertThat(history().tasksByState(find(200)))
        .containsOnlyKeys(State.DONE, State.FAILED)
        .containsEntry(State.FAILED, TaskRangeSet.of(List.of(Run.of(7))));
    assertThat(rowsRead).isLessThan(10);
  }

  private void addJobsAndArray(int firstJob, int arrayJob, int tasks) {
    put(
        IntStream.range(firstJob, arrayJob)
            .mapToObj(job -> job(job, "ann", "new", "done", 10L * job))
            .toList());
    put(largeArray(arrayJob, tasks));
  }

  private List<Long> rowsReadPerQuery() {
    List<Long> counts = new ArrayList<>();
    for (boolean tasks : List.of(false, true)) {
      for (HomeQuery query :
          List.of(
              query(tasks, null, null),
              query(tasks, "bob", null),
              query(tasks, "ann", null),
              query(tasks, null, "old"),
              query(tasks, "bob", "new"),
              query(tasks, null, null, State.FAILED, State.LOST),
              new HomeQuery(
                  Set.of(), null, tasks, true, true, null, Instant.ofEpochMilli(50), 3, null))) {
        rowsRead = 0;
        history().list(query, List.of(), List.of());
        counts.add(rowsRead);
      }
    }
    return counts;
  }

  /** Finish times are random, as after changes of the clock, and half of the jobs are retried. */
  @Test
  void everyFilterAgreesWithFullScan() {
    Random random = new Random(3);
    List<HistoryRow> rows = new ArrayList<>();
    for (int round = 0; round < 60; round++) {
      int job = round % 40 + 1;
      String user = job % 2 == 0 ? "ann" : "bob";
      String name = "n" + random.nextInt(2);
      Supplier<String> state = () -> STATES.get(random.nextInt(4));
      rows.addAll(
          job % 3 == 0
              ? array(
                  user,
                  name,
                  random.nextInt(2, 50),
                  IntStream.range(0, 5)
                      .mapToObj(index -> task(job, index, state.get(), random.nextInt(2, 50)))
                      .toList())
              : List.of(job(job, user, name, state.get(), random.nextInt(2, 50))));
    }
    put(rows.subList(0, 20));
    put(rows.subList(20, rows.size() - 15));
    checkFilters(rows, rows.reversed().subList(0, 20));
    put(rows.subList(rows.size() - 15, rows.size()));
    checkFilters(rows, List.of());
    assertThat(find(3).cpuSeconds()).isEqualTo(7.5);
  }

  private void checkFilters(List<HistoryRow> rows, List<HistoryRow> unprojected) {
    Map<ProcessId, HistoryRow> latest = new HashMap<>();
    rows.forEach(row -> latest.put(row.id(), row));
    for (int bits = 0; bits < 16; bits++) {
      HomeQuery query =
          query(
              (bits & 1) != 0,
              (bits & 2) == 0 ? null : "ann",
              (bits & 4) == 0 ? null : "n1",
              (bits & 8) == 0 ? new State[0] : new State[] {State.FAILED, State.LOST});
      List<String> expected =
          latest.values().stream()
              .filter(
                  row -> query.expandArrays() ? row.view().array() == null : !row.id().isElement())
              .sorted(Comparator.comparing(row -> row.toEntry().key()))
              .map(row ->
                  JobViews.merge(row.view(), latest.get(row.id().jobId().process(-1)).view()))
              .filter(query::matches)
              .map(JobView::id)
              .toList()
              .reversed();
      assertThat(listAll(query, unprojected)).as("%s", query).isNotEmpty().isEqualTo(expected);
    }
  }

  /** Writes the keys of version 0.1, which had no indexes. */
  private void putAsReleased(List<HistoryRow> rows) {
    Commit commit = new Commit();
    byte[] prefix = RowKeys.prefix("alpha");
    for (HistoryRow row : rows) {
      byte[] content = row.toEntry().content();
      commit.put(
          Family.HISTORY,
          ByteBuffer.allocate(19)
              .put(prefix)
              .put((byte) 1)
              .putLong(row.id().job())
              .putInt(row.id().task())
              .array(),
          ByteBuffer.allocate(8 + content.length)
              .putLong(row.endedAtMillis())
              .put(content)
              .array());
      commit.put(
          Family.HISTORY,
          ByteBuffer.allocate(27)
              .put(prefix)
              .put((byte) 2)
              .putLong(row.endedAtMillis())
              .putLong(row.id().job())
              .putInt(row.id().task())
              .array(),
          new byte[0]);
    }
    commit.put(
        Family.META,
        RowKeys.prefix("history-position-alpha"),
        ByteBuffer.allocate(16)
            .putLong(store.position() + 1)
            .putLong(store.count() + rows.size())
            .array());
    books.commit(commit).join();
    store = new HistoryStore(books, ALPHA, settings().books());
  }

  private void finishIndex() {
    assertThat(store.isIndexed()).isFalse();
    while (!store.isIndexed()) {
      store.extendIndex().join();
    }
  }

  @Test
  void indexesReleasedRowsDespiteWritesAndRestart() {
    putAsReleased(largeArray(1, 2500));
    store.extendIndex().join();
    store.extendIndex().join();
    put(
        List.of(
            task(1, 3, "failed", 8),
            task(1, 2400, "failed", 9),
            job(2, "ann", "new", "failed", 20)));
    use(rocks);
    HomeQuery failed = query(true, "ann", null, State.FAILED);
    List<String> expected = List.of("alpha.2", "alpha.1.7", "alpha.1.2400", "alpha.1.3");
    assertThat(listAll(failed, List.of())).isEqualTo(expected);
    assertThat(history().jobAtOrBelow(2_200_000)).isPresent();

    finishIndex();

    rowsRead = 0;
    assertThat(listAll(failed, List.of())).isEqualTo(expected);
    assertThat(rowsRead).isLessThan(40);
    assertThat(find(1)).returns(3750.0, JobView::cpuSeconds).returns(0.003, JobView::runSeconds);
  }

  @Test
  void storesBatchLargerThanWriteQueue() {
    put(largeArray(1, 12_000));
    assertThat(store.count()).isEqualTo(12_001);
  }

  @Test
  void pruningLeavesNoIndexRows() {
    put(largeArray(1, 20));
    put(List.of(job(2, "ann", "a", "failed", 20), job(2, "ann", "b", "lost", 21)));
    put(List.of(job(2, "ann", "c", "done", 22)));
    store.prune(100).join();
    List<byte[]> keys = new ArrayList<>();
    books.scan(Family.HISTORY, new byte[0], new byte[] {-1}, (key, value) -> keys.add(key));
    assertThat(keys).isEmpty();
    assertThat(store.count()).isZero();
  }

  @Test
  void fullHistoryKeepsRetriedOldestJob() {
    use(rocks, "books.history-max = 2");
    put(List.of(job(1, "ann", "a", "failed", 1), job(2, "ann", "a", "done", 2)));
    put(List.of(job(1, "ann", "a", "done", 3), job(3, "ann", "a", "done", 4)));
    assertThat(listAll(query(false, null, null), List.of())).containsExactly("alpha.3", "alpha.1");
  }
}
