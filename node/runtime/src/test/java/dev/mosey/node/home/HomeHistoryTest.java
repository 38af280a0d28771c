package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HomeHistoryTest {
  @TempDir Path directory;

  @Test
  void recordsAllFieldsOfFinishedJob() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("sh", "-c", "exit 3"));
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      Instant beforeExit = Instant.now();
      beta.reportExit(job.process(ProcessId.SINGLE), Exit.code(3), OutputEnds.NONE);

      ConditionWait.until(() -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());
      JobView row = home.history().find(job.process(ProcessId.SINGLE)).get();

      assertThat(row)
          .returns("alpha.1", JobView::id)
          .returns("alpha.1", JobView::job)
          .returns("a name", JobView::name)
          .returns("command", JobView::kind)
          .returns(List.of("sh", "-c", "exit 3"), JobView::command)
          .returns("failed", JobView::state)
          .returns("ann", JobView::user)
          .returns(50, JobView::priority)
          .returns(Map.of("cores", 1.0, "memory_mb", 100.0), view -> Map.copyOf(view.resources()))
          .returns("alpha", JobView::home)
          .returns("beta", JobView::host)
          .returns(1, JobView::incarnation)
          .returns(10.0, JobView::leaseSeconds)
          .returns(Exit.code(3), JobView::exit)
          .returns(0, JobView::restarts)
          .returns(1.234, JobView::cpuSeconds)
          .returns("checkpoint", JobView::move)
          .returns("/tmp", JobView::cwd);
      assertThat(row.submitted()).isBefore(beforeExit);
      assertThat(row.started()).isNotNull();
      assertThat(row.ended()).isAfterOrEqualTo(beforeExit.minusSeconds(1));
    }
  }

  @Test
  void storesArrayTasksCompactlyAndReturnsFullViews() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec(ArraySpec.parse("1-9:2"), "true"));
      ProcessId taskId = new ProcessId(TestHome.ALPHA, job.number(), 5);
      ConditionWait.until(() -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());

      JobView jobRow = home.history().find(job.process(ProcessId.SINGLE)).get();
      JobView taskRow = home.history().find(taskId).get();

      assertThat(jobRow.tasks()).isEqualTo(Map.of("done", 5L));
      assertThat(jobRow.state()).isEqualTo("done");
      assertThat(taskRow)
          .returns("alpha.1.5", JobView::id)
          .returns(5, JobView::task)
          .returns("ann", JobView::user)
          .returns(List.of("true"), JobView::command)
          .returns("done", JobView::state);
      HistoryStore.Entry storedEntry =
          new HistoryStore(home.store.books(), TestHome.ALPHA, StoreFixtures.settings().books())
              .get(taskId)
              .get();
      assertThat(storedEntry.content().length).isLessThan(250);
    }
  }

  @Test
  void writesMissingHistoryRowsAfterRestart() {
    JobId job;
    try (TestHome home = homeWithFailingHistory(5_000)) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      job = home.submit(spec("true"));
      JobId submittedJob = job;
      ConditionWait.until(() -> home.stateOf(submittedJob).equals("done"));
      assertThat(home.history().find(job.process(ProcessId.SINGLE))).isEmpty();
    }
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      home.awaitOpen();
      ConditionWait.until(() -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "books.queue-bytes-max = 1 B",
        "space { reserve = 3 PiB, critical = 2 PiB, floor = 1 PiB }"
      })
  void resumesHistoryWritesWhenSpaceIsAvailable(String fullStoreConfig) {
    NodeStore fullStore = StoreFixtures.open(directory.resolve("full"), fullStoreConfig);
    HistoryStore failingHistory =
        new HistoryStore(fullStore.books(), TestHome.ALPHA, StoreFixtures.settings().books());
    AtomicInteger attempts = new AtomicInteger();
    try (TestHome home =
        new TestHome(
            directory.resolve("data"),
            TestHome.SETTINGS,
            dependencies -> {
              Supplier<HistoryStore> realHistory = dependencies.storage().history();
              return TestSettings.withHistory(
                  dependencies,
                  () -> attempts.incrementAndGet() > 3 ? realHistory.get() : failingHistory);
            })) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("done"));
      ConditionWait.until(() -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());
      assertThat(attempts).hasValueGreaterThan(3);
      assertThat(home.fatalErrors).isEmpty();
    }
  }

  @Test
  void reportsUnexpectedFailureOfHistoryWriter() {
    try (NodeStore other = StoreFixtures.open(directory.resolve("other"));
        TestHome home =
            new TestHome(
                directory.resolve("data"),
                TestHome.SETTINGS,
                dependencies ->
                    TestSettings.withHistory(
                        dependencies,
                        () ->
                            new HistoryStore(
                                other.books(),
                                NodeName.of("other"),
                                StoreFixtures.settings().books())))) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      home.submit(spec("true"));
      ConditionWait.until(() -> !home.fatalErrors.isEmpty());
      assertThat(home.fatalErrors.toString()).contains("does not belong to home node");
    }
  }

  @Test
  void keepsUnwrittenHistoryRowsInSnapshot() {
    List<JobId> jobs = new ArrayList<>();
    try (TestHome home = homeWithFailingHistory(10)) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      for (int i = 0; i < 40; i++) {
        JobId job = home.submit(spec("true"));
        jobs.add(job);
        ConditionWait.until(() -> home.stateOf(job).equals("done"));
      }
      assertThat(home.history().find(jobs.getFirst().process(ProcessId.SINGLE))).isEmpty();
    }
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      home.awaitOpen();
      ConditionWait.until(() ->
          jobs.stream()
              .allMatch(job -> home.history().find(job.process(ProcessId.SINGLE)).isPresent()));
    }
  }

  /** Starts a home whose history writes always fail, as on a full disk. */
  private TestHome homeWithFailingHistory(int snapshotRecords) {
    NodeStore fullStore =
        StoreFixtures.open(directory.resolve("full"), "books.queue-bytes-max = 1 B");
    return new TestHome(
        directory.resolve("data"),
        TestSettings.with(settings -> settings.snapshotRecords(snapshotRecords)),
        dependencies ->
            TestSettings.withHistory(
                dependencies,
                () ->
                    new HistoryStore(
                        fullStore.books(), TestHome.ALPHA, StoreFixtures.settings().books())));
  }

  @Test
  void paginatesFinishedJobsNewestFirst() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      for (int i = 0; i < 25; i++) {
        JobId job = home.submit(SpecVariants.withUser(spec("true"), i % 5 == 0 ? "bob" : "ann"));
        ConditionWait.until(() -> home.stateOf(job).equals("done"));
      }
      ConditionWait.until(() -> home.history().find(ProcessId.parse("alpha.25")).isPresent());
      ConditionWait.until(() -> home.read(HomeView::unprojectedRows).isEmpty());

      List<String> allJobIds = listFinishedIds(home, query(Set.of(), null, 10));
      List<String> bobJobIds = listFinishedIds(home, query(Set.of(State.DONE), "bob", 2));

      assertThat(allJobIds).hasSize(25).doesNotHaveDuplicates().startsWith("alpha.25", "alpha.24");
      assertThat(bobJobIds)
          .containsExactly("alpha.21", "alpha.16", "alpha.11", "alpha.6", "alpha.1");
    }
  }

  @Test
  void listsFinishedJobsBeforeHistoryIsWritten() {
    try (TestHome home = homeWithFailingHistory(5_000)) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      for (int i = 0; i < 5; i++) {
        JobId job = home.submit(SpecVariants.withUser(spec("true"), i == 2 ? "bob" : "ann"));
        ConditionWait.until(() -> home.stateOf(job).equals("done"));
      }

      assertThat(home.history().find(ProcessId.parse("alpha.1"))).isEmpty();
      assertThat(listFinishedIds(home, query(Set.of(), null, 2)))
          .containsExactly("alpha.5", "alpha.4", "alpha.3", "alpha.2", "alpha.1");
      assertThat(listFinishedIds(home, query(Set.of(), "bob", 1))).containsExactly("alpha.3");
    }
  }

  @Test
  void showsHostOfFinishedJobBeforeHistoryIsWritten() {
    try (TestHome home = homeWithFailingHistory(5_000)) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("done"));

      ProcessId processId = job.process(ProcessId.SINGLE);
      Optional<JobView> unwrittenView = home.read(view -> view.findUnprojected(processId));
      assertThat(home.history().find(processId, unwrittenView, id -> Optional.empty()))
          .get()
          .returns("beta", JobView::host);
      assertThat(home.<Boolean>read(view -> view.isHistoryComplete(job.number())))
          .as("a dependency lookup in the history would not find the job yet")
          .isFalse();
    }
  }

  @Test
  void paginatesPendingJobsInQueueOrder() {
    try (TestHome home =
        new TestHome(
            directory.resolve("data"),
            TestSettings.with(settings -> settings.pageMax(7)),
            dependencies -> dependencies)) {
      home.awaitOpen();
      for (int i = 0; i < 20; i++) {
        home.submit(SpecVariants.withPriority(spec("true"), i % 2 == 0 ? 50 : 10));
      }
      home.execute(new BooksCommand.MoveToFront(20));

      List<String> ids = listActiveIds(home, activeQuery(/* expandArrays= */ false));

      assertThat(ids).hasSize(20).doesNotHaveDuplicates();
      assertThat(ids.subList(0, 3)).containsExactly("alpha.20", "alpha.2", "alpha.4");
      assertThat(ids.get(10)).isEqualTo("alpha.1");
    }
  }

  @Test
  void paginatesIndividualArrayTasks() {
    try (TestHome home =
        new TestHome(
            directory.resolve("data"),
            TestSettings.with(settings -> settings.pageMax(7)),
            dependencies -> dependencies)) {
      home.awaitOpen();
      home.submit(spec(ArraySpec.parse("1-10"), "true"));
      home.submit(spec("single"));
      home.submit(spec(ArraySpec.parse("5-9"), "true"));

      HomeQuery taskQuery = activeQuery(/* expandArrays= */ true);

      assertThat(listActiveIds(home, taskQuery))
          .hasSize(16)
          .startsWith("alpha.1.1", "alpha.1.2")
          .endsWith("alpha.3.9")
          .contains("alpha.2");
      assertThat(listActiveIds(home, activeQuery(/* expandArrays= */ false)))
          .containsExactly("alpha.1", "alpha.2", "alpha.3");
    }
  }

  @Test
  void reportsPendingReason() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      home.awaitOpen();
      home.submit(spec("first"));
      JobId job = home.submit(spec("second"));

      assertThat(home.find(job))
          .get()
          .returns(Cause.QUEUED, JobView::cause)
          .returns(PendingReasons.queued(1, Map.of()).text(), JobView::reason);
      home.execute(new BooksCommand.Hold(job.number()));
      assertThat(home.find(job)).get().returns(Cause.HELD, JobView::cause);
      assertThat(home.find(JobId.parse("alpha.99"))).isEmpty();
    }
  }

  @Test
  void resolvesDependencyFromHistory() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec(ArraySpec.parse("1-3"), "true"));
      ConditionWait.until(() -> home.history().find(job.process(ProcessId.SINGLE)).isPresent());

      BooksCommand.DependencyEnded knownResult = home.history().dependencyOutcome(job);
      BooksCommand.DependencyEnded unknownResult =
          home.history().dependencyOutcome(JobId.parse("alpha.77"));

      ConditionWait.until(() -> home.<Boolean>read(view -> view.isHistoryComplete(job.number())));
      assertThat(knownResult.ok().getFirst().size()).isEqualTo(3);
      assertThat(knownResult.bad()).isEmpty();
      assertThat(unknownResult.ok()).isEmpty();
      assertThat(unknownResult.bad()).isEmpty();
    }
  }

  @Test
  void showsFinishedTaskWhileArrayIsRunning() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec(ArraySpec.parse("1-2"), "true"));
      ConditionWait.until(() -> beta.guests().size() == 2);
      ProcessId firstTask = new ProcessId(TestHome.ALPHA, job.number(), 1);
      beta.reportExit(firstTask, Exit.code(4), OutputEnds.NONE);
      ConditionWait.until(() -> home.history().contains(firstTask));

      Map<JobId, JobView> activeJobs =
          home.read(view -> Map.of(job, view.arraysWithFinishedTasks().getFirst()));
      Optional<JobView> taskView =
          home.history()
              .find(firstTask, Optional.empty(), id -> Optional.ofNullable(activeJobs.get(id)));

      assertThat(taskView).get().returns("failed", JobView::state).returns("ann", JobView::user);
      // The host may not have reported the second task's start yet.
      ConditionWait.until(
          () -> home.read(view -> view.find(job.number(), 2)).get().state().equals("running"));
      assertThat(home.find(job).get().tasks()).isEqualTo(Map.of("failed", 1L, "running", 1L));
      assertThat(home.execute(new BooksCommand.Retry(job.number(), null, true)))
          .isEqualTo(new BooksReply.Done(1));
      assertThat(home.read(view -> view.find(job.number(), 1)).get().state())
          .matches("waiting|starting|running");
    }
  }

  private static HomeQuery query(Set<State> states, String user, int limit) {
    return new HomeQuery(states, user, false, true, true, null, null, limit, null);
  }

  private static HomeQuery activeQuery(boolean expandArrays) {
    return new HomeQuery(
        Set.of(),
        /* user= */ null,
        expandArrays,
        /* includeFinished= */ false,
        /* newestFirst= */ false,
        /* since= */ null,
        /* until= */ null,
        100,
        /* cursor= */ null);
  }

  private static List<String> listFinishedIds(TestHome home, HomeQuery query) {
    List<String> ids = new ArrayList<>();
    Optional<String> cursor = Optional.empty();
    do {
      List<HistoryRow> unwrittenRows = home.read(HomeView::unprojectedRows);
      JobHistory.HistoryPage page =
          home.history()
              .list(query.withPage(cursor.orElse(null), query.limit()), unwrittenRows, List.of());
      assertThat(page.views().size()).isLessThanOrEqualTo(query.limit());
      page.views().forEach(view -> ids.add(view.id()));
      cursor = page.next();
    } while (cursor.isPresent());
    return ids;
  }

  private static List<String> listActiveIds(TestHome home, HomeQuery query) {
    List<String> ids = new ArrayList<>();
    String cursor = null;
    do {
      String pageCursor = cursor;
      Page<JobView> page = home.read(view -> view.list(query.withPage(pageCursor, query.limit())));
      assertThat(page.items().size()).isLessThanOrEqualTo(7);
      page.items().forEach(item -> ids.add(item.id()));
      cursor = page.next();
    } while (cursor != null);
    return ids;
  }
}
