package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.JobRequestBuilder;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests killing a home while its tasks run on other nodes, with leases both shorter and longer than
 * the outage.
 */
@ExtendWith(ClusterExtension.class)
final class HomeUnreachableIT {
  private static final int COUNT = 60;

  /** Only the last quarter of the lease is available for checkpointing. */
  private static final int SHORT_LEASE_SECONDS = 12;

  private static TestCluster cluster;
  private static ExecutionLog executionLog;
  private static TestNode home;
  private static TestJobs jobs;

  @BeforeAll
  static void start() {
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(6)
            .set("guests.checkpoint-before", "3s")
            .start();
    executionLog = new ExecutionLog(cluster);
    home = cluster.node("alpha");
    jobs = home.jobs();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void awaitUp() {
    cluster.awaitUp(3);
    cluster.disableBalancing();
  }

  @Test
  void guestsRunUntilLeaseExpiresAndRecoverWhenHomeReturns() {
    List<String> longLeaseJobs =
        Stream.of("never", "restart", "checkpoint")
            .map(moveMode ->
                submit(executionLog.countingJob(COUNT, 0.1, "back").move(moveMode).lease(120)))
            .toList();
    String checkpointingJob =
        submit(
            executionLog
                .countingJob(COUNT, 0.1, "back")
                .move("checkpoint")
                .lease(SHORT_LEASE_SECONDS));
    String restartableJob =
        submit(
            executionLog
                .countingJob(COUNT, 0.1, "back")
                .move("restart")
                .lease(SHORT_LEASE_SECONDS));
    Map<String, ExecutionLog.Event> firstStarts = awaitStarted(longLeaseJobs);
    firstStarts.putAll(awaitStarted(List.of(checkpointingJob, restartableJob)));

    long killedAtMillis = System.currentTimeMillis();
    home.kill9();
    ExecutionLog.Event checkpoint = executionLog.awaitCheckpoint(checkpointingJob, killedAtMillis);
    executionLog.awaitExit(checkpoint);
    executionLog.awaitExit(firstStarts.get(restartableJob));
    assertThat(checkpoint.count()).isPositive();
    home.start().awaitUp();

    assertThat(executionLog.awaitStartAfter(checkpointingJob, 1).count())
        .isEqualTo(checkpoint.count());
    assertThat(executionLog.awaitStartAfter(restartableJob, 1).count()).isZero();
    executionLog.release("back");
    firstStarts.keySet().forEach(HomeUnreachableIT::assertSucceeds);
    for (String id : longLeaseJobs) {
      assertThat(jobs.show(id).path("incarnation").asInt()).isEqualTo(1);
      assertThat(executionLog.events(id, "started")).containsExactly(firstStarts.get(id));
    }
  }

  private static String submit(JobRequestBuilder request) {
    return jobs.submit(request.notOn("alpha"));
  }

  private static Map<String, ExecutionLog.Event> awaitStarted(List<String> ids) {
    Map<String, ExecutionLog.Event> firstStarts = new TreeMap<>();
    for (String id : ids) {
      jobs.awaitRunning(id);
      firstStarts.put(id, executionLog.await(id, "started", 1));
    }
    return firstStarts;
  }

  private static void assertSucceeds(String id) {
    assertThat(jobs.awaitFinished(id).path("state").asText()).isEqualTo("done");
    assertThat(jobs.output(id)).isEqualTo(ExecutionLog.expectedOutput(COUNT));
    assertThat(executionLog.events(id, "ended")).hasSize(1);
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }
}
