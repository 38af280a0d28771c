package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.join;
import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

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
    FakeHost beta = home.host("beta", 1, false);
    home.placeAt(beta.id());
    home.submit(spec(new ArraySpec(1, tasks, 1, 0), "true"));
    ConditionWait.until(() -> beta.guests().size() == tasks);
    home.placeAt(null);
    return beta;
  }

  private static void restartBeta(TestHome home) {
    home.host("beta", 2, false);
  }

  private static Map<String, Double> latencies(TestHome home) {
    return join(home.ask(Home.GetLatencies::new));
  }

  @Test
  void logsARequeueOnlyAfterItsCommitAndNotAgainOnReplay() {
    try (TestHome home = new TestHome(directory)) {
      startOnBeta(home, 1);
      int records = home.journal.records.get();
      home.journal.hold();
      restartBeta(home);
      ConditionWait.until(() -> home.journal.records.get() > records);
      home.awaitOpen(); // The reply shows that the home has finished processing the batch.
      assertThat(log.lines()).isEmpty();

      home.journal.release();
      ConditionWait.until(() -> home.read(HomeView::waiting) == 1);
      assertThat(log.lines())
          .singleElement()
          .asString()
          .startsWith(
              "WARN event=task-requeued task=alpha.1.1 attempt=1 host=beta checkpoint=false"
                  + " cause=host_restarted reason=\"beta ");
    }
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::waiting)).isEqualTo(1);
      assertThat(log.lines()).hasSize(1);
      assertThat(latencies(home)).containsEntry("mosey_task_queue_wait_seconds_count", 0.0);
    }
  }

  @Test
  void logsOnceIfAFailedWriteIsRepeated() {
    try (TestHome home = new TestHome(directory)) {
      startOnBeta(home, 1);
      home.journal.fail(1, false);
      restartBeta(home);
      ConditionWait.until(() -> home.read(HomeView::waiting) == 1);

      assertThat(log.lines()).hasSize(1);
    }
  }

  @Test
  void summarisesAFailingArrayWhenItFinishes() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = startOnBeta(home, 30);
      beta.guests().forEach(guest -> beta.end(guest.id(), Exit.code(1), OutputEnds.NONE));
      ConditionWait.until(() -> log.lines().size() > TaskLog.INFO_LINES_MAX);

      assertThat(log.lines())
          .hasSize(11)
          .endsWith(
              "INFO event=task-lines-suppressed job=alpha.1 kind=task-failed lines=20"
                  + " cause=failed");
    }
  }

  @Test
  void aSuccessfulArrayIsMeasuredButNotLogged() {
    long start = System.nanoTime();
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.placeAt(home.host("beta", 1, true).id());
      home.submit(spec(new ArraySpec(1, 500, 1, 0), "true"));
      ConditionWait.until(() -> home.read(HomeView::live) == 0);

      Map<String, Double> latencies = latencies(home);
      assertThat(latencies)
          .containsEntry("mosey_task_queue_wait_seconds_count", 500.0)
          .containsEntry(
              "mosey_journal_commit_duration_seconds_count", (double) home.journal.records.get());
      assertThat(latencies.get("mosey_journal_commit_duration_seconds_sum"))
          .isStrictlyBetween(0.0, (System.nanoTime() - start) / 1e9);
      assertThat(log.lines()).isEmpty();
    }
  }
}
