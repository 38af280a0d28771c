package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.testcluster.Await;
import dev.mosey.node.testcluster.ClusterLogs;
import dev.mosey.node.testcluster.Diary;
import dev.mosey.node.testcluster.Lateness;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNetwork;
import dev.mosey.node.testcluster.TestNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests network partitions between nodes that run in separate namespaces and communicate over TLS.
 */
@ExtendWith(ClusterLogs.class)
@Order(1) // This class is slow, so it starts first.
final class CutNetworkIT {
  /**
   * Must exceed the delay of the reports that renew the lease, which is up to 3 s on a busy
   * machine.
   */
  private static final int LEASE_SECONDS = 5;

  /** Only the last quarter of the lease is available for checkpointing. */
  private static final int SAVING_LEASE_SECONDS = 12;

  private static final long BOUND_MILLIS = (LEASE_SECONDS + 3) * 1000L;
  private static final int COUNT = 120;
  private static final int FEW = 30;
  private static final Set<String> ALL = Set.of("alpha", "beta", "gamma");
  private static TestNetwork network;
  private static TestCluster cluster;
  private static Diary diary;

  @BeforeAll
  static void start() {
    assumeTrue(
        TestNetwork.isPossible() || System.getenv("MOSEY_NO_SKIP") != null,
        "network namespaces require root and the ip command");
    network = new TestNetwork();
    cluster =
        TestCluster.in(network, "alpha", "beta", "gamma")
            .slots(6)
            .set("guests.checkpoint-before", "3s")
            .start();
    diary = new Diary(cluster);
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void whatRanAcrossACutRunsAgainOnTheSideOfItsHomeAndBothSidesTakeNewWork() {
    cluster.awaitUp(3);
    TestJobs alpha = cluster.node("alpha").jobs();
    alpha.tune("policy", "static");
    String id =
        alpha.submit(
            diary.counting(COUNT, 0.1, "mended").move("restart").not("alpha").lease(LEASE_SECONDS));
    TestNode host = cluster.node(alpha.awaitRunning(id));
    String abroad =
        host.jobs()
            .submit(
                diary.committing(COUNT, 0.1, 10, "mended").on("alpha").lease(SAVING_LEASE_SECONDS));
    host.jobs().awaitRunning(abroad);
    Diary.Line first = diary.await(id, "started", 1);
    Await.until(
        Duration.ofSeconds(20),
        "the home has stored a checkpoint",
        () -> !Diary.kept(host, abroad).isEmpty());

    // The lease expires before the cluster notices that the host is gone. While no other node has
    // capacity, the task must wait instead of being placed on that host again.
    String third = host.name().equals("beta") ? "gamma" : "beta";
    alpha.verb(third, "block");
    Lateness lateness = new Lateness(cluster.node("alpha"), diary);
    long cut = System.currentTimeMillis();
    network.cut(host.name());
    int kept = Diary.kept(host, abroad).getLast().count();
    alpha.await(
        id, "is requeued after lease expiry", job -> job.path("state").asText().equals("waiting"));
    alpha.verb(third, "noblock");
    Diary.Line second = diary.awaitAfter(id, 1);
    assertThat(first.isAlive()).isFalse();
    assertThat(second.host()).isNotEqualTo(host.name());
    assertThat(second.millis() - cut).isBetween(0L, BOUND_MILLIS + lateness.millis());
    Diary.Line saved = diary.awaitSaved(abroad, cut);
    diary.awaitGone(saved);
    for (TestNode other : cluster.others(host.name())) {
      Await.until(
          Duration.ofSeconds(40),
          other.name() + " has removed " + host.name(),
          () -> other.members().size() == 2,
          other::tail);
    }

    List<String> own = Stream.of(alpha, host.jobs()).map(CutNetworkIT::runOne).toList();

    // If the network came back within the lease, the task would resume in the same attempt.
    host.jobs()
        .await(
            abroad,
            "is requeued after lease expiry",
            job -> job.path("state").asText().equals("waiting"));
    network.mend(host.name());
    cluster.each(node -> node.awaitMembers(ALL));
    diary.release("mended");
    for (TestNode node : cluster.nodes()) {
      for (String each : own) {
        assertThat(node.jobs().awaitEnd(each).path("state").asText()).isEqualTo("done");
        assertThat(node.jobs().output(each)).isEqualTo(Diary.numbers(3));
      }
    }
    // The task resumes from its final checkpoint, or from the home's copy if it is placed before
    // the host reports.
    assertThat(diary.awaitAfter(abroad, 1).count()).isBetween(kept, saved.count());
    for (String each : new String[] {id, abroad}) {
      assertThat(alpha.awaitEnd(each).path("state").asText()).isEqualTo("done");
      assertThat(host.jobs().output(each)).isEqualTo(Diary.numbers(COUNT));
      assertThat(diary.of(each, "ended")).hasSize(1);
    }
    assertThat(diary.twice()).isEmpty();
  }

  @Test
  void ofTwoNodesEachRunsTheWorkOfItsOwnHomeWhileTheyAreCut() {
    cluster.awaitUp(3);
    TestNode gamma = cluster.node("gamma");
    gamma.terminate();
    assertThat(gamma.awaitExit()).isZero();
    List<TestNode> two = cluster.others("gamma");
    two.forEach(node -> node.awaitMembers(Set.of("alpha", "beta")));
    two.getFirst().jobs().tune("policy", "static");
    List<String> abroad = two.stream().map(CutNetworkIT::runAbroad).toList();

    try {
      Lateness lateness = new Lateness(two.getFirst(), diary);
      Lateness there = new Lateness(two.getLast(), diary);
      network.cut("beta");
      long cut = System.currentTimeMillis();
      List<Diary.Line> again = abroad.stream().map(id -> diary.awaitAfter(id, 1)).toList();
      long bound = BOUND_MILLIS + Math.max(lateness.millis(), there.millis());
      for (int i = 0; i < 2; i++) {
        TestNode home = two.get(i);
        Diary.Line second = again.get(i);
        assertThat(diary.await(abroad.get(i), "started", 1).isAlive()).isFalse();
        assertThat(second.host()).isEqualTo(home.name());
        assertThat(second.millis() - cut).isBetween(0L, bound);
      }
      diary.release("cut");
      two.forEach(node -> runOne(node.jobs()));
      for (int i = 0; i < 2; i++) {
        TestJobs home = two.get(i).jobs();
        assertThat(home.awaitEnd(abroad.get(i)).path("state").asText()).isEqualTo("done");
        assertThat(home.output(abroad.get(i))).isEqualTo(Diary.numbers(FEW));
      }
    } finally {
      network.mend("beta");
      gamma.start();
    }
    cluster.awaitUp(3);
    assertThat(diary.twice()).isEmpty();
  }

  /** Starts a job on the other of two nodes. The job may later restart on its home. */
  private static String runAbroad(TestNode home) {
    home.jobs().verb(home.name(), "block");
    String id =
        home.jobs().submit(diary.counting(FEW, 0.1, "cut").move("restart").lease(LEASE_SECONDS));
    assertThat(home.jobs().awaitRunning(id)).isNotEqualTo(home.name());
    diary.await(id, "started", 1);
    home.jobs().verb(home.name(), "noblock");
    return id;
  }

  /**
   * Asserts that one side of the partition accepts and completes a job, and returns the job's id.
   */
  private static String runOne(TestJobs side) {
    String id = side.submit(diary.counting(3, 0.05));
    assertThat(side.awaitEnd(id).path("state").asText()).isEqualTo("done");
    return id;
  }
}
