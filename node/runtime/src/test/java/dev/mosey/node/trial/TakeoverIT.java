package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that a surviving node takes over a lost home's job records in PostgreSQL and later returns
 * them.
 */
@ExtendWith(ClusterExtension.class)
@Order(2) // This class mostly waits, so it starts early to overlap with others.
final class TakeoverIT {
  private static final int COUNT = 50;
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final Pattern TAKEOVER_EVENT =
      Pattern.compile("event=takeover home=alpha deputy_pid=(\\d+)");

  private static PostgresServer server;
  private static TestCluster cluster;
  private static ExecutionLog executionLog;

  @BeforeAll
  static void start() throws IOException {
    server = PostgresServer.start();
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(6)
            .set("store.kind", "postgresql")
            .set("store.postgresql.url", server.url())
            .set("store.postgresql.right", "3s")
            .set("store.postgresql.takeover-after", "2s")
            .start();
    executionLog = new ExecutionLog(cluster);
    cluster.awaitUp(3);
    cluster.disableBalancing();
  }

  @AfterAll
  static void stop() throws IOException {
    if (cluster != null) {
      for (String node : List.of("beta", "gamma")) {
        deputyOf(cluster.node(node)).destroyForcibly();
      }
      cluster.close();
    }
    if (server != null) {
      server.close();
    }
  }

  private static Deputy deputyOf(TestNode node) {
    Matcher matcher = TAKEOVER_EVENT.matcher(node.sessionLog());
    Deputy deputy = new Deputy(-1);
    while (matcher.find()) {
      deputy = new Deputy(Long.parseLong(matcher.group(1)));
    }
    return deputy;
  }

  private record Deputy(long pid) {
    void destroyForcibly() {
      ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
    }

    boolean isAlive() {
      return ProcessHandle.of(pid).isPresent();
    }
  }

  /**
   * A stopped home is a harder case than a dead one, because it resumes and assumes that it still
   * owns the job records.
   */
  @Test
  void survivorTakesOverStoppedHomeAndReturnsJobs() {
    TestNode alpha = cluster.node("alpha");
    TestNode beta = cluster.node("beta");
    String remoteJob =
        alpha
            .jobs()
            .submit(
                executionLog
                    .countingJob(COUNT, 0.1, "taken")
                    .move("never")
                    .notOn("alpha")
                    .lease(90));
    String localJob =
        alpha
            .jobs()
            .submit(
                executionLog.countingJob(30, 0.1, "given").move("restart").on("alpha").lease(4));
    String arrayJob =
        alpha
            .jobs()
            .submit(
                executionLog.countingJob(20, 0.1, "taken").move("restart").arraySize(12).lease(4));
    alpha.jobs().awaitRunning(remoteJob);
    alpha.jobs().awaitRunning(localJob);
    alpha.jobs().awaitRunning(arrayJob, 12);
    assertThat(alpha.jobs().hosts(arrayJob, 12).values()).contains("alpha");

    alpha.sigstop();
    TestNode deputyHost = awaitTakeover();
    beta.awaitMembers(Set.of("alpha", "beta", "gamma"));
    executionLog.release("taken");

    TestJobs jobs = beta.jobs();
    assertThat(jobs.awaitFinished(arrayJob).path("state").asText()).isEqualTo("done");
    assertThat(jobs.awaitFinished(remoteJob).path("state").asText()).isEqualTo("done");
    assertThat(jobs.show(remoteJob).path("incarnation").asInt()).isEqualTo(1);
    assertThat(jobs.output(remoteJob)).isEqualTo(ExecutionLog.expectedOutput(COUNT));
    assertThat(jobs.show(localJob).path("state").asText()).isEqualTo("waiting");

    executionLog.release("given");
    alpha.sigcont();
    alpha.awaitUpAfter("event=books-taken");
    Deputy deputy = deputyOf(deputyHost);
    Await.until(TIMEOUT, "the deputy exits", () -> !deputy.isAlive(), deputyHost::tail);
    assertThat(alpha.jobs().show(remoteJob).path("state").asText()).isEqualTo("done");
    assertThat(alpha.jobs().awaitFinished(localJob).path("state").asText()).isEqualTo("done");
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  private static TestNode awaitTakeover() {
    List<TestNode> survivors = List.of(cluster.node("beta"), cluster.node("gamma"));
    Await.until(
        TIMEOUT,
        "a survivor takes over",
        () -> survivors.stream().anyMatch(node -> deputyOf(node).pid() > 0),
        () -> survivors.getFirst().tail());
    return survivors.stream().filter(node -> deputyOf(node).pid() > 0).findFirst().orElseThrow();
  }
}
