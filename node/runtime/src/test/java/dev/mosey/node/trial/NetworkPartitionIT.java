package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.VirtualNetwork;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Tests network partitions between nodes that run in separate namespaces and communicate over TLS.
 */
@ExtendWith(ClusterExtension.class)
@Isolated("under load, short leases expire and nodes seek a relay later")
final class NetworkPartitionIT {
  /**
   * Must exceed the delay of the reports that renew the lease, which is up to 3 s on a busy
   * machine.
   */
  private static final int LEASE_SECONDS = 5;

  /** Only the last quarter of the lease is available for checkpointing. */
  private static final int CHECKPOINT_LEASE_SECONDS = 12;

  private static final int LONG_COUNT = 120;
  private static final int SHORT_COUNT = 30;
  private static final Set<String> ALL_NODES = Set.of("alpha", "beta", "gamma");
  private static TestCluster cluster;
  private static ExecutionLog executionLog;

  @BeforeAll
  static void start() {
    assumeTrue(VirtualNetwork.isSupported(), "network namespaces require root and the ip command");

    cluster =
        TestCluster.inNetwork("alpha", "beta", "gamma")
            .slots(6)
            .set("guests.checkpoint-before", "3s")
            .start();
    executionLog = new ExecutionLog(cluster);
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void recoversPartitionedTasksAndAcceptsJobsOnBothSides() {
    cluster.awaitUp(3);
    TestJobs alpha = cluster.node("alpha").jobs();
    cluster.disableBalancing();
    String id =
        alpha.submit(
            executionLog
                .countingJob(LONG_COUNT, 0.1, "healed")
                .move("restart")
                .notOn("alpha")
                .lease(LEASE_SECONDS));
    TestNode host = cluster.node(alpha.awaitRunning(id));
    String remoteJob =
        host.jobs()
            .submit(
                executionLog
                    .committingJob(LONG_COUNT, 0.1, 10, "healed")
                    .on("alpha")
                    .lease(CHECKPOINT_LEASE_SECONDS));
    host.jobs().awaitRunning(remoteJob);
    ExecutionLog.Event firstStart = executionLog.await(id, "started", 1);
    Await.until(
        Duration.ofSeconds(20),
        "the home has stored a checkpoint",
        () -> !ExecutionLog.storedCheckpoints(host, remoteJob).isEmpty());

    // The lease expires before the cluster notices that the host is gone. While no other node has
    // capacity, the task must wait instead of being placed on that host again.
    String thirdNode = host.name().equals("beta") ? "gamma" : "beta";
    alpha.controlNode(thirdNode, "block");
    cluster.network().partition(host.name());
    long partitionedAtMillis = System.currentTimeMillis();
    int storedCount = ExecutionLog.storedCheckpoints(host, remoteJob).getLast().count();
    alpha.await(
        id, "is requeued after lease expiry", job -> job.path("state").asText().equals("waiting"));
    alpha.controlNode(thirdNode, "noblock");
    ExecutionLog.Event secondStart = executionLog.awaitStartAfter(id, 1);
    assertThat(firstStart.isAlive()).isFalse();
    assertThat(secondStart.host()).isNotEqualTo(host.name());
    assertThat(secondStart.millis()).isGreaterThanOrEqualTo(partitionedAtMillis);
    ExecutionLog.Event checkpoint = executionLog.awaitCheckpoint(remoteJob, partitionedAtMillis);
    executionLog.awaitExit(checkpoint);
    awaitRemovalOf(host);
    List<String> newJobs = List.of(runShortJob(alpha), runShortJob(host.jobs()));

    // If the network came back within the lease, the task would resume in the same attempt.
    host.jobs()
        .await(
            remoteJob,
            "is requeued after lease expiry",
            job -> job.path("state").asText().equals("waiting"));
    cluster.network().heal(host.name());
    cluster.forEachNode(node -> node.awaitMembers(ALL_NODES));
    executionLog.release("healed");
    assertAllNodesShowResults(newJobs);
    // The task resumes from its final checkpoint, or from the home's copy if it is placed before
    // the host reports.
    assertThat(executionLog.awaitStartAfter(remoteJob, 1).count())
        .isBetween(storedCount, checkpoint.count());
    assertSucceededOnce(alpha, host, id, remoteJob);
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  private static void assertSucceededOnce(TestJobs alpha, TestNode host, String... jobIds) {
    for (String jobId : jobIds) {
      assertThat(alpha.awaitFinished(jobId).path("state").asText()).isEqualTo("done");
      assertThat(host.jobs().output(jobId)).isEqualTo(ExecutionLog.expectedOutput(LONG_COUNT));
      assertThat(executionLog.events(jobId, "ended")).hasSize(1);
    }
  }

  private void awaitRemovalOf(TestNode host) {
    for (TestNode peer : cluster.runningNodesExcept(host.name())) {
      Await.until(
          TestCluster.REMOVAL_TIMEOUT,
          peer.name() + " has removed " + host.name(),
          () -> peer.members().size() == 2,
          peer::tail);
    }
  }

  private void assertAllNodesShowResults(List<String> newJobs) {
    for (TestNode node : cluster.nodes()) {
      for (String jobId : newJobs) {
        assertThat(node.jobs().awaitFinished(jobId).path("state").asText()).isEqualTo("done");
        assertThat(node.jobs().output(jobId)).isEqualTo(ExecutionLog.expectedOutput(3));
      }
    }
  }

  @Test
  void eachHomeRestartsTasksLocallyInTwoNodePartition() {
    cluster.awaitUp(3);
    TestNode gamma = cluster.node("gamma");
    gamma.terminate();
    assertThat(gamma.awaitExit()).isZero();
    List<TestNode> nodes = cluster.runningNodesExcept("gamma");
    nodes.forEach(node -> node.awaitMembers(Set.of("alpha", "beta")));
    cluster.disableBalancing();
    List<String> remoteJobs = nodes.stream().map(NetworkPartitionIT::startRemoteJob).toList();

    try {
      cluster.network().partition("beta");
      long partitionedAtMillis = System.currentTimeMillis();
      List<ExecutionLog.Event> restarts =
          remoteJobs.stream().map(id -> executionLog.awaitStartAfter(id, 1)).toList();
      for (int i = 0; i < 2; i++) {
        TestNode home = nodes.get(i);
        ExecutionLog.Event secondStart = restarts.get(i);
        assertThat(executionLog.await(remoteJobs.get(i), "started", 1).isAlive()).isFalse();
        assertThat(secondStart.host()).isEqualTo(home.name());
        assertThat(secondStart.millis()).isGreaterThanOrEqualTo(partitionedAtMillis);
      }
      executionLog.release("cut");
      nodes.forEach(node -> runShortJob(node.jobs()));
      for (int i = 0; i < 2; i++) {
        TestJobs home = nodes.get(i).jobs();
        assertThat(home.awaitFinished(remoteJobs.get(i)).path("state").asText()).isEqualTo("done");
        assertThat(home.output(remoteJobs.get(i)))
            .isEqualTo(ExecutionLog.expectedOutput(SHORT_COUNT));
      }
    } finally {
      cluster.network().heal("beta");
      gamma.start();
    }
    cluster.awaitUp(3);
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  @Test
  @Tag("long")
  void brokenRouteRemovesNoNodeAndRestartsNoTask() {
    cluster.awaitUp(3);
    TestNode alpha = cluster.node("alpha");
    TestNode gamma = cluster.node("gamma");
    int count = 200;
    String id =
        alpha
            .jobs()
            .submit(
                executionLog
                    .countingJob(count, 0.1, "relayed")
                    .move("restart")
                    .on("beta")
                    .lease(CHECKPOINT_LEASE_SECONDS));
    executionLog.await(id, "started", 1);
    Map<TestNode, Integer> logOffsets = new HashMap<>();
    cluster.forEachNode(node -> logOffsets.put(node, node.sessionLog().length()));

    cluster.network().breakRoute("alpha", "beta");
    try {
      alpha.awaitMembers(Set.of("alpha", "gamma"));
      cluster.node("beta").awaitMembers(Set.of("beta", "gamma"));
      gamma.awaitMembers(ALL_NODES);
      executionLog.release("relayed");
      assertThat(alpha.jobs().awaitFinished(id).path("state").asText()).isEqualTo("done");
      assertThat(gamma.jobs().output(id)).isEqualTo(ExecutionLog.expectedOutput(count));
      assertThat(executionLog.events(id, "started")).hasSize(1);
    } finally {
      cluster.network().repairRoute("alpha", "beta");
    }

    cluster.awaitUp(3);
    logOffsets.forEach((node, offset) ->
        assertThat(node.sessionLog().substring(offset))
            .doesNotContain("event=removed-from-cluster"));
  }

  /** Starts a job on the other of two nodes. The job may later restart on its home. */
  private static String startRemoteJob(TestNode home) {
    home.jobs().controlNode(home.name(), "block");
    String id =
        home.jobs()
            .submit(
                executionLog
                    .countingJob(SHORT_COUNT, 0.1, "cut")
                    .move("restart")
                    .lease(LEASE_SECONDS));
    assertThat(home.jobs().awaitRunning(id)).isNotEqualTo(home.name());
    executionLog.await(id, "started", 1);
    home.jobs().controlNode(home.name(), "noblock");
    return id;
  }

  /**
   * Asserts that one side of the partition accepts and completes a job, and returns the job's id.
   */
  private static String runShortJob(TestJobs jobs) {
    String id = jobs.submit(executionLog.countingJob(3, 0.05));
    assertThat(jobs.awaitFinished(id).path("state").asText()).isEqualTo("done");
    return id;
  }
}
