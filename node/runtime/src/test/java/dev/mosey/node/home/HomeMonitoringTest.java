package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.join;
import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.events.TaskLog;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** The task log and the latency histograms of a real home actor. */
@Isolated("Homes in other tests write to the same logger")
class HomeMonitoringTest {
  @TempDir Path directory;

  private final CapturedTaskLog log = new CapturedTaskLog();

  @AfterEach
  void stopCapturing() {
    log.close();
  }

  private static FakeHost startOnBeta(TestHome home, int tasks) {
    home.awaitOpen();
    FakeHost beta = home.addHost("beta", 1, false);
    home.placeOn(beta.id());
    home.submit(spec(new ArraySpec(1, tasks, 1, 0), "true"));
    ConditionWait.until(() -> beta.guests().size() == tasks);
    home.placeOn(null);
    return beta;
  }

  private static void restartBeta(TestHome home) {
    home.addHost("beta", 2, false);
  }

  private static Map<String, Double> latencies(TestHome home) {
    return join(home.ask(Home.GetLatencies::new));
  }

  @Test
  void logsRequeueAfterCommitButNotOnReplay() {
    try (TestHome home = new TestHome(directory)) {
      startOnBeta(home, 1);
      int records = home.journal.recordCount.get();
      home.journal.pauseAcks();
      restartBeta(home);
      ConditionWait.until(() -> home.journal.recordCount.get() > records);
      home.awaitOpen(); // The reply shows that the home has finished processing the batch.
      assertThat(log.lines()).isEmpty();

      home.journal.resumeAcks();
      ConditionWait.until(() -> home.read(HomeView::pendingTaskCount) == 1);
      assertThat(log.lines())
          .singleElement()
          .asString()
          .startsWith(
              "WARN event=task-requeued task=alpha.1.1 attempt=1 host=beta checkpoint=false"
                  + " cause=host_restarted reason=\"beta ");
    }
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(1);
      assertThat(log.lines()).hasSize(1);
      assertThat(latencies(home)).containsEntry("mosey_task_queue_wait_seconds_count", 0.0);
    }
  }

  @Test
  void logsOnceWhenFailedWriteIsRetried() {
    try (TestHome home = new TestHome(directory)) {
      startOnBeta(home, 1);
      home.journal.failNextWrites(1, false);
      restartBeta(home);
      ConditionWait.until(() -> home.read(HomeView::pendingTaskCount) == 1);

      assertThat(log.lines()).hasSize(1);
    }
  }

  @Test
  void logsSummaryWhenFailingArrayFinishes() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = startOnBeta(home, 30);
      beta.guests().forEach(guest -> beta.reportExit(guest.id(), Exit.code(1), OutputEnds.NONE));
      ConditionWait.until(() -> log.lines().size() > TaskLog.INFO_LINES_MAX);

      assertThat(log.lines())
          .hasSize(11)
          .endsWith(
              "INFO event=task-lines-suppressed job=alpha.1 kind=task-failed lines=20"
                  + " cause=failed");
    }
  }

  @Test
  void measuresButDoesNotLogSuccessfulArray() {
    long start = System.nanoTime();
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.placeOn(home.addHost("beta", 1, true).id());
      home.submit(spec(new ArraySpec(1, 500, 1, 0), "true"));
      ConditionWait.until(() -> home.read(HomeView::liveTaskCount) == 0);

      Map<String, Double> latencies = latencies(home);
      assertThat(latencies)
          .containsEntry("mosey_task_queue_wait_seconds_count", 500.0)
          .containsEntry(
              "mosey_journal_commit_duration_seconds_count",
              (double) home.journal.recordCount.get());
      assertThat(latencies.get("mosey_journal_commit_duration_seconds_sum"))
          .isStrictlyBetween(0.0, (System.nanoTime() - start) / 1e9);
      assertThat(log.lines()).isEmpty();
    }
  }
}
