package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.JobRequestBuilder;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Tests that tasks run again, but never twice at once, when their host is killed, is stopped or
 * loses its keeper.
 */
@ExtendWith(ClusterExtension.class)
@Isolated("short leases expire under load")
final class HostLostIT {
  /**
   * Must exceed the delay of the reports that renew the lease, which is up to 3 s on a busy
   * machine.
   */
  private static final int LEASE_SECONDS = 5;

  private static final Set<String> ALL_NODES = Set.of("alpha", "beta", "gamma");
  private static TestCluster cluster;
  private static ExecutionLog executionLog;
  private static TestJobs alpha;

  @BeforeAll
  static void start() {
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(6)
            // Node losses from different tests must not count as one correlated failure.
            .set("books.poison-together", "0s")
            .start();
    executionLog = new ExecutionLog(cluster);
    alpha = cluster.node("alpha").jobs();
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
  void restartsTasksOfKilledHost() {
    String javaJob = submit(executionLog.javaCountingJob(cluster.node("alpha"), 60, 0.2, "killed"));
    TestNode host = cluster.node(alpha.awaitRunning(javaJob));
    String restartableJob = submit(executionLog.countingJob(60, 0.1, "killed").move("restart"));
    String checkpointingJob = submit(executionLog.committingJob(60, 0.2, 5, "killed"));
    int restartableIncarnation = ensureRunningOn(restartableJob, host.name());
    int checkpointingIncarnation = ensureRunningOn(checkpointingJob, host.name());
    awaitTwoCheckpoints(checkpointingJob);
    awaitTwoCheckpoints(javaJob);
    int javaIncarnation = ensureRunningOn(javaJob, host.name());

    long killedAtMillis = System.currentTimeMillis();
    host.kill9();
    int storedCount = storedCheckpoints(checkpointingJob).getLast().count();
    int javaStoredCount = storedCheckpoints(javaJob).getLast().count();

    ExecutionLog.Event restartEvent =
        executionLog.awaitStartAfter(restartableJob, restartableIncarnation);
    ExecutionLog.Event resumeEvent =
        executionLog.awaitStartAfter(checkpointingJob, checkpointingIncarnation);
    ExecutionLog.Event javaResumeEvent = executionLog.awaitStartAfter(javaJob, javaIncarnation);
    for (ExecutionLog.Event event : List.of(restartEvent, resumeEvent, javaResumeEvent)) {
      assertThat(event.millis()).isGreaterThanOrEqualTo(killedAtMillis);
      assertThat(event.host()).isIn("beta", "gamma").isNotEqualTo(host.name());
    }
    assertThat(restartEvent.count()).isZero();
    assertThat(resumeEvent.count()).isGreaterThanOrEqualTo(storedCount);
    assertThat(javaResumeEvent.count()).isGreaterThanOrEqualTo(javaStoredCount);
    executionLog.release("killed");
    for (String id : List.of(restartableJob, checkpointingJob, javaJob)) {
      assertSucceeds(id, 60);
    }
    host.start();
  }

  @Test
  void fencesStoppedHostAndSkipsCorruptCheckpoint() throws IOException {
    String id = submit(executionLog.countingJob(60, 0.1, "woken").move("restart"));
    TestNode host = cluster.node(alpha.awaitRunning(id));
    String checkpointingJob = submit(executionLog.committingJob(60, 0.2, 5, "never"));
    int incarnation = ensureRunningOn(checkpointingJob, host.name());
    awaitTwoCheckpoints(checkpointingJob);
    // The previous host may still have an intact copy of a checkpoint from before the migration.
    int countAtArrival = executionLog.awaitStartAfter(checkpointingJob, incarnation - 1).count();
    Await.until(
        Duration.ofSeconds(30),
        "a checkpoint that was made at " + host.name(),
        () ->
            storedCheckpoints(checkpointingJob).stream()
                .anyMatch(checkpoint -> checkpoint.count() > countAtArrival));
    int previousIncarnation = ensureRunningOn(id, host.name());
    ExecutionLog.Event firstStart = executionLog.awaitStartAfter(id, previousIncarnation - 1);
    // Hold the job once its host is lost, because only then can no newer checkpoint be in flight.
    assertThat(
            cluster.node("alpha").http().post("/jobs/" + checkpointingJob + "/hold", "").status())
        .isEqualTo(200);
    host.sigstop();
    long stoppedAtMillis = System.currentTimeMillis();
    alpha.await(checkpointingJob, "is held", job -> job.path("state").asText().equals("held"));
    List<ExecutionLog.StoredCheckpoint> checkpoints = storedCheckpoints(checkpointingJob);
    flipBit(checkpoints.getLast().file());
    alpha.release(checkpointingJob);
    ExecutionLog.Event resumeEvent = executionLog.awaitStartAfter(checkpointingJob, incarnation);
    ExecutionLog.Event secondStart = executionLog.awaitStartAfter(id, previousIncarnation);
    assertThat(firstStart.isAlive()).isFalse();
    assertThat(secondStart.millis()).isGreaterThanOrEqualTo(stoppedAtMillis);
    assertThat(secondStart.host()).isNotEqualTo(host.name());
    assertThat(resumeEvent.host()).isNotEqualTo(host.name());
    assertThat(resumeEvent.count())
        .as("resumes from the previous checkpoint")
        .isEqualTo(checkpoints.get(checkpoints.size() - 2).count());
    Path log = cluster.node("alpha").directory().resolve("log");
    assertThat(Files.readString(log)).contains("event=checkpoint-damaged id=" + checkpointingJob);
    alpha.cancel(checkpointingJob);
    Await.until(
        Duration.ofSeconds(4 * LEASE_SECONDS + 10),
        "four leases pass",
        () -> System.currentTimeMillis() - stoppedAtMillis >= 4 * LEASE_SECONDS * 1000L);
    host.sigcont();
    cluster.forEachNode(node -> node.awaitMembers(ALL_NODES));
    executionLog.release("woken");
    JsonNode finishedJob = assertSucceeds(id, 60);
    assertThat(finishedJob.path("incarnation").asInt()).isEqualTo(previousIncarnation + 1);
    assertThat(executionLog.events(id, "started").getLast()).isEqualTo(secondStart);
  }

  @Test
  void resumesFromCheckpointAfterKeeperIsKilled() {
    String id = submit(executionLog.committingJob(60, 0.1, 5, "keeper"));
    executionLog.await(id, "committed", 3);
    awaitTwoCheckpoints(id);
    int storedCount = storedCheckpoints(id).getLast().count();
    // On a busy machine, the short lease can have moved the task since its start.
    ExecutionLog.Event commitEvent = executionLog.events(id, "committed").getLast();
    cluster.node(commitEvent.host()).killKeeper9();
    ExecutionLog.Event secondStart = executionLog.awaitStartAfter(id, commitEvent.incarnation());
    assertThat(commitEvent.isAlive()).isFalse();
    assertThat(secondStart.count()).isGreaterThanOrEqualTo(storedCount);
    executionLog.release("keeper");
    assertSucceeds(id, 60);
  }

  @Test
  void holdsTaskAfterTwoHostsDieUntilReleased() {
    String id = submit(executionLog.countingJob(600, 0.1).move("restart"));
    TestNode firstHost = cluster.node(alpha.awaitRunning(id));
    executionLog.await(id, "started", 1);
    firstHost.kill9();
    ExecutionLog.Event secondStart = executionLog.awaitStartAfter(id, 1);
    // A host loss counts against the task only if the home knew that the task was running.
    assertThat(alpha.awaitRunning(id)).isEqualTo(secondStart.host());
    cluster.node(secondStart.host()).kill9();
    Await.until(
        Duration.ofSeconds(LEASE_SECONDS + 30),
        "the job is held",
        () -> alpha.show(id).path("state").asText().equals("held"),
        () -> alpha.show(id).toString());
    String lostHosts = firstHost.name() + ", " + secondStart.host();
    assertThat(alpha.show(id).path("cause").asText()).isEqualTo("hosts_died");
    assertThat(alpha.show(id).path("reason").asText()).endsWith(lostHosts);
    firstHost.start();
    firstHost.awaitMembers(Set.of("alpha", firstHost.name()));
    assertThat(alpha.list("/jobs/" + id + "/why").path("summary").asText())
        .contains(lostHosts, "mosq release");
    assertThat(alpha.show(id).path("state").asText()).isEqualTo("held");
    alpha.release(id);
    assertThat(alpha.awaitRunning(id)).isEqualTo(firstHost.name());
    alpha.cancel(id);
    cluster.node(secondStart.host()).start();
  }

  /** Waits until the home stores two checkpoints of the task, which is the most it retains. */
  private static void awaitTwoCheckpoints(String id) {
    Await.until(
        Duration.ofSeconds(30),
        "two checkpoints of " + id + " are at home",
        () -> storedCheckpoints(id).size() > 1,
        () -> executionLog.events(id).toString());
  }

  private static List<ExecutionLog.StoredCheckpoint> storedCheckpoints(String id) {
    return ExecutionLog.storedCheckpoints(cluster.node("alpha"), id);
  }

  private static void flipBit(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 0x10;
    Files.write(file, bytes);
  }

  private static String submit(JobRequestBuilder request) {
    return alpha.submit(request.notOn("alpha").lease(LEASE_SECONDS));
  }

  /** Migrates the task to the host if necessary, and returns the attempt that runs there. */
  private static int ensureRunningOn(String id, String host) {
    // Retry, because load reports are late on a busy machine and stale reports prevent migration.
    Await.until(
        Duration.ofSeconds(60),
        id + " runs at " + host,
        () -> alpha.awaitRunning(id).equals(host) || alpha.migrate(id, host).status() == 200);
    alpha.awaitRunning(id);
    return alpha.show(id).path("incarnation").asInt();
  }

  private static JsonNode assertSucceeds(String id, int count) {
    JsonNode finishedJob = alpha.awaitFinished(id);
    assertThat(finishedJob.path("state").asText()).isEqualTo("done");
    assertThat(alpha.output(id)).isEqualTo(ExecutionLog.expectedOutput(count));
    assertThat(executionLog.events(id, "ended")).hasSize(1);
    assertThat(executionLog.concurrentRuns()).isEmpty();
    return finishedJob;
  }
}
