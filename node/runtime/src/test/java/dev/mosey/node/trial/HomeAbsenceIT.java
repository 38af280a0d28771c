package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.ExecutionLog;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestJobs;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that tasks with default leases survive a home that is absent for longer than the lease. */
@ExtendWith(ClusterExtension.class)
@Timeout(value = 6, unit = TimeUnit.MINUTES)
@Order(1) // This class is slow, so it starts first.
final class HomeAbsenceIT {
  private static final int COUNT = 20;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private enum Absence {
    KILLED,
    STOPPED,
    PARTITIONED
  }

  private TestCluster cluster;
  private ExecutionLog log;
  private TestNode home;
  private TestJobs jobs;

  private void start(String... names) {
    assumeTrue(VirtualNetwork.isSupported(), "network namespaces require root and the ip command");

    cluster = TestCluster.inNetwork(names).slots(6).start();
    cluster.awaitUp(names.length);
    log = new ExecutionLog(cluster);
    home = cluster.node("alpha");
    jobs = home.jobs();
    cluster.disableBalancing();
    // On a busy machine, the first task of new daemons can take longer to start than these leases.
    jobs.awaitFinished(jobs.submit(log.countingJob(1, 0.1).move("never").on("beta")));
    jobs.tune("lease.never", "3");
    jobs.tune("lease.restart", "5");
  }

  @AfterEach
  void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void tasksSurviveSleepingHomeOnTwoMachines() {
    start("alpha", "beta");
    assertTasksSurvive(Absence.STOPPED);
  }

  @Test
  void tasksSurviveCrashedAndPartitionedHomeOnTwoMachines() {
    start("alpha", "beta");
    assertTasksSurvive(Absence.KILLED);
    assertTasksSurvive(Absence.PARTITIONED);
  }

  @Test
  void tasksSurviveEveryAbsenceOnThreeMachines() {
    start("alpha", "beta", "gamma");
    for (Absence absence : Absence.values()) {
      assertTasksSurvive(absence);
      cluster.awaitUp(3);
    }
  }

  @Test
  void resultSurvivesRestartOfHostWhileHomeIsAbsent() {
    start("alpha", "beta");
    String id = submit("never", "extend", "finish");
    String suspended = submit("restart", "suspend", "never");
    cluster.network().partition("alpha");
    awaitSuspended(suspended);
    log.release("finish");
    log.awaitExit(log.await(id, "ended", 1));
    TestNode host = cluster.node("beta");
    host.terminate();
    host.awaitExit();
    host.start();
    cluster.network().heal("alpha");
    cluster.awaitUp(2);
    assertRanOnce(id);
  }

  @Test
  void suspendedTaskSurvivesReplacementOfHostDaemon() {
    start("alpha", "beta");
    String id = submit("restart", "suspend", "back");
    cluster.network().partition("alpha");
    awaitSuspended(id);
    TestNode host = cluster.node("beta");
    host.http().send("POST", "/nodes/beta/restart", new byte[0], Map.of());
    Await.until(
        TIMEOUT,
        "the new daemon has started",
        () -> host.sessionLog().matches("(?s).*event=restarting.*event=books-open .*"));
    awaitSuspended(id);
    cluster.network().heal("alpha");
    log.release("back");
    assertRanOnce(id);
  }

  @Test
  void tasksThatEndWithoutHomeKeepTheirTimes() {
    start("alpha", "beta");
    String finishing = submit("never", "extend", "away");
    String cancelled = submit("restart", "suspend", "never");
    JsonNode submitTime = jobs.show(cancelled).path("submitted");
    home.kill9();
    awaitSuspended(cancelled);
    log.release("away");
    log.awaitExit(log.await(finishing, "ended", 1));

    assertThat(cancelOnHost(cancelled).path("submitted")).isEqualTo(submitTime);
    Instant returned = Instant.now().plusSeconds(3);
    Await.until(TIMEOUT, "the exits are old", () -> Instant.now().isAfter(returned));
    home.start().awaitUp();

    for (String id : List.of(finishing, cancelled)) {
      assertThat(Instant.parse(jobs.awaitFinished(id).path("ended").asText())).isBefore(returned);
    }
  }

  private void assertTasksSurvive(Absence absence) {
    String running = submit("never", "extend", absence + "-back");
    String finishing = submit("never", "extend", absence + "-away");
    String suspended = submit("restart", "suspend", absence + "-away");

    switch (absence) {
      case KILLED -> home.kill9();
      case STOPPED -> home.sigstop();
      case PARTITIONED -> cluster.network().partition("alpha");
    }
    // The other tasks have shorter leases, so the home's grants to them have expired too.
    awaitSuspended(suspended);
    log.release(absence + "-away");
    log.await(finishing, "ended", 1);
    assertThat(log.events(suspended, "ended")).isEmpty();

    switch (absence) {
      case KILLED -> home.start().awaitUp();
      case STOPPED -> home.sigcont();
      case PARTITIONED -> cluster.network().heal("alpha");
    }
    assertRanOnce(finishing);
    assertRanOnce(suspended);
    log.release(absence + "-back");
    assertRanOnce(running);
  }

  /** Returns the task's row in the history, as the host lists it. */
  private JsonNode cancelOnHost(String id) {
    TestJobs onHost = cluster.node("beta").jobs();
    Await.until(
        TIMEOUT, "the host lists " + id, () -> TestJobs.ids(onHost.list("/jobs")).contains(id));
    onHost.cancel(id);
    Await.until(
        TIMEOUT,
        id + " is in the history",
        () -> TestJobs.ids(onHost.list("/history")).equals(List.of(id)));
    return onHost.list("/history").path("items").get(0);
  }

  private String submit(String moveMode, String expiry, String gate) {
    jobs.tune("lease.expiry", expiry);
    String id = jobs.submit(log.countingJob(COUNT, 0.1, gate).move(moveMode).on("beta"));
    jobs.awaitRunning(id);
    log.await(id, "started", 1);
    return id;
  }

  /** A shell in vfork does not stop itself, so a stopped child also counts. */
  private void awaitSuspended(String id) {
    ProcessHandle shell = ProcessHandle.of(log.await(id, "started", 1).pid()).orElseThrow();
    Await.until(
        TIMEOUT,
        id + " is suspended",
        () -> isStopped(shell) || shell.children().anyMatch(HomeAbsenceIT::isStopped));
  }

  private static boolean isStopped(ProcessHandle process) {
    try {
      return Files.readString(Path.of("/proc/" + process.pid() + "/status")).contains("State:\tT");
    } catch (IOException exited) {
      return false;
    }
  }

  private void assertRanOnce(String id) {
    JsonNode job = jobs.awaitFinished(id);
    assertThat(job.path("state").asText()).as("%s", job).isEqualTo("done");
    assertThat(job.path("incarnation").asInt()).as("%s", job).isEqualTo(1);
    assertThat(job.path("restarts").asInt()).as("%s", job).isZero();
    assertThat(jobs.output(id)).isEqualTo(ExecutionLog.expectedOutput(COUNT));
    assertThat(log.events(id))
        .extracting(ExecutionLog.Event::type)
        .containsExactly("started", "ended");
  }
}
