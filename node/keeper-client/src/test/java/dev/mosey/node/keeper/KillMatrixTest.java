package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests which processes survive when the daemon, keeper or wardens are killed or stopped. The
 * daemon is a separate JVM with one workload of each {@link WorkloadKind}. Survivors are found by a
 * marker in their environment. Tests that leave the daemon alive stop it first, so that only the
 * keeper and wardens can kill workloads.
 */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class KillMatrixTest {
  private static final long LONG_TIMEOUT_MILLIS = 3_600_000;

  private final String fence = KeeperTestSupport.newMarker();
  private final String marker = KeeperTestSupport.newMarker();
  private final List<Process> daemons = new ArrayList<>();
  private long keeperPid;

  @AfterEach
  void cleanUp() {
    daemons.forEach(Process::destroyForcibly);
    OrphanSweep.sweep(fence);
  }

  private Process startDaemon(long heartbeatTimeoutMillis) throws IOException {
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    Process process =
        new ProcessBuilder(
                java.toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                StubDaemon.class.getName(),
                fence,
                marker,
                Long.toString(heartbeatTimeoutMillis))
            .redirectErrorStream(true)
            .start();
    daemons.add(process);
    StringBuilder output = new StringBuilder();
    BufferedReader reader =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    for (String line = reader.readLine(); line != null; line = reader.readLine()) {
      output.append(line).append('\n');
      if (!line.startsWith("ready ")) {
        continue;
      }
      keeperPid = Long.parseLong(line.substring("ready ".length()));
      for (WorkloadKind kind : WorkloadKind.values()) {
        kind.awaitAllProcesses(marker);
      }
      return process;
    }
    throw new AssertionError("the daemon did not start:\n" + output);
  }

  private Collection<Long> wardens() {
    Collection<Long> wardens = KeeperTestSupport.children(keeperPid);
    assertThat(wardens).hasSize(WorkloadKind.values().length);
    return wardens;
  }

  private static void stop(long pid) {
    SystemCalls.kill(pid, SystemCalls.SIGSTOP);
    KeeperFixture.awaitState("the process is stopped", pid, 'T');
  }

  private static void kill(long pid) {
    SystemCalls.kill(pid, SystemCalls.SIGKILL);
  }

  private void awaitNoSurvivors() {
    for (WorkloadKind kind : WorkloadKind.values()) {
      KeeperTestSupport.awaitNoProcesses(kind.marker(marker));
    }
  }

  @Test
  void killsWorkloadsWhenDaemonIsKilled() throws IOException {
    kill(startDaemon(LONG_TIMEOUT_MILLIS).pid());
    awaitNoSurvivors();
    KeeperTestSupport.await("the keeper exits too", () -> ProcessHandle.of(keeperPid).isEmpty());
  }

  @Test
  void killsWorkloadsWhenDaemonStopsPastHeartbeatTimeout() throws IOException {
    Process daemon = startDaemon(1500);
    stop(daemon.pid());
    awaitNoSurvivors();
    assertThat(daemon.isAlive()).isTrue();
  }

  @Test
  void workloadsSurviveBriefDaemonStop() throws IOException {
    Process daemon = startDaemon(4000);
    stop(daemon.pid());
    // sleeps because the daemon must miss many heartbeats, but not its timeout
    LockSupport.parkNanos(Duration.ofMillis(1500).toNanos());
    SystemCalls.kill(daemon.pid(), KeeperTestSupport.SIGCONT);
    // sleeps because the deadline from before the stop must pass
    LockSupport.parkNanos(Duration.ofSeconds(3).toNanos());
    for (WorkloadKind kind : WorkloadKind.values()) {
      assertThat(KeeperTestSupport.livePids(kind.marker(marker))).isNotEmpty();
    }
  }

  /** Simulates a paused virtual machine or a frozen container. */
  @Test
  void workloadsSurviveWhenAllSupervisorsPauseTogether() throws IOException {
    Process daemon = startDaemon(1500);
    ArrayList<Long> pids = new ArrayList<>(wardens());
    pids.add(keeperPid);
    pids.add(daemon.pid());
    pids.forEach(KillMatrixTest::stop);
    // sleeps because the heartbeat timeout must elapse
    LockSupport.parkNanos(Duration.ofMillis(2500).toNanos());
    pids.reversed().forEach(pid -> SystemCalls.kill(pid, KeeperTestSupport.SIGCONT));
    // Give the daemon and the keeper time to check each other's heartbeats.
    LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
    assertThat(ProcessHandle.of(keeperPid)).isPresent();
    for (WorkloadKind kind : WorkloadKind.values()) {
      assertThat(KeeperTestSupport.livePids(kind.marker(marker))).isNotEmpty();
    }
  }

  @Test
  void killsWorkloadsWhenKeeperIsKilled() throws IOException {
    stop(startDaemon(LONG_TIMEOUT_MILLIS).pid());
    kill(keeperPid);
    awaitNoSurvivors();
  }

  @Test
  void killsWorkloadsWhenWardensAreKilled() throws IOException {
    stop(startDaemon(LONG_TIMEOUT_MILLIS).pid());
    wardens().forEach(KillMatrixTest::kill);
    awaitNoSurvivors();
    assertThat(ProcessHandle.of(keeperPid)).isPresent();
  }

  @Test
  void killsWorkloadsWhenDaemonAndKeeperAreKilled() throws IOException {
    Process daemon = startDaemon(LONG_TIMEOUT_MILLIS);
    stop(keeperPid);
    kill(daemon.pid());
    kill(keeperPid);
    awaitNoSurvivors();
  }

  @Test
  void sweepKillsOrphansAfterAllSupervisorsAreKilled() throws IOException {
    Process daemon = startDaemon(LONG_TIMEOUT_MILLIS);
    ArrayList<Long> pids = new ArrayList<>(wardens());
    pids.add(keeperPid);
    pids.add(daemon.pid());
    pids.forEach(KillMatrixTest::stop); // stop all first, so that none can react to another's death
    pids.forEach(KillMatrixTest::kill);
    KeeperTestSupport.awaitNoProcesses(
        WorkloadKind.PLAIN.marker(marker)); // killed by the parent-death signal
    assertThat(KeeperTestSupport.livePids(WorkloadKind.SETSID_CHILD.marker(marker))).isNotEmpty();
    OrphanSweep.Result result = OrphanSweep.sweep(fence);
    awaitNoSurvivors();
    assertThat(result.unkillable()).isEmpty();
    assertThat(result.found()).extracting(OrphanSweep.Survivor::command).contains("sleep 300");
    assertThat(OrphanSweep.sweep(fence).found()).isEmpty();
  }

  @Test
  void sweepKillsStoppedOrphanKeeperAndWorkloads() throws IOException {
    Process daemon = startDaemon(LONG_TIMEOUT_MILLIS);
    stop(keeperPid);
    kill(daemon.pid());
    for (WorkloadKind kind : WorkloadKind.values()) {
      assertThat(KeeperTestSupport.livePids(kind.marker(marker))).isNotEmpty();
    }
    OrphanSweep.sweep(fence);
    awaitNoSurvivors();
    KeeperTestSupport.await("the keeper is gone", () -> ProcessHandle.of(keeperPid).isEmpty());
  }

  @Test
  void sweepIgnoresOtherFences() throws IOException {
    startDaemon(LONG_TIMEOUT_MILLIS);
    assertThat(OrphanSweep.sweep(fence.substring(1)).found()).isEmpty();
    assertThat(OrphanSweep.sweep(fence.substring(0, fence.length() - 1)).found()).isEmpty();
    for (WorkloadKind kind : WorkloadKind.values()) {
      kind.awaitAllProcesses(marker);
    }
  }

  @ParameterizedTest
  @EnumSource
  void leaseExpiryKillsOnlyAffectedWorkload(WorkloadKind kind) {
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), fence)) {
      String otherMarker = KeeperTestSupport.newMarker();
      keeper.spawn(WorkloadKind.SETSID_CHILD.spec(otherMarker).build(), new Recorder());
      Recorder recorder = new Recorder();
      KeeperWorkload workload = keeper.spawn(kind.spec(marker).build(), recorder);
      kind.awaitAllProcesses(marker);
      workload.leaseUntil(BootClock.system().millis() + 100);
      KeeperTestSupport.awaitResult(recorder.leaseExpired);
      recorder.awaitKilled();
      assertThat(KeeperTestSupport.livePids(kind.marker(marker))).isEmpty();
      KeeperTestSupport.awaitNoProcesses(kind.marker(marker));
      WorkloadKind.SETSID_CHILD.awaitAllProcesses(otherMarker);
    }
  }

  @Test
  void reportsWorkloadLostAfterCleanupWhenWardenIsKilled() {
    EnumMap<WorkloadKind, Recorder> recorders = new EnumMap<>(WorkloadKind.class);
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), fence)) {
      for (WorkloadKind kind : WorkloadKind.values()) {
        recorders.put(kind, new Recorder());
        keeper.spawn(kind.spec(marker).build(), recorders.get(kind));
      }
      keeperPid = keeper.pid();
      for (WorkloadKind kind : WorkloadKind.values()) {
        kind.awaitAllProcesses(marker);
      }
      wardens().forEach(KillMatrixTest::kill);
      for (WorkloadKind kind : WorkloadKind.values()) {
        assertThat(KeeperTestSupport.awaitResult(recorders.get(kind).lost))
            .isEqualTo("the task's supervisor process died");
        assertThat(KeeperTestSupport.livePids(kind.marker(marker))).isEmpty();
      }
      // The keeper continues with new wardens.
      Recorder nextRecorder = new Recorder();
      keeper.spawn(KeeperTestSupport.shell("exit 6").build(), nextRecorder);
      assertThat(nextRecorder.awaitExit().value()).isEqualTo(6);
    }
  }

  @Test
  void reportsWorkloadLostAfterCleanupWhenKeeperIsKilled() {
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      keeper.spawn(WorkloadKind.FORKING_FOREVER.spec(marker).build(), recorder);
      WorkloadKind.FORKING_FOREVER.awaitAllProcesses(marker);
      kill(keeper.pid());
      assertThat(KeeperTestSupport.awaitResult(recorder.lost))
          .isEqualTo("the task supervisor (mosd-keeper) has exited");
      assertThat(KeeperTestSupport.livePids(WorkloadKind.FORKING_FOREVER.marker(marker))).isEmpty();
    }
  }
}
