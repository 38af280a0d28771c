package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.StolenKey;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests load balancing, migration, draining and cluster-wide queries on three nodes. */
@ExtendWith(ClusterExtension.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Order(1) // This class is slow, so it starts first.
final class ThreeNodeClusterIT {
  private static final int TASK_COUNT = 24;

  /**
   * On a busy machine migrations cost more, so the last ones pay off only after the tasks have run
   * for longer.
   */
  private static final Duration BALANCE_TIMEOUT = Duration.ofSeconds(100);

  private static final Duration SETTLE_TIME = Duration.ofSeconds(8);
  private static TestCluster cluster;
  private static ExecutionLog executionLog;
  private static KeyMaterial pendingKey;
  private static TestJobs alpha;
  private static TestJobs beta;
  private static TestJobs gamma;

  @BeforeAll
  static void start() throws IOException {
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(TASK_COUNT)
            .set("speed", "1")
            .set("gateway.call-timeout", "15s");
    pendingKey = beginKeyRotation(cluster.node("gamma"));
    executionLog = new ExecutionLog(cluster);
    alpha = cluster.node("alpha").jobs();
    beta = cluster.node("beta").jobs();
    gamma = cluster.node("gamma").jobs();
  }

  /**
   * Gives the node a separate key directory with an unfinished key rotation, and returns the
   * pending key.
   */
  private static KeyMaterial beginKeyRotation(TestNode node) throws IOException {
    KeyDirectory sharedKeys = new KeyDirectory(cluster.keyDirectory());
    KeyMaterial nextKey = ClusterKey.open(sharedKeys).generateNext();
    KeyMaterial currentKey = sharedKeys.read().orElseThrow();
    KeyDirectory nodeKeys = new KeyDirectory(node.directory().resolve("key"));
    nodeKeys.write(currentKey, List.of(currentKey, nextKey));
    node.argument("--key-dir", nodeKeys.path().toString());
    return nextKey;
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  /**
   * Load reports are a second or two old, so a node may receive one task too many and pass it on.
   * {@code ConvergenceTest} shows that no task migrates twice when loads are exact.
   */
  @Test
  @Order(1)
  void balancesTasksAcrossThreeNodesWithoutMigratingBack() {
    cluster.node("alpha").start().awaitUp();
    alpha.controlNode("alpha", "stay");
    String id =
        alpha.submit(
            executionLog
                .countingJob(100_000, 0.5)
                .move("checkpoint")
                .arraySize(TASK_COUNT)
                .lease(30));
    alpha.awaitRunning(id, TASK_COUNT);
    assertThat(alpha.hosts(id, TASK_COUNT)).hasSize(TASK_COUNT).containsValue("alpha");
    cluster.node("beta").start();
    cluster.node("gamma").start();
    cluster.node("beta").awaitUp();
    cluster.node("gamma").awaitUp();
    Await.until(
        Duration.ofSeconds(30),
        "alpha has two migration targets",
        () -> alpha.list("/processes/" + id + ".1/prospects").path("items").size() == 2);
    alpha.controlNode("alpha", "nostay");

    AtomicReference<Map<Integer, String>> hosts = new AtomicReference<>();
    Await.until(
        BALANCE_TIMEOUT,
        "a third on each node, give or take one",
        () -> {
          hosts.set(alpha.hosts(id, TASK_COUNT));
          return cluster.nodes().stream()
              .mapToInt(node -> Collections.frequency(hosts.get().values(), node.name()))
              .allMatch(count -> Math.abs(count - TASK_COUNT / 3) <= 1);
        },
        () -> hosts.get().toString());
    waitFor(SETTLE_TIME);
    List<List<String>> hostHistories = tasks(id).map(ThreeNodeClusterIT::hostHistory).toList();
    assertThat(hostHistories).allSatisfy(history -> assertThat(history).doesNotHaveDuplicates());
    assertThat(hostHistories.stream().mapToInt(history -> history.size() - 1).sum())
        .as("migrations (16 are needed) in %s", hostHistories)
        .isBetween(15, 19);
    alpha.cancel(id);
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  /** Returns the nodes on which the task has run, in order. */
  private static List<String> hostHistory(String task) {
    Stream<JsonNode> moves = alpha.show(task).path("moves").valueStream();
    return Stream.concat(Stream.of("alpha"), moves.map(move -> move.path("to").asText())).toList();
  }

  @Test
  @Order(2)
  void jobsAreVisibleFromEveryNode() {
    cluster.awaitUp(3);
    for (TestNode home : cluster.nodes()) {
      String id = home.jobs().submit(executionLog.countingJob(5, 0.05).arraySize(3));
      assertThat(id).startsWith(home.name() + ".");
      for (TestNode reader : cluster.nodes()) {
        TestJobs jobs = reader.jobs();
        assertThat(jobs.awaitFinished(id).path("tasks").path("done").asInt()).isEqualTo(3);
        assertThat(jobs.output(id + ".2")).isEqualTo(ExecutionLog.expectedOutput(5));
        JsonNode page = jobs.list("/history");
        assertThat(TestJobs.ids(page)).contains(id);
        assertThat(page.path("incomplete")).isEmpty();
      }
    }
    for (TestNode reader : cluster.nodes()) {
      Map<String, Long> listedCounts = new TreeMap<>();
      for (JsonNode job : reader.jobs().list("/history").path("items")) {
        listedCounts.merge(job.path("home").asText(), 1L, Long::sum);
      }
      Map<String, Long> summedCounts = new TreeMap<>();
      for (JsonNode sum : reader.jobs().list("/history?sum=home").path("items")) {
        summedCounts.put(sum.path("keys").path("home").asText(), sum.path("jobs").asLong());
      }
      assertThat(summedCounts).hasSize(3).isEqualTo(listedCounts);
    }
  }

  @Test
  @Order(3)
  void outputIsUnchangedAfterThirtyMigrations() {
    prepareStaticCluster();
    String baselineJob =
        gamma.submit(executionLog.countingJob(300, 0.02).move("checkpoint").lease(10));
    String id =
        beta.submit(executionLog.countingJob(300, 0.02, "moved").move("checkpoint").lease(10));
    String host = beta.awaitRunning(id);
    List<String> names = List.of("alpha", "beta", "gamma");
    for (int move = 1; move <= 30; move++) {
      String target = names.get((names.indexOf(host) + 1 + move % 2) % 3);
      TestHttp.Response response = gamma.migrate(id, target);
      assertThat(response.status()).as("move %d: %s", move, response.text()).isEqualTo(200);
      int expectedMoves = move;
      JsonNode migratedJob =
          alpha.await(id, "has moved", job -> job.path("moves").size() == expectedMoves);
      assertThat(migratedJob.path("host").asText()).isEqualTo(target);
      alpha.awaitRunning(id);
      host = target;
    }
    executionLog.release("moved");
    JsonNode finishedJob = alpha.awaitFinished(id);
    assertThat(finishedJob.path("state").asText()).isEqualTo("done");
    assertThat(finishedJob.path("moves")).hasSize(30);
    assertThat(finishedJob.path("incarnation").asInt()).isEqualTo(31);
    assertThat(gamma.awaitFinished(baselineJob).path("state").asText()).isEqualTo("done");
    assertThat(beta.output(id))
        .isEqualTo(gamma.output(baselineJob))
        .isEqualTo(ExecutionLog.expectedOutput(300));
    assertThat(executionLog.events(id, "ended")).hasSize(1);
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  @Test
  @Order(4)
  void frozenTasksResumeWithoutDuplicateOutput() {
    prepareStaticCluster();
    String checkpointingJob =
        beta.submit(executionLog.countingJob(200, 0.02, "frozen").move("checkpoint").lease(10));
    String pinnedJob =
        beta.submit(executionLog.countingJob(200, 0.02, "frozen").move("never").on("gamma"));
    String host = beta.awaitRunning(checkpointingJob);
    beta.awaitRunning(pinnedJob);

    JsonNode checkpointResult = expectOk(gamma.migrate(checkpointingJob, "checkpoint"));
    assertThat(checkpointResult.path("bytes").asLong()).isPositive();
    assertThat(alpha.awaitRunning(checkpointingJob)).isEqualTo(host);
    assertThat(alpha.migrate(pinnedJob, "checkpoint").text())
        .contains("cannot checkpoint " + pinnedJob);

    JsonNode freezeResult = expectOk(gamma.migrate(checkpointingJob, "freeze"));
    assertThat(freezeResult.path("message").asText())
        .contains("was frozen")
        .contains("on its home node");
    JsonNode frozenJob = alpha.show(checkpointingJob);
    assertThat(frozenJob.path("state").asText()).isEqualTo("frozen");
    assertThat(frozenJob.path("frozen").asText()).isEqualTo("hand");
    assertThat(frozenJob.has("host")).isFalse();
    assertThat(alpha.migrate(checkpointingJob, "alpha").text()).contains("is frozen, not running");
    assertThat(expectOk(alpha.migrate(pinnedJob, "freeze")).path("message").asText())
        .contains("is suspended on gamma");
    assertThat(gamma.show(pinnedJob).path("state").asText()).isEqualTo("frozen");
    assertThat(TestJobs.ids(alpha.list("/processes"))).contains(checkpointingJob, pinnedJob);

    expectOk(alpha.migrate(pinnedJob, "continue"));
    expectOk(gamma.migrate(checkpointingJob, "continue"));
    assertThat(alpha.migrate(checkpointingJob, "continue").text()).contains("has no frozen tasks");
    executionLog.release("frozen");
    for (String id : List.of(checkpointingJob, pinnedJob)) {
      assertThat(alpha.awaitFinished(id).path("state").asText()).isEqualTo("done");
      assertThat(beta.output(id)).isEqualTo(ExecutionLog.expectedOutput(200));
    }
    assertThat(alpha.show(checkpointingJob).path("restarts").asInt()).isZero();
    assertThat(executionLog.concurrentRuns()).isEmpty();
  }

  private static JsonNode expectOk(TestHttp.Response response) {
    assertThat(response.status()).as(response.text()).isEqualTo(200);
    return response.json();
  }

  @Test
  @Order(5)
  void expelAndDrainMigrateTasksAndListUnmovableOnes() {
    prepareStaticCluster();
    String pinnedJob =
        beta.submit(executionLog.countingJob(40, 0.02, "drained").move("never").on("beta"));
    String arrayJob =
        beta.submit(executionLog.countingJob(40, 0.02, "drained").move("checkpoint").arraySize(4));
    String restartableJob =
        beta.submit(executionLog.countingJob(40, 0.02, "drained").move("restart"));
    beta.awaitRunning(arrayJob, 4);
    beta.awaitRunning(pinnedJob);
    for (String id : List.of(arrayJob + ".1", arrayJob + ".2", restartableJob)) {
      if (!beta.awaitRunning(id).equals("beta")) {
        assertThat(beta.migrate(id, "beta").status()).isEqualTo(200);
      }
    }
    String pinnedGuest =
        alpha.submit(executionLog.countingJob(40, 0.02, "drained").move("never").on("beta"));
    alpha.awaitRunning(pinnedGuest);
    assertThat(remainingIds(alpha.controlNode("beta", "expel"))).containsExactly(pinnedGuest);
    List<String> movableTasks =
        List.of(arrayJob + ".1", arrayJob + ".2", arrayJob + ".3", arrayJob + ".4", restartableJob);
    for (String id : movableTasks) {
      assertThat(alpha.awaitRunning(id)).isNotEqualTo("beta");
    }

    assertThat(beta.migrate(restartableJob, "gamma").status()).isIn(200, 422);
    JsonNode drainResult = beta.drain("gamma", 30);
    assertThat(remainingIds(drainResult)).isEmpty();
    assertThat(drainResult.path("message").asText()).contains("drained");
    for (String id : movableTasks) {
      assertThat(alpha.awaitRunning(id)).isNotEqualTo("gamma");
    }
    assertThat(remainingIds(beta.drain("beta", 1))).containsExactly(pinnedGuest, pinnedJob);
    for (String id : movableTasks) {
      assertThat(alpha.awaitRunning(id)).isEqualTo("alpha");
    }

    executionLog.release("drained");
    for (String id : movableTasks) {
      assertThat(alpha.awaitFinished(id).path("state").asText()).isEqualTo("done");
      assertThat(gamma.output(id)).isEqualTo(ExecutionLog.expectedOutput(40));
      assertThat(executionLog.events(id, "ended")).hasSize(1);
    }
    assertThat(alpha.awaitFinished(pinnedJob).path("moves")).isEmpty();
    alpha.awaitFinished(pinnedGuest);
    assertThat(executionLog.concurrentRuns()).isEmpty();
    alpha.controlNode("gamma", "undrain");
    alpha.controlNode("beta", "undrain");
  }

  @Test
  @Order(6)
  void rotatesKeyUnderLoadAndRejectsOldKey() throws IOException {
    prepareStaticCluster();
    KeyDirectory keys = new KeyDirectory(cluster.keyDirectory());
    KeyMaterial oldKey = keys.read().orElseThrow();
    SSLContext stolenContext = StolenKey.context(oldKey);
    assertThat(StolenKey.isAccepted(stolenContext, cluster.node("beta"))).isTrue();
    String id =
        beta.submit(executionLog.countingJob(60, 0.02, "changed").move("checkpoint").arraySize(6));
    beta.awaitRunning(id, 6);

    CompletableFuture<TestHttp.Response> rotation =
        CompletableFuture.supplyAsync(
            () -> cluster.node("alpha").http().post("/key/rotate", "{}"),
            command -> Thread.ofVirtual().start(command));
    while (!rotation.isDone()) {
      for (TestNode node : cluster.nodes()) {
        assertThat(node.jobs().show(id).path("tasks").path("running").asInt()).isEqualTo(6);
      }
    }
    JsonNode result = expectOk(rotation.join());
    assertThat(result.path("nodes")).hasSize(3);
    assertThat(result.path("fingerprint").asText()).isEqualTo(pendingKey.fingerprint());
    assertThat(keys.accepted()).containsExactly(pendingKey);

    for (TestNode node : cluster.nodes()) {
      Map<String, String> token = Map.of("Authorization", "Bearer " + oldKey.token());
      assertThat(node.http().send("GET", "/jobs", null, token).status()).isEqualTo(401);
      assertThat(StolenKey.isAccepted(stolenContext, node)).as(node.name()).isFalse();
      assertThat(node.reachableMembers()).hasSize(3);
      assertThat(alpha.migrate(id + ".1", node.name()).status()).isIn(200, 422);
      alpha.awaitRunning(id + ".1");
    }
    executionLog.release("changed");
    assertThat(alpha.awaitFinished(id).path("tasks").path("done").asInt()).isEqualTo(6);
    assertThat(gamma.output(id + ".1")).isEqualTo(ExecutionLog.expectedOutput(60));
    assertThat(executionLog.concurrentRuns()).isEmpty();

    try (TestCluster oldKeyCluster = TestCluster.of("stranger")) {
      new KeyDirectory(oldKeyCluster.keyDirectory()).write(oldKey);
      String seed = cluster.node("alpha").address();
      TestNode oldKeyNode = oldKeyCluster.node("stranger").argument("--seed", seed).start();
      assertThat(oldKeyNode.awaitExit()).isEqualTo(1);
      assertThat(oldKeyNode.sessionLog()).contains(seed + " belongs to a cluster with another key");
    }
  }

  @Test
  @Order(7)
  void marksListIncompleteWhileHomeIsUnreachable() {
    TestNode home = cluster.node("gamma");
    String id = gamma.submit(executionLog.countingJob(3, 0.01).set("hold", true));
    assertThat(TestJobs.ids(beta.list("/jobs"))).contains(id);
    home.kill9();
    Await.until(
        Duration.ofSeconds(30),
        "beta can't reach gamma",
        () -> cluster.node("beta").reachableMembers().size() == 2);
    Await.until(
        Duration.ofSeconds(30),
        "beta reports gamma's jobs as missing",
        () -> beta.list("/jobs").path("incomplete").toString().equals("[\"gamma\"]"));
    assertThat(TestJobs.ids(beta.list("/jobs"))).doesNotContain(id);
    // The node restarts with the key that the previous test rotated in.
    home.start();
    cluster.awaitUp(3);
    Await.until(
        Duration.ofSeconds(30),
        "gamma's job is back",
        () -> TestJobs.ids(beta.list("/jobs")).contains(id));
    assertThat(beta.list("/jobs").path("incomplete")).isEmpty();
  }

  /** Starts any node that is down and disables automatic migration. */
  private static void prepareStaticCluster() {
    cluster.nodes().stream().filter(node -> !node.isAlive()).forEach(TestNode::start);
    cluster.awaitUp(3);
    cluster.disableBalancing();
  }

  private static List<String> remainingIds(JsonNode response) {
    return response.path("left").valueStream().map(JsonNode::asText).toList();
  }

  private static Stream<String> tasks(String id) {
    return IntStream.rangeClosed(1, TASK_COUNT).mapToObj(task -> id + "." + task);
  }

  private static void waitFor(Duration duration) {
    long deadlineNanos = System.nanoTime() + duration.toNanos();
    Await.until(duration.plusSeconds(5), "time passes", () -> System.nanoTime() >= deadlineNanos);
  }
}
