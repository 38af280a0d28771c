package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.ClusterLogs;
import dev.mosey.node.testcluster.Diary;
import dev.mosey.node.testcluster.SubmittedWork;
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
@ExtendWith(ClusterLogs.class)
final class HomeAwayIT {
  private static final int COUNT = 60;

  /** Only the last quarter of the lease is available for checkpointing. */
  private static final int SHORT = 12;

  private static TestCluster cluster;
  private static Diary diary;
  private static TestNode home;
  private static TestJobs jobs;

  @BeforeAll
  static void start() {
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(6)
            .set("guests.checkpoint-before", "3s")
            .start();
    diary = new Diary(cluster);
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
    // Disable automatic migration.
    jobs.tune("policy", "static");
  }

  @Test
  void guestsRunOnWhileTheirLeaseLastsAndTheOthersStopAndGoOnWhenItIsBack() {
    List<String> runOn =
        Stream.of("never", "restart", "checkpoint")
            .map(move -> submit(diary.counting(COUNT, 0.1, "back").move(move).lease(120)))
            .toList();
    String saves = submit(diary.counting(COUNT, 0.1, "back").move("checkpoint").lease(SHORT));
    String restarts = submit(diary.counting(COUNT, 0.1, "back").move("restart").lease(SHORT));
    Map<String, Diary.Line> first = awaitStarted(runOn);
    first.putAll(awaitStarted(List.of(saves, restarts)));

    long killed = System.currentTimeMillis();
    home.kill9();
    Diary.Line saved = diary.awaitSaved(saves, killed);
    diary.awaitGone(saved);
    diary.awaitGone(first.get(restarts));
    assertThat(saved.count()).isPositive();
    home.start().awaitUp();

    assertThat(diary.awaitAfter(saves, 1).count()).isEqualTo(saved.count());
    assertThat(diary.awaitAfter(restarts, 1).count()).isZero();
    diary.release("back");
    first.keySet().forEach(HomeAwayIT::endsWell);
    for (String id : runOn) {
      assertThat(jobs.show(id).path("incarnation").asInt()).isEqualTo(1);
      assertThat(diary.of(id, "started")).containsExactly(first.get(id));
    }
  }

  private static String submit(SubmittedWork work) {
    return jobs.submit(work.not("alpha"));
  }

  private static Map<String, Diary.Line> awaitStarted(List<String> ids) {
    Map<String, Diary.Line> first = new TreeMap<>();
    for (String id : ids) {
      jobs.awaitRunning(id);
      first.put(id, diary.await(id, "started", 1));
    }
    return first;
  }

  private static void endsWell(String id) {
    assertThat(jobs.awaitEnd(id).path("state").asText()).isEqualTo("done");
    assertThat(jobs.output(id)).isEqualTo(Diary.numbers(COUNT));
    assertThat(diary.of(id, "ended")).hasSize(1);
    assertThat(diary.twice()).isEmpty();
  }
}
