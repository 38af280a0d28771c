package dev.mosey.node.home.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HistoryTotalsTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final HistoryTotals.Limits LARGE_LIMITS =
      new HistoryTotals.Limits(10_000, 1 << 20);
  private static final long DAY_MILLIS = 86_400_000L;

  @TempDir Path directory;
  private NodeStore store;

  @BeforeEach
  void open() {
    store = StoreFixtures.open(directory);
  }

  @AfterEach
  void close() {
    store.close();
  }

  /**
   * Builds a history row. For the job row of an array, {@code taskCounts} holds the task counts by
   * state; otherwise it is null.
   */
  private static HistoryRow row(
      ProcessId id, String user, State state, long endedMillis, Map<String, Long> taskCounts) {
    String host = id.job() % 5 == 0 ? null : "host" + id.job() % 3;
    JobView view =
        new JobView(
            id.toString(),
            id.jobId().toString(),
            id.isElement() ? id.task() : null,
            "näme" + id.job() % 4,
            "command",
            List.of("sh", "-c", "true"),
            state.word(),
            null,
            user,
            50,
            Map.of("cores", 1.0, "user", 7.0),
            "alpha",
            host,
            1,
            10.0,
            Instant.EPOCH,
            Instant.EPOCH,
            Instant.ofEpochMilli(endedMillis),
            Exit.code(0),
            0,
            id.job() % 7 == 0 || taskCounts != null ? null : 0.5,
            null,
            "never",
            List.of(),
            taskCounts == null ? null : "1-9",
            taskCounts,
            null,
            "/tmp",
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null);
    return HistoryRow.withoutFiles(id, endedMillis, view);
  }

  private static List<HistoryRow> rows() {
    Random random = new Random(5);
    List<State> finalStates = List.of(State.DONE, State.FAILED, State.CANCELLED, State.LOST);
    List<HistoryRow> rows = new ArrayList<>();
    for (long job = 1; job <= 60; job++) {
      String user = List.of("ann", "bob", "cid").get(random.nextInt(3));
      State state = finalStates.get(random.nextInt(4));
      long endedMillis = random.nextLong(80 * DAY_MILLIS);
      boolean isArray = random.nextInt(4) == 0;
      for (int task = 0; isArray && task < 4; task++) {
        rows.add(row(new ProcessId(ALPHA, job, task), user, state, endedMillis, null));
      }
      Map<String, Long> taskCounts = isArray ? Map.of("done", 2L, "failed", 1L, "lost", 1L) : null;
      rows.add(
          row(new ProcessId(ALPHA, job, ProcessId.SINGLE), user, state, endedMillis, taskCounts));
    }
    return rows;
  }

  private HistoryStore writeHistory(List<HistoryRow> rows) {
    HistoryStore history = store.reopenHistory();
    history
        .put(rows.stream().map(HistoryRow::toEntry).toList(), history.position() + 1, true)
        .join();
    return history;
  }

  private static HomeQuery query(Set<State> states, String user, Instant since, Instant until) {
    return new HomeQuery(states, user, false, true, true, since, until, 100, null);
  }

  private static final HomeQuery ALL_JOBS = query(Set.of(), null, null, null);

  /** Reads all pages of totals and merges them. */
  private static Map<Map<String, String>, SumView> readTotals(
      HistoryTotals totals, HomeQuery query, List<String> keys, List<HistoryRow> unwrittenRows) {
    Map<Map<String, String>, SumView> totalsByKey =
        new TreeMap<>((a, b) -> ("" + a).compareTo("" + b));
    Optional<Long> next = Optional.of(0L);
    while (next.isPresent()) {
      HistoryTotals.PartialTotals part = totals.aggregate(query, keys, unwrittenRows, next.get());
      part.sums().forEach(sum -> totalsByKey.merge(sum.keys(), sum, SumView::plus));
      next = part.next();
    }
    return totalsByKey;
  }

  private static String groupValue(String key, JobView job) {
    String text =
        switch (key) {
          case "user" -> job.user();
          case "month" -> job.ended().toString().substring(0, 7);
          case "day" -> job.ended().toString().substring(0, 10);
          case "state" -> job.state();
          case "home" -> job.home();
          case "host" -> job.host();
          default -> job.name();
        };
    return text == null ? "-" : text;
  }

  /** Returns the expected CPU time. For an array, this is the sum over its four task rows. */
  private static double cpuSeconds(JobView job) {
    double secondsPerTask = ProcessId.parse(job.id()).job() % 7 == 0 ? 0 : 0.5;
    return job.tasks() == null ? secondsPerTask : 4 * secondsPerTask;
  }

  /** Computes the expected totals naively from the job listing. */
  private static Map<Map<String, String>, SumView> totalsFromListing(
      HistoryStore history, HomeQuery query, List<String> keys) {
    Map<Map<String, String>, SumView> totalsByKey =
        new TreeMap<>((a, b) -> ("" + a).compareTo("" + b));
    for (JobView job :
        new JobHistory(history, ALPHA)
            .list(query.withPage(null, 1_000), List.of(), List.of())
            .views()) {
      TreeMap<String, String> values = new TreeMap<>();
      keys.forEach(key -> values.put(key, groupValue(key, job)));
      boolean failed = Set.of("failed", "lost").contains(job.state());
      SumView jobTotal =
          new SumView(
              values,
              1,
              job.tasks() == null ? 1 : 4,
              job.tasks() != null ? 2 : failed ? 1 : 0,
              cpuSeconds(job));
      totalsByKey.merge(jobTotal.keys(), jobTotal, SumView::plus);
    }
    return totalsByKey;
  }

  @Test
  void totalsMatchJobListing() {
    HistoryStore history = writeHistory(rows());
    Instant day10 = Instant.ofEpochMilli(10 * DAY_MILLIS);
    Instant day40 = Instant.ofEpochMilli(40 * DAY_MILLIS);
    for (HomeQuery query :
        List.of(
            ALL_JOBS,
            query(Set.of(State.FAILED, State.LOST), null, null, null),
            query(Set.of(), "bob", null, null),
            query(Set.of(), null, day10, day40))) {
      for (String keys : List.of("user", "user,month", "day", "state,host", "name,home")) {
        List<String> groupBy = List.of(keys.split(","));
        assertThat(
                readTotals(
                    new HistoryTotals(history, ALPHA, LARGE_LIMITS), query, groupBy, List.of()))
            .as("%s by %s", query, keys)
            .hasSizeGreaterThan(0)
            .isEqualTo(totalsFromListing(history, query, groupBy));
      }
    }
  }

  @Test
  void totalsAreIndependentOfPageSize() {
    HistoryStore history = writeHistory(rows());
    Map<Map<String, String>, SumView> expected =
        readTotals(
            new HistoryTotals(history, ALPHA, LARGE_LIMITS),
            ALL_JOBS,
            List.of("user", "day"),
            List.of());
    for (int limit : new int[] {1, 2, 3, 7, 50, 500}) {
      HistoryTotals rowLimited =
          new HistoryTotals(history, ALPHA, new HistoryTotals.Limits(limit, 1 << 20));
      assertThat(readTotals(rowLimited, ALL_JOBS, List.of("user", "day"), List.of()))
          .isEqualTo(expected);
      HistoryTotals byteLimited =
          new HistoryTotals(history, ALPHA, new HistoryTotals.Limits(500, limit));
      assertThat(readTotals(byteLimited, ALL_JOBS, List.of("user", "day"), List.of()))
          .isEqualTo(expected);
    }
    assertThat(
            new HistoryTotals(history, ALPHA, new HistoryTotals.Limits(1, 1 << 20))
                .aggregate(ALL_JOBS, List.of("user"), List.of(), 0)
                .sums())
        .extracting(SumView::jobs)
        .containsExactly(1L);
  }

  @Test
  void countsUnwrittenRowsExactlyOnce() {
    List<HistoryRow> rows = rows();
    Map<Map<String, String>, SumView> expected =
        readTotals(
            new HistoryTotals(writeHistory(List.of()), ALPHA, LARGE_LIMITS),
            ALL_JOBS,
            List.of("user", "state"),
            rows);
    HistoryStore history = writeHistory(rows.subList(0, rows.size() / 2));
    for (int from : new int[] {0, rows.size() / 3, rows.size() / 2}) {
      List<HistoryRow> unwrittenRows = rows.subList(from, rows.size());
      HistoryTotals pagedTotals =
          new HistoryTotals(history, ALPHA, new HistoryTotals.Limits(9, 1 << 20));
      assertThat(readTotals(pagedTotals, ALL_JOBS, List.of("user", "state"), unwrittenRows))
          .isEqualTo(expected);
    }
    assertThat(expected.values().stream().mapToLong(SumView::jobs).sum()).isEqualTo(60);
  }
}
