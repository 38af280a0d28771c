package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.Keeping.Recorder;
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
  private static final long NEVER_SILENT_MS = 3_600_000;

  private final String fence = Keeping.newMark();
  private final String mark = Keeping.newMark();
  private final List<Process> daemons = new ArrayList<>();
  private long keeperPid;

  @AfterEach
  void cleanUp() {
    daemons.forEach(Process::destroyForcibly);
    OrphanSweep.sweep(fence);
  }

  private Process startDaemon(long silenceMs) throws IOException {
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    Process process =
        new ProcessBuilder(
                java.toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                KeptDaemon.class.getName(),
                fence,
                mark,
                Long.toString(silenceMs))
            .redirectErrorStream(true)
            .start();
    daemons.add(process);
    StringBuilder seen = new StringBuilder();
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      seen.append(line).append('\n');
      if (!line.startsWith("ready ")) {
        continue;
      }
      keeperPid = Long.parseLong(line.substring("ready ".length()));
      for (WorkloadKind kind : WorkloadKind.values()) {
        kind.awaitInFull(mark);
      }
      return process;
    }
    throw new AssertionError("the daemon did not start:\n" + seen);
  }

  private Collection<Long> wardens() {
    Collection<Long> wardens = Keeping.children(keeperPid);
    assertThat(wardens).hasSize(WorkloadKind.values().length);
    return wardens;
  }

  private static void stop(long pid) {
    SystemCalls.kill(pid, SystemCalls.SIGSTOP);
    KeeperContract.awaitState("the process is stopped", pid, 'T');
  }

  private static void kill(long pid) {
    SystemCalls.kill(pid, SystemCalls.SIGKILL);
  }

  private void awaitNoSurvivors() {
    for (WorkloadKind kind : WorkloadKind.values()) {
      Keeping.awaitNobody(kind.mark(mark));
    }
  }

  @Test
  void nothingSurvivesAKilledDaemon() throws IOException {
    kill(startDaemon(NEVER_SILENT_MS).pid());
    awaitNoSurvivors();
    Keeping.await("the keeper exits too", () -> ProcessHandle.of(keeperPid).isEmpty());
  }

  @Test
  void nothingSurvivesAStoppedDaemonForLongerThanTheSilenceLimit() throws IOException {
    Process daemon = startDaemon(1500);
    stop(daemon.pid());
    awaitNoSurvivors();
    assertThat(daemon.isAlive()).isTrue();
  }

  @Test
  void aDaemonThatIsStoppedForLessThanTheSilenceLimitKeepsItsBodies() throws IOException {
    Process daemon = startDaemon(NEVER_SILENT_MS);
    stop(daemon.pid());
    SystemCalls.kill(daemon.pid(), SystemCalls.SIGCONT);
    for (WorkloadKind kind : WorkloadKind.values()) {
      kind.awaitInFull(mark);
    }
  }

  /** Simulates a paused virtual machine or a frozen container. */
  @Test
  void whoStoodStillTogetherGoesOnTogether() throws IOException {
    Process daemon = startDaemon(1500);
    ArrayList<Long> all = new ArrayList<>(wardens());
    all.add(keeperPid);
    all.add(daemon.pid());
    all.forEach(KillMatrixTest::stop);
    // sleeps because the heartbeat timeout must elapse
    LockSupport.parkNanos(Duration.ofMillis(2500).toNanos());
    all.reversed().forEach(pid -> SystemCalls.kill(pid, SystemCalls.SIGCONT));
    // Give the daemon and the keeper time to check each other's heartbeats.
    LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
    assertThat(ProcessHandle.of(keeperPid)).isPresent();
    for (WorkloadKind kind : WorkloadKind.values()) {
      assertThat(Keeping.alive(kind.mark(mark))).isNotEmpty();
    }
  }

  @Test
  void nothingSurvivesAKilledKeeper() throws IOException {
    stop(startDaemon(NEVER_SILENT_MS).pid());
    kill(keeperPid);
    awaitNoSurvivors();
  }

  @Test
  void nothingSurvivesKilledWardens() throws IOException {
    stop(startDaemon(NEVER_SILENT_MS).pid());
    wardens().forEach(KillMatrixTest::kill);
    awaitNoSurvivors();
    assertThat(ProcessHandle.of(keeperPid)).isPresent();
  }

  @Test
  void nothingSurvivesDaemonAndKeeperKilledTogether() throws IOException {
    Process daemon = startDaemon(NEVER_SILENT_MS);
    stop(keeperPid);
    kill(daemon.pid());
    kill(keeperPid);
    awaitNoSurvivors();
  }

  @Test
  void whatSurvivesAllKilledAtOnceIsSweptByTheNextDaemon() throws IOException {
    Process daemon = startDaemon(NEVER_SILENT_MS);
    ArrayList<Long> all = new ArrayList<>(wardens());
    all.add(keeperPid);
    all.add(daemon.pid());
    all.forEach(KillMatrixTest::stop); // stop all first, so that none can react to another's death
    all.forEach(KillMatrixTest::kill);
    Keeping.awaitNobody(WorkloadKind.PLAIN.mark(mark)); // killed by the parent-death signal
    assertThat(Keeping.alive(WorkloadKind.SETSID_CHILD.mark(mark))).isNotEmpty();
    OrphanSweep.Result swept = OrphanSweep.sweep(fence);
    awaitNoSurvivors();
    assertThat(swept.left()).isEmpty();
    assertThat(swept.found()).extracting(OrphanSweep.Survivor::command).contains("sleep 300");
    assertThat(OrphanSweep.sweep(fence).found()).isEmpty();
  }

  @Test
  void aStoppedKeeperWithoutADaemonIsSweptWithAllItRuns() throws IOException {
    Process daemon = startDaemon(NEVER_SILENT_MS);
    stop(keeperPid);
    kill(daemon.pid());
    for (WorkloadKind kind : WorkloadKind.values()) {
      assertThat(Keeping.alive(kind.mark(mark))).isNotEmpty();
    }
    OrphanSweep.sweep(fence);
    awaitNoSurvivors();
    Keeping.await("the keeper is gone", () -> ProcessHandle.of(keeperPid).isEmpty());
  }

  @Test
  void aSweepSparesOtherFences() throws IOException {
    startDaemon(NEVER_SILENT_MS);
    assertThat(OrphanSweep.sweep(fence.substring(1)).found()).isEmpty();
    assertThat(OrphanSweep.sweep(fence.substring(0, fence.length() - 1)).found()).isEmpty();
    for (WorkloadKind kind : WorkloadKind.values()) {
      kind.awaitInFull(mark);
    }
  }

  @ParameterizedTest
  @EnumSource
  void nothingSurvivesTheLapseOfItsLeaseAndTheOthersLiveOn(WorkloadKind kind) {
    try (NativeKeeper keeper =
        Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), fence)) {
      String others = Keeping.newMark();
      keeper.spawn(WorkloadKind.SETSID_CHILD.spec(others).build(), new Recorder());
      Recorder recorder = new Recorder();
      KeeperWorkload body = keeper.spawn(kind.spec(mark).build(), recorder);
      kind.awaitInFull(mark);
      body.leaseUntil(BootClock.system().millis() + 100);
      Keeping.get(recorder.lapsed);
      recorder.awaitKilled();
      assertThat(Keeping.alive(kind.mark(mark))).isEmpty();
      Keeping.awaitNobody(kind.mark(mark));
      WorkloadKind.SETSID_CHILD.awaitInFull(others);
    }
  }

  @Test
  void aKilledWardenIsReportedAsALostBodyOnceNothingOfItIsLeft() {
    EnumMap<WorkloadKind, Recorder> recorders = new EnumMap<>(WorkloadKind.class);
    try (NativeKeeper keeper =
        Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), fence)) {
      for (WorkloadKind kind : WorkloadKind.values()) {
        recorders.put(kind, new Recorder());
        keeper.spawn(kind.spec(mark).build(), recorders.get(kind));
      }
      keeperPid = keeper.pid();
      for (WorkloadKind kind : WorkloadKind.values()) {
        kind.awaitInFull(mark);
      }
      wardens().forEach(KillMatrixTest::kill);
      for (WorkloadKind kind : WorkloadKind.values()) {
        assertThat(Keeping.get(recorders.get(kind).lost))
            .isEqualTo("the task's supervisor process died");
        assertThat(Keeping.alive(kind.mark(mark))).isEmpty();
      }
      // The keeper continues with new wardens.
      Recorder next = new Recorder();
      keeper.spawn(Keeping.shell("exit 6").build(), next);
      assertThat(next.exit().value()).isEqualTo(6);
    }
  }

  @Test
  void aKilledKeeperIsReportedAsLostBodiesOnceNothingOfThemIsLeft() {
    try (NativeKeeper keeper =
        Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      keeper.spawn(WorkloadKind.FORKING_FOREVER.spec(mark).build(), recorder);
      WorkloadKind.FORKING_FOREVER.awaitInFull(mark);
      kill(keeper.pid());
      assertThat(Keeping.get(recorder.lost))
          .isEqualTo("the task supervisor (mosd-keeper) has exited");
      assertThat(Keeping.alive(WorkloadKind.FORKING_FOREVER.mark(mark))).isEmpty();
    }
  }
}
