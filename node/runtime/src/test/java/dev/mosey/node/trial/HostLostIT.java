package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.Await;
import dev.mosey.node.testcluster.ClusterLogs;
import dev.mosey.node.testcluster.Diary;
import dev.mosey.node.testcluster.Lateness;
import dev.mosey.node.testcluster.SubmittedWork;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that tasks run again, but never twice at once, when their host is killed, is stopped or
 * loses its keeper.
 */
@ExtendWith(ClusterLogs.class)
@Order(1) // This class is slow, so it starts first.
final class HostLostIT {
  /**
   * Must exceed the delay of the reports that renew the lease, which is up to 3 s on a busy
   * machine.
   */
  private static final int LEASE_SECONDS = 5;

  private static final long BOUND_MILLIS = (LEASE_SECONDS + 3) * 1000L;
  private static final Set<String> ALL = Set.of("alpha", "beta", "gamma");
  private static TestCluster cluster;
  private static Diary diary;
  private static TestJobs alpha;

  @BeforeAll
  static void start() {
    cluster =
        TestCluster.of("alpha", "beta", "gamma")
            .slots(6)
            // Node losses from different tests must not count as one correlated failure.
            .set("books.poison-together", "0s")
            .start();
    diary = new Diary(cluster);
    alpha = cluster.node("alpha").jobs();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void awaitUp() {
    cluster.awaitUp(3);
    // Disable automatic migration.
    alpha.tune("policy", "static");
  }

  @Test
  void theWorkOfAKilledHostRunsAgainWithinTheLeaseAndThreeSeconds() {
    String stepping = submit(diary.stepping(cluster.node("alpha"), 60, 0.2, "killed"));
    TestNode host = cluster.node(alpha.awaitRunning(stepping));
    String fresh = submit(diary.counting(60, 0.1, "killed").move("restart"));
    String saved = submit(diary.committing(60, 0.2, 5, "killed"));
    int beforeFresh = bring(fresh, host.name());
    int beforeSaved = bring(saved, host.name());
    awaitTwoKept(saved);
    awaitTwoKept(stepping);
    int beforeStepping = bring(stepping, host.name());

    Lateness lateness = new Lateness(cluster.node("alpha"), diary);
    Lateness there = new Lateness(survivor(host), diary);
    long killed = System.currentTimeMillis();
    host.kill9();
    int keptOfSaved = kept(saved).getLast().count();
    int keptOfStepping = kept(stepping).getLast().count();

    Diary.Line again = diary.awaitAfter(fresh, beforeFresh);
    Diary.Line onward = diary.awaitAfter(saved, beforeSaved);
    long bound = BOUND_MILLIS + Math.max(lateness.millis(), there.millis());
    Diary.Line stepped = diary.awaitAfter(stepping, beforeStepping);
    for (Diary.Line line : List.of(again, onward)) {
      assertThat(line.millis() - killed).isBetween(0L, bound);
      assertThat(line.host()).isIn("beta", "gamma").isNotEqualTo(host.name());
    }
    // The Java job is not timed, because JVM startup dominates on a busy machine.
    assertThat(stepped.host()).isIn("beta", "gamma").isNotEqualTo(host.name());
    assertThat(again.count()).isZero();
    assertThat(onward.count()).isGreaterThanOrEqualTo(keptOfSaved);
    assertThat(stepped.count()).isGreaterThanOrEqualTo(keptOfStepping);
    diary.release("killed");
    for (String id : List.of(fresh, saved, stepping)) {
      endsWell(id, 60);
    }
    host.start();
  }

  @Test
  void aFrozenHostsBodiesAreDeadBeforeTheyRunElsewhereAndItCommitsNothingOld() throws IOException {
    String id = submit(diary.counting(60, 0.1, "woken").move("restart"));
    TestNode host = cluster.node(alpha.awaitRunning(id));
    String saved = submit(diary.committing(60, 0.2, 5, "never"));
    int incarnation = bring(saved, host.name());
    awaitTwoKept(saved);
    // The previous host may still have an intact copy of a checkpoint from before the migration.
    int arrived = diary.awaitAfter(saved, incarnation - 1).count();
    Await.until(
        Duration.ofSeconds(30),
        "a checkpoint that was made at " + host.name(),
        () -> kept(saved).stream().anyMatch(one -> one.count() > arrived));
    int before = bring(id, host.name());
    Diary.Line first = diary.awaitAfter(id, before - 1);
    // Hold the job once its host is lost, because only then can no newer checkpoint be in flight.
    assertThat(cluster.node("alpha").http().post("/jobs/" + saved + "/hold", "").status())
        .isEqualTo(200);
    Lateness lateness = new Lateness(cluster.node("alpha"), diary);
    Lateness there = new Lateness(survivor(host), diary);
    host.sigstop();
    long frozen = System.currentTimeMillis();
    alpha.await(saved, "is held", job -> job.path("state").asText().equals("held"));
    List<Diary.Kept> kept = kept(saved);
    flipABit(kept.getLast().file());
    alpha.release(saved);
    Diary.Line onward = diary.awaitAfter(saved, incarnation);
    Diary.Line second = diary.awaitAfter(id, before);
    assertThat(first.isAlive()).isFalse();
    assertThat(second.millis() - frozen)
        .isBetween(0L, BOUND_MILLIS + Math.max(lateness.millis(), there.millis()));
    assertThat(second.host()).isNotEqualTo(host.name());
    assertThat(onward.host()).isNotEqualTo(host.name());
    assertThat(onward.count())
        .as("resumes from the previous checkpoint")
        .isEqualTo(kept.get(kept.size() - 2).count());
    Path log = cluster.node("alpha").directory().resolve("log");
    assertThat(Files.readString(log)).contains("event=checkpoint-damaged id=" + saved);
    alpha.cancel(saved);
    Await.until(
        Duration.ofSeconds(4 * LEASE_SECONDS + 10),
        "four leases pass",
        () -> System.currentTimeMillis() - frozen >= 4 * LEASE_SECONDS * 1000L);
    host.sigcont();
    cluster.each(node -> node.awaitMembers(ALL));
    diary.release("woken");
    JsonNode ended = endsWell(id, 60);
    assertThat(ended.path("incarnation").asInt()).isEqualTo(before + 1);
    assertThat(diary.of(id, "started").getLast()).isEqualTo(second);
  }

  @Test
  void whatAKilledKeeperRanGoesOnFromItsCheckpoint() {
    String id = submit(diary.committing(60, 0.1, 5, "keeper"));
    TestNode host = cluster.node(alpha.awaitRunning(id));
    Diary.Line first = diary.await(id, "committed", 3);
    awaitTwoKept(id);
    int kept = kept(id).getLast().count();
    host.killKeeper9();
    Diary.Line second = diary.awaitAfter(id, first.incarnation());
    assertThat(first.isAlive()).isFalse();
    assertThat(second.count()).isGreaterThanOrEqualTo(kept);
    diary.release("keeper");
    endsWell(id, 60);
  }

  @Test
  void whatTwoNodesDiedOfIsHeldUntilReleased() {
    String id = submit(diary.counting(600, 0.1).move("restart"));
    TestNode first = cluster.node(alpha.awaitRunning(id));
    diary.await(id, "started", 1);
    first.kill9();
    Diary.Line second = diary.awaitAfter(id, 1);
    // A host loss counts against the task only if the home knew that the task was running.
    assertThat(alpha.awaitRunning(id)).isEqualTo(second.host());
    cluster.node(second.host()).kill9();
    Await.until(
        Duration.ofSeconds(LEASE_SECONDS + 30),
        "the job is held",
        () -> alpha.show(id).path("state").asText().equals("held"),
        () -> alpha.show(id).toString());
    String died = first.name() + ", " + second.host();
    assertThat(alpha.show(id).path("cause").asText()).isEqualTo("hosts_died");
    assertThat(alpha.show(id).path("reason").asText()).endsWith(died);
    first.start();
    first.awaitMembers(Set.of("alpha", first.name()));
    assertThat(alpha.list("/jobs/" + id + "/why").path("summary").asText())
        .contains(died, "mosq release");
    assertThat(alpha.show(id).path("state").asText()).isEqualTo("held");
    alpha.release(id);
    assertThat(alpha.awaitRunning(id)).isEqualTo(first.name());
    alpha.cancel(id);
    cluster.node(second.host()).start();
  }

  /** Returns the other of the two nodes that run this test's tasks. */
  private static TestNode survivor(TestNode host) {
    return cluster.others("alpha", host.name()).getFirst();
  }

  /** Waits until the home stores two checkpoints of the task, which is the most it retains. */
  private static void awaitTwoKept(String id) {
    Await.until(
        Duration.ofSeconds(30),
        "two checkpoints of " + id + " are at home",
        () -> kept(id).size() > 1,
        () -> diary.of(id).toString());
  }

  private static List<Diary.Kept> kept(String id) {
    return Diary.kept(cluster.node("alpha"), id);
  }

  private static void flipABit(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 0x10;
    Files.write(file, bytes);
  }

  private static String submit(SubmittedWork work) {
    return alpha.submit(work.not("alpha").lease(LEASE_SECONDS));
  }

  /** Migrates the task to the host if necessary, and returns the attempt that runs there. */
  private static int bring(String id, String host) {
    // Retry, because load reports are late on a busy machine and stale reports prevent migration.
    Await.until(
        Duration.ofSeconds(60),
        id + " runs at " + host,
        () -> alpha.awaitRunning(id).equals(host) || alpha.migrate(id, host).status() == 200);
    alpha.awaitRunning(id);
    return alpha.show(id).path("incarnation").asInt();
  }

  private static JsonNode endsWell(String id, int count) {
    JsonNode ended = alpha.awaitEnd(id);
    assertThat(ended.path("state").asText()).isEqualTo("done");
    assertThat(alpha.output(id)).isEqualTo(Diary.numbers(count));
    assertThat(diary.of(id, "ended")).hasSize(1);
    assertThat(diary.twice()).isEmpty();
    return ended;
  }
}
