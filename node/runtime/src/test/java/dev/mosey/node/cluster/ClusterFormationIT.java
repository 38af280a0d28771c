package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that nodes form a cluster, rejoin after restarts and reject nodes that do not belong. */
@ExtendWith(ClusterExtension.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Order(1) // The slowest test class starts first, so that it does not prolong the build.
final class ClusterFormationIT {
  private static final Set<String> ALL_NODES = Set.of("alpha", "beta", "gamma");
  private static final Duration SATURATION_TIME = Duration.ofSeconds(15);
  private static TestCluster cluster;

  @BeforeAll
  static void start() {
    cluster = TestCluster.of("alpha", "beta", "gamma").start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  @Order(1)
  void threeNodesFormCluster() {
    cluster.awaitUp(3);
    for (TestNode node : cluster.nodes()) {
      assertThat(node.sessionLog())
          .containsPattern("mosd: " + node.name() + " is up in a cluster of [123], http://127");
    }
  }

  @Test
  @Order(2)
  void killedNodesReformClusterStartingWithAnyOfThem() {
    cluster.forEachNode(TestNode::kill9);
    TestNode gamma = cluster.node("gamma").start();
    gamma.awaitLine("gamma is up in a cluster of 1");
    cluster.node("beta").start();
    cluster.awaitUp(2);
    cluster.node("alpha").start();
    cluster.awaitUp(3);
  }

  @Test
  @Order(3)
  void nodesRejoinInAnyOrderAndClonedNodeIsRejected() throws IOException {
    TestNode gamma = cluster.node("gamma");
    ExecutionLog executionLog = new ExecutionLog(cluster);
    String id = gamma.jobs().submit(executionLog.countingJob(1, 0, "copied").on("gamma"));
    executionLog.await(id, "started", 1);
    cluster.forEachNode(TestNode::terminate);
    cluster.forEachNode(node -> assertThat(node.awaitExit()).isZero());
    try (TestCluster copyCluster = TestCluster.of("gamma")) {
      TestNode copy = copyCluster.node("gamma");
      copyKey(copyCluster);
      copyTree(gamma.directory().resolve("data"), copy.directory().resolve("data"));
      cluster.node("beta").start();
      cluster.node("alpha").start();
      gamma.start();
      cluster.awaitUp(3);
      executionLog.await(id, "started", 2);
      copy.start();
      assertThat(copy.awaitExit()).isEqualTo(1);
      assertThat(copy.sessionLog())
          .containsPattern(
              "mosd: gamma cannot join its cluster: rejected by (alpha|beta|gamma): a node called"
                  + " gamma with the same job records is already running at ");
    }
    assertThat(executionLog.events(id, "started")).hasSize(2);
    executionLog.release("copied");
    assertThat(gamma.isAlive()).isTrue();
    assertThat(gamma.sessionLog()).doesNotContain("event=removed-from-cluster");
    cluster.forEachNode(node -> node.awaitMembers(ALL_NODES));
  }

  @Test
  @Order(4)
  void removedNodeRejoinsAfterSigcont() {
    TestNode beta = cluster.node("beta");
    long pid = beta.pid();
    beta.sigstop();
    for (String other : List.of("alpha", "gamma")) {
      TestNode node = cluster.node(other);
      Await.until(
          TestCluster.REMOVAL_TIMEOUT,
          other + " has removed beta",
          () -> node.members().equals(Set.of("alpha", "gamma")),
          node::tail);
    }
    beta.sigcont();
    beta.awaitLine("event=removed-from-cluster");
    cluster.forEachNode(node -> node.awaitMembers(ALL_NODES));
    assertThat(beta.pid()).isEqualTo(pid);
    assertThat(beta.isAlive()).isTrue();
  }

  @Test
  @Order(5)
  void membershipAndAdmissionHoldUnderCpuSaturation() throws IOException {
    List<Process> busyLoops = new ArrayList<>();
    List<TestNode> members = cluster.nodes();
    List<Integer> logOffsets = members.stream().map(node -> node.sessionLog().length()).toList();
    try {
      for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors(); i++) {
        // Use the same nice value as workloads.
        busyLoops.add(
            new ProcessBuilder("nice", "-n", "10", "sh", "-c", "while :; do :; done").start());
      }
      long deadlineNanos = System.nanoTime() + SATURATION_TIME.toNanos();
      assertDuplicateNameRejected();
      assertMismatchedSettingsRejected();
      Await.until(
          SATURATION_TIME.plusSeconds(10),
          "time passes",
          () -> System.nanoTime() - deadlineNanos > 0);
    } finally {
      busyLoops.forEach(Process::destroyForcibly);
    }
    for (int i = 0; i < logOffsets.size(); i++) {
      TestNode node = members.get(i);
      assertThat(node.reachableMembers()).isEqualTo(ALL_NODES);
      assertThat(node.sessionLog().substring(logOffsets.get(i)))
          .doesNotContain("event=removed-from-cluster")
          .doesNotContain("members=[alpha, beta]")
          .doesNotContain("members=[alpha, gamma]")
          .doesNotContain("members=[beta, gamma]");
    }
  }

  private static void assertDuplicateNameRejected() {
    try (TestCluster impostors = TestCluster.of("gamma")) {
      TestNode impostor = impostors.node("gamma");
      copyKey(impostors);
      impostor.argument("--seed", cluster.node("alpha").address()).start();
      assertThat(impostor.awaitExit()).isEqualTo(1);
      assertThat(impostor.sessionLog())
          .contains(
              "mosd: gamma cannot join its cluster: rejected by alpha: another node called gamma,"
                  + " with other job records, belongs to the cluster");
    }
  }

  private static void assertMismatchedSettingsRejected() {
    TestNode delta = cluster.add("delta").set("cluster.heartbeat-pause", "7s").start();
    assertThat(delta.awaitExit()).isEqualTo(1);
    assertThat(delta.sessionLog())
        .contains(
            "mosd: delta cannot join its cluster: rejected by alpha: the settings under"
                + " mosd.cluster");
  }

  private static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        Path target = to.resolve(from.relativize(file));
        Files.createDirectories(target.getParent());
        Files.copy(file, target);
      }
    }
  }

  @Test
  @Order(6)
  void rejectsNodeWithDifferentKey() {
    try (TestCluster foreignCluster = TestCluster.of("friend", "stranger")) {
      String seed = cluster.node("alpha").address();
      TestNode foreignNode = foreignCluster.node("stranger").argument("--seed", seed).start();
      assertThat(foreignNode.awaitExit()).isEqualTo(1);
      assertThat(foreignNode.sessionLog())
          .contains(
              "mosd: stranger cannot join its cluster: "
                  + seed
                  + " belongs to a cluster with another key")
          .contains("hint: " + JoinReasons.hint(Cause.WRONG_KEY));
      // The node joins a peer with the same key, even if that peer responds later.
      TestNode foreignPeer = foreignCluster.node("friend").start().awaitUp();
      foreignPeer.sigstop();
      // Probe slowly, so that the response arrives in time on a busy machine.
      foreignNode.set("cluster.knock-interval", "2s").start().awaitLine("event=other-key");
      foreignPeer.sigcont();
      foreignCluster.awaitUp(2);
      // A former member keeps waiting for its own cluster instead of exiting.
      foreignNode.terminate();
      assertThat(foreignNode.awaitExit()).isZero();
      foreignPeer.sigstop();
      foreignNode.set("cluster.knock-interval", "100ms").start();
      foreignNode.awaitLine("mosd: stranger has not joined its cluster: " + seed + " belongs to ");
      foreignNode.awaitLine("cause: wrong_key");
      foreignPeer.sigcont();
      foreignCluster.awaitUp(2);
    }
    cluster.node("alpha").awaitMembers(ALL_NODES);
  }

  @Test
  @Order(7)
  void plaintextConnectionReceivesNoData() throws IOException {
    String[] address = cluster.node("alpha").address().split(":");
    try (Socket socket = new Socket(address[0], Integer.parseInt(address[1]))) {
      socket.setSoTimeout(20_000);
      socket.getOutputStream().write("AKKA\1hello".getBytes(StandardCharsets.US_ASCII));
      socket.getOutputStream().flush();
      InputStream in = socket.getInputStream();
      byte[] response = in.readAllBytes();
      // At most a TLS alert: record type 21, seven bytes.
      assertThat(response.length).isLessThanOrEqualTo(7);
    }
  }

  @Test
  @Order(8)
  void reportsPortInUse() throws IOException {
    try (ServerSocket occupiedSocket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        TestCluster singleNodeCluster = TestCluster.of("delta")) {
      int port = occupiedSocket.getLocalPort();
      TestNode node =
          singleNodeCluster.node("delta").argument("--port", String.valueOf(port)).start();
      assertThat(node.awaitExit()).isEqualTo(1);
      assertThat(node.sessionLog())
          .isEqualTo(
              "mosd: port "
                  + port
                  + " on 127.0.0.1 is in use\n"
                  + "hint: choose another port with --port (0 picks a free one), or stop the"
                  + " program that uses this one\n");
    }
  }

  @Test
  @Order(9)
  void usageErrorExitsWithStatusTwo() {
    try (TestCluster singleNodeCluster = TestCluster.of("delta")) {
      TestNode node = singleNodeCluster.node("delta").argument("--slot", "3").start();
      assertThat(node.awaitExit()).isEqualTo(2);
      assertThat(node.sessionLog())
          .startsWith("mosd: unknown option --slot\n")
          .doesNotContain("\tat ");
      assertThat(node.sessionLog()).contains("hint: ").contains("--slots");
    }
  }

  private static void copyKey(TestCluster other) {
    try {
      Files.createDirectories(other.keyDirectory());
      for (String file : List.of("cluster.pem", "token")) {
        Files.copy(cluster.keyDirectory().resolve(file), other.keyDirectory().resolve(file));
      }
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
