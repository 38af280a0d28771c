package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.protocol.job.ByteText;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests sessions, terminals, wardens and failures of the keeper process. */
class NativeKeeperTest extends KeeperFixture {
  private static final String CTRL_D = "\4";
  private static final String CTRL_Z = "\32";
  private static final int SIGTERM = 15;
  private static final int SIGCONT = 18;

  @Test
  void isFoundInBuildTree() {
    try (Keeper defaultKeeper =
        Keepers.start(
            KeeperTestSupport.settings(Duration.ofMinutes(1)),
            KeeperTestSupport.newMarker(),
            _ -> {})) {
      assertThat(defaultKeeper).isInstanceOf(NativeKeeper.class);
    }
  }

  @Test
  void setsSessionPriorityAndFenceWithoutLeakingDescriptors() throws IOException {
    Path autogroup = Path.of("/proc/sys/kernel/sched_autogroup_enabled");
    Recorder recorder = new Recorder();
    String script = "ls /proc/self/fd; env; sleep 300";
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell(script).nice(7).build(), recorder);
    long pid = KeeperTestSupport.awaitResult(recorder.started);
    KeeperTestSupport.await(
        "the environment is printed",
        () -> recorder.text(WorkloadStream.STDOUT).contains("MOSEY_FENCE="));
    // Descriptor 3 is the directory that ls itself reads.
    assertThat(recorder.text(WorkloadStream.STDOUT))
        .startsWith("0\n1\n2\n3\n")
        .doesNotContain("\n4\n");
    String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    assertThat(fields[3]).as("session").isEqualTo(Long.toString(pid));
    assertThat(fields[16]).as("nice").isEqualTo("7");
    assertThat(Path.of("/proc/" + pid + "/oom_score_adj")).hasContent("500");
    if (Files.exists(autogroup) && Files.readString(autogroup).strip().equals("1")) {
      KeeperTestSupport.await(
          "the autogroup is lowered", () -> autogroupOf(pid).contains("nice 7"));
    }
    workload.kill();
    recorder.awaitExit();
  }

  @Test
  void reportsWhetherSignalArrivedBeforeExit() {
    Recorder signalledRecorder = new Recorder();
    KeeperWorkload signalledWorkload =
        keeper.spawn(
            KeeperTestSupport.shell("trap 'exit 0' TERM; echo ready; sleep 300 & wait").build(),
            signalledRecorder);
    awaitOutput(signalledRecorder, "ready");
    signalledWorkload.signal(SIGTERM, KeeperWorkload.Scope.GROUP);
    assertThat(signalledRecorder.awaitExit().value()).isEqualTo(0);
    assertThat(signalledRecorder.awaitExit().mayHaveReceived(SIGTERM)).isTrue();

    // An exit is reported only after the last output, so the signal arrives between the exit and
    // its report.
    Recorder exitedRecorder = new Recorder();
    exitedRecorder.grantsCredit.set(false);
    KeeperWorkload exitedWorkload =
        keeper.spawn(
            KeeperTestSupport.shell("head -c 3000 /dev/zero").outputCreditBytes(1000).build(),
            exitedRecorder);
    long pid = KeeperTestSupport.awaitResult(exitedRecorder.started);
    KeeperTestSupport.await("the process exits", () -> !Files.exists(Path.of("/proc/" + pid)));
    exitedWorkload.signal(SIGTERM, KeeperWorkload.Scope.GROUP);
    exitedWorkload.grantOutput(10_000);
    assertThat(exitedRecorder.awaitExit().mayHaveReceived(SIGTERM)).isFalse();
  }

  @Test
  void countsProcessesLeftAfterMainProcessExits() {
    assertThat(countLeftoverProcesses("sleep 300 & (sleep 300; sleep 300) & exit 3")).isEqualTo(2);
    assertThat(countLeftoverProcesses("while :; do :; done & exit 0")).isEqualTo(1);
    assertThat(countLeftoverProcesses("sleep 0.01 & wait")).isEqualTo(0);
    // A pipe reader that exits on EOF right after the main process is not counted.
    assertThat(countLeftoverProcesses("mkfifo $0.$$; cat $0.$$ & exec 9>$0.$$; rm $0.$$"))
        .isEqualTo(0);
  }

  private int countLeftoverProcesses(String script) {
    Recorder recorder = new Recorder();
    keeper.spawn(KeeperTestSupport.shell(script).directory(directory).build(), recorder);
    return recorder.awaitExit().leftoversKilled();
  }

  private static void sendKeys(KeeperWorkload workload, String keys) {
    workload.write(WorkloadStream.STDIN, keys.getBytes(StandardCharsets.US_ASCII));
  }

  private static void awaitOutput(Recorder recorder, String text) {
    KeeperTestSupport.await(
        "'" + text + "' in the output", () -> recorder.text(WorkloadStream.STDOUT).contains(text));
  }

  @Test
  void reportsCtrlZStopAndResumesOnSigcont() {
    // Run three times, because a warden reuses its session for the next workload.
    for (int i = 0; i < 3; i++) {
      Recorder recorder = new Recorder();
      String script = "echo ready; while read word; do echo got $word; done; tty";
      KeeperWorkload workload =
          keeper.spawn(KeeperTestSupport.shell(script).terminal(24, 80, false).build(), recorder);
      awaitOutput(recorder, "ready");
      sendKeys(workload, CTRL_Z);
      KeeperTestSupport.await("the stop is reported", () -> recorder.stopCount.get() == 1);
      awaitState("the process is stopped", KeeperTestSupport.awaitResult(recorder.started), 'T');
      workload.signal(SIGCONT, KeeperWorkload.Scope.GROUP);
      sendKeys(workload, "one\n");
      awaitOutput(recorder, "got one");
      workload.freeze();
      KeeperTestSupport.awaitResult(recorder.frozen);
      workload.thaw();
      sendKeys(workload, "two\n" + CTRL_D);
      assertThat(recorder.awaitExit().value()).isZero();
      assertThat(recorder.text(WorkloadStream.STDOUT)).contains("got two").contains("/dev/pts/");
      assertThat(recorder.stopCount).as("a freeze is not reported as a terminal stop").hasValue(1);
    }
  }

  @Test
  void reportsNoStopWhenProgramHandlesCtrlZ() {
    Recorder rawRecorder = new Recorder();
    String script = "stty raw -echo; echo ready; head -c 1 | od -An -tx1";
    KeeperWorkload rawWorkload =
        keeper.spawn(KeeperTestSupport.shell(script).terminal(24, 80, false).build(), rawRecorder);
    awaitOutput(rawRecorder, "ready");
    sendKeys(rawWorkload, CTRL_Z);
    assertThat(rawRecorder.awaitExit().value()).isZero();
    assertThat(rawRecorder.text(WorkloadStream.STDOUT)).contains("1a");
    assertThat(rawRecorder.stopCount).hasValue(0);

    Recorder recorder = new Recorder();
    WorkloadSpec.Builder spec =
        WorkloadSpec.of("/bin/sh", "-i")
            .environment(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    KeeperWorkload shell = keeper.spawn(spec.terminal(24, 80, false).build(), recorder);
    sendKeys(shell, "sh -c 'echo its $((40 + 2)); exec sleep 300'\n");
    awaitOutput(recorder, "its 42");
    sendKeys(shell, CTRL_Z);
    awaitOutput(recorder, "Stopped");
    sendKeys(shell, "kill -9 %1; fg\n");
    sendKeys(shell, "exit 5\n");
    assertThat(recorder.awaitExit().value()).isEqualTo(5);
    assertThat(recorder.stopCount).as("only the shell's foreground job stopped").hasValue(0);
  }

  @Test
  void joinsCgroupFromEnvironmentBeforeExec() throws IOException {
    // A regular file stands in for cgroup.procs, where 0 means the writing process.
    Path procsFile = Files.writeString(directory.resolve("cgroup.procs"), "");
    HashMap<String, String> variables =
        new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put(WorkloadSpec.CGROUP, directory.toString());
    String script = "cat " + procsFile + "; printenv MOSEY_CGROUP";
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", script).environment(variables).build());
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0");
    variables.put(WorkloadSpec.CGROUP, "/none");
    assertThat(run(WorkloadSpec.of("true").environment(variables).build()).awaitExit().value())
        .isZero();
  }

  private static String autogroupOf(long pid) {
    try {
      return Files.readString(Path.of("/proc/" + pid + "/autogroup"));
    } catch (IOException e) {
      return "";
    }
  }

  @Test
  void reportsCpuTimeAndPeakMemoryOfAllProcesses() {
    String script =
        "(i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done) & wait; head -c 30000000 /dev/zero |"
            + " tail -c 1 >/dev/null";
    WorkloadExit exit = run(script).awaitExit();
    assertThat(exit.userMicros()).isGreaterThan(10_000);
    assertThat(exit.peakRssBytes()).isGreaterThan(1 << 20);
  }

  @Test
  void preservesNonUtf8EnvironmentBytes() {
    var variables = new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put("LATIN", ByteText.of(new byte[] {'c', 'a', 'f', (byte) 0xe9}));
    Recorder recorder = run(WorkloadSpec.of("printenv", "LATIN").environment(variables).build());
    recorder.awaitExit();
    assertThat(recorder.bytes(WorkloadStream.STDOUT)).containsExactly('c', 'a', 'f', 0xe9, '\n');
  }

  @Test
  void appliesLimits() {
    WorkloadSpec spec =
        KeeperTestSupport.shell("ulimit -n; ulimit -f").limit(ResourceLimit.OPEN_FILES, 77).build();
    Recorder recorder = run(spec);
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).startsWith("77\n");
  }

  @Test
  void refusesOversizedCommandAndKeepsRunning() {
    WorkloadSpec spec = WorkloadSpec.of("/bin/echo", "x".repeat(2 << 20)).build();
    assertThatThrownBy(() -> keeper.spawn(spec, new Recorder()))
        .isInstanceOf(KeeperException.class)
        .hasMessageContaining("bytes (limit: 1048576)");
    WorkloadSpec tooLongForTheKernel = WorkloadSpec.of("/bin/echo", "x".repeat(500_000)).build();
    StartFailure failure = KeeperTestSupport.awaitResult(run(tooLongForTheKernel).refused);
    assertThat(failure.reason()).isEqualTo(StartFailure.Reason.NOT_EXECUTABLE);
    assertThat(failure.text()).isEqualTo("Argument list too long");
    assertThat(run("true").awaitExit().value()).isZero();
  }

  @Test
  void killsWorkloadWhoseWardenIsStopped() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    // The workload stops its own warden and starts a detached child.
    String script = "setsid sleep 300 & kill -STOP $PPID; sleep 300";
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell(script, marker).build(), recorder);
    KeeperTestSupport.awaitProcesses(marker, 3);
    workload.kill();
    assertThat(recorder.awaitExit().value()).isEqualTo(9);
    KeeperTestSupport.awaitNoProcesses(marker);
  }

  @Test
  void ignoresRenewalReadAfterLeaseExpired() {
    Recorder recorder = new Recorder();
    long expiryMillis = BootClock.system().millis() + 1500;
    KeeperWorkload workload =
        keeper.spawn(
            KeeperTestSupport.shell("sleep 300").leaseBootMillis(expiryMillis).build(), recorder);
    KeeperTestSupport.awaitResult(recorder.started);
    SystemCalls.kill(keeper.pid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeper.pid(), 'T');
    assertThat(recorder.leaseExpired).isNotDone();
    workload.leaseUntil(expiryMillis + 300_000);
    KeeperTestSupport.await(
        "the lease has expired", () -> BootClock.system().millis() > expiryMillis);
    SystemCalls.kill(keeper.pid(), SIGCONT);
    KeeperTestSupport.awaitResult(recorder.leaseExpired);
    recorder.awaitKilled();
  }

  @Test
  void leaseExpiryKillsProcessTreeWhileKeeperIsStopped() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    String script = "setsid sleep 300 & sleep 300";
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell(script, marker).build(), recorder);
    KeeperTestSupport.awaitProcesses(marker, 3);
    workload.leaseUntil(BootClock.system().millis() + 1500);
    assertThat(run("true").awaitExit().value()).as("the keeper has read the lease").isZero();
    SystemCalls.kill(keeper.pid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeper.pid(), 'T');
    KeeperTestSupport.awaitNoProcesses(marker);
    SystemCalls.kill(keeper.pid(), SIGCONT);
    KeeperTestSupport.awaitResult(recorder.leaseExpired);
    recorder.awaitKilled();
    assertThat(run("true").awaitExit().value()).as("the next task").isZero();
  }

  @Test
  void renewedLeaseHoldsWhileKeeperIsStopped() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    long expiryMillis = BootClock.system().millis() + 1000;
    WorkloadSpec spec =
        KeeperTestSupport.shell("exec sleep 300", marker).leaseBootMillis(expiryMillis).build();
    KeeperWorkload workload = keeper.spawn(spec, recorder);
    workload.leaseUntil(expiryMillis + 1500);
    KeeperTestSupport.awaitResult(recorder.started);
    Recorder barrier = run("true");
    assertThat(barrier.awaitExit().value()).as("the keeper has read the renewal").isZero();
    SystemCalls.kill(keeper.pid(), SystemCalls.SIGSTOP);
    KeeperTestSupport.await(
        "the original lease has expired", () -> BootClock.system().millis() > expiryMillis + 300);
    assertThat(KeeperTestSupport.livePids(marker)).isNotEmpty();
    KeeperTestSupport.awaitNoProcesses(marker);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(expiryMillis + 1500);
    SystemCalls.kill(keeper.pid(), SIGCONT);
    KeeperTestSupport.awaitResult(recorder.leaseExpired);
  }

  @Test
  void leaseExpiryKillsWorkloadWhileKeeperAndWardenAreStopped() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    long expiryMillis = BootClock.system().millis() + 1500;
    WorkloadSpec spec =
        KeeperTestSupport.shell("exec sleep 300", marker).leaseBootMillis(expiryMillis).build();
    keeper.spawn(spec, recorder);
    KeeperTestSupport.awaitProcesses(marker, 1);
    SystemCalls.kill(keeper.pid(), SystemCalls.SIGSTOP);
    for (long warden : KeeperTestSupport.children(keeper.pid())) {
      SystemCalls.kill(warden, SystemCalls.SIGSTOP);
    }
    KeeperTestSupport.awaitNoProcesses(marker);
    SystemCalls.kill(keeper.pid(), SIGCONT);
    KeeperTestSupport.awaitResult(recorder.lost);
    assertThat(run("true").awaitExit().value()).as("the next task").isZero();
  }

  /** The keeper sees the closed socket first, and then has a frame for the dead warden. */
  @Test
  void leaseExpiryAfterWardenDeathLeavesOtherTasksRunning() {
    String otherMarker = KeeperTestSupport.newMarker();
    Recorder otherRecorder = run(KeeperTestSupport.shell("exec sleep 300", otherMarker).build());
    KeeperTestSupport.awaitResult(otherRecorder.started);
    Recorder leasedRecorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("exec sleep 300").build(), leasedRecorder);
    long warden =
        ProcessHandle.of(KeeperTestSupport.awaitResult(leasedRecorder.started))
            .orElseThrow()
            .parent()
            .orElseThrow()
            .pid();
    long expiry = BootClock.system().millis() + 1500;
    workload.leaseUntil(expiry);
    assertThat(run("true").awaitExit().value()).as("the keeper has read the lease").isZero();
    SystemCalls.kill(keeper.pid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeper.pid(), 'T');
    SystemCalls.kill(warden, SystemCalls.SIGKILL);
    KeeperTestSupport.await("the lease has expired", () -> BootClock.system().millis() > expiry);

    SystemCalls.kill(keeper.pid(), SIGCONT);

    leasedRecorder.awaitKilled();
    assertThat(run("true").awaitExit().value()).as("the next task").isZero();
    assertThat(KeeperTestSupport.livePids(otherMarker)).as("the other task").hasSize(1);
  }

  @Test
  @Tag("extended")
  void leaksNoDescriptorsOrProcessesUnderLoad() throws InterruptedException {
    for (int i = 0; i < 20; i++) {
      run("true").awaitExit();
    }
    int wardenCount = KeeperTestSupport.children(keeper.pid()).size();
    long wardenDescriptors =
        KeeperTestSupport.children(keeper.pid()).stream()
            .mapToLong(NativeKeeperTest::countDescriptors)
            .max()
            .orElse(0);
    long keeperDescriptors = countDescriptors();
    for (int i = 0; i < 1000; i++) {
      Recorder recorder = run(WorkloadSpec.of("/bin/echo", "line " + i).build());
      assertThat(recorder.awaitExit().value()).isZero();
      assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("line " + i + "\n");
    }
    assertThat(countDescriptors()).isEqualTo(keeperDescriptors);
    assertThat(KeeperTestSupport.children(keeper.pid())).hasSize(wardenCount);

    Semaphore permits = new Semaphore(64);
    List<Recorder> recorders = new ArrayList<>();
    for (int i = 0; i < 640; i++) {
      assertThat(permits.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
      Recorder recorder = run("echo $$; read x; exit 5");
      recorder.exited.thenRun(permits::release);
      recorders.add(recorder);
    }
    for (Recorder recorder : recorders) {
      assertThat(recorder.awaitExit().value()).isEqualTo(5);
    }
    // Four idle wardens are kept.
    KeeperTestSupport.await(
        "surplus wardens exit", () -> KeeperTestSupport.children(keeper.pid()).size() <= 4);
    KeeperTestSupport.await(
        "the warden sockets are closed", () -> countDescriptors() <= keeperDescriptors + 4);
    assertThat(KeeperTestSupport.children(keeper.pid()))
        .allSatisfy(warden -> assertThat(countDescriptors(warden)).isEqualTo(wardenDescriptors));
  }

  /**
   * Counts the keeper's open descriptors. Wardens are counted separately, because their number
   * varies.
   */
  private long countDescriptors() {
    return countDescriptors(keeper.pid());
  }

  private static long countDescriptors(long pid) {
    try (Stream<Path> files = Files.list(Path.of("/proc/" + pid + "/fd"))) {
      return files.count();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void killsUnresponsiveKeeperAndReportsWorkloadsLost() {
    Duration heartbeatTimeout = Duration.ofMillis(800);
    while (!tryStopKeeperAndAssertKilled(heartbeatTimeout)) {
      heartbeatTimeout = heartbeatTimeout.multipliedBy(2);
    }
  }

  /**
   * Stops a keeper and asserts that it is killed. Returns false if the keeper's own heartbeat
   * timeout fired first.
   */
  private static boolean tryStopKeeperAndAssertKilled(Duration heartbeatTimeout) {
    CompletableFuture<String> exitReason = new CompletableFuture<>();
    KeeperSettings settings = KeeperTestSupport.settings(heartbeatTimeout);
    NativeKeeper stoppedKeeper =
        NativeKeeper.start(
            Keepers.findBinary(settings),
            settings,
            KeeperTestSupport.newMarker(),
            exitReason::complete);
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    if (!KeeperTestSupport.trySpawn(stoppedKeeper, marker, recorder)) {
      return false;
    }
    SystemCalls.kill(stoppedKeeper.pid(), SystemCalls.SIGSTOP);
    KeeperTestSupport.await(
        "the keeper's exit is reported",
        () -> {
          stoppedKeeper.heartbeat();
          return exitReason.isDone();
        });
    if (exitReason.join().contains("no heartbeat from the daemon")) {
      return false;
    }
    assertThat(exitReason.join()).contains("not answering heartbeats");
    assertThat(recorder.lost).isCompleted();
    assertThat(KeeperTestSupport.livePids(marker)).isEmpty();
    return true;
  }

  @Test
  void exitsWithOneLineErrorOnMalformedFrame() throws Exception {
    Path binary = Keepers.findBinary(KeeperTestSupport.settings(Duration.ofMinutes(1)));
    Process process = new ProcessBuilder(binary.toString()).start();
    try (OutputStream pipe = process.getOutputStream()) {
      Frames frames = new Frames();
      frames.hello(KeeperTestSupport.settings(Duration.ofMinutes(1)));
      frames.emptyFrame((byte) 99, 5);
      pipe.write(frames.array(), 0, frames.size());
      pipe.flush();
      assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
    }
    String stderr = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(stderr)
        .isEqualTo(
            "mosd-keeper: unknown or malformed frame (frame type 99, 0 bytes, workload 5);"
                + " killing all tasks\n");
    assertThat(process.exitValue()).isEqualTo(2);
  }

  @Test
  void reportsMissingKeeperWithHint() {
    assertThatThrownBy(() -> Keepers.installedBinary(directory))
        .hasMessageContaining(directory.resolve("mosd-keeper").toString())
        .isInstanceOfSatisfying(
            KeeperException.class, e -> assertThat(e.hint()).contains("mosd.keeper.path"));
  }

  /** The sweep finds processes by their environment, which is briefly empty during exec. */
  @Test
  void orphanSweepKillsProcessThatExecsContinuously() throws IOException {
    Path script = Files.writeString(directory.resolve("again"), "exec /bin/sh \"$0\"\n");
    for (int i = 0; i < 30; i++) {
      String fence = KeeperTestSupport.newMarker();
      Process orphan = KeeperTestSupport.startOrphan("exec /bin/sh " + script, fence);
      try {
        OrphanSweep.sweep(fence);
        assertThat(KeeperTestSupport.awaitResult(orphan.onExit()).exitValue()).isEqualTo(128 + 9);
      } finally {
        orphan.destroyForcibly();
      }
    }
  }

  @Test
  void reportsKeeperThatFailsToStart() {
    KeeperSettings settings = KeeperTestSupport.settings(Duration.ofMinutes(1));
    assertThatThrownBy(() -> NativeKeeper.start(Path.of("/bin/true"), settings, "test", _ -> {}))
        .isInstanceOf(KeeperException.class)
        .hasMessageStartingWith("/bin/true is not responding");
  }

  @Test
  void forwardsStderrWhileStdoutUsesUpSharedCredit() throws IOException {
    Recorder recorder = new Recorder();
    recorder.grantsCredit.set(false);
    // Stderr is written while the stdout pipe holds more data than the loop below grants.
    String script =
        "head -c 4000 /dev/zero; echo first >&2; touch ready; while [ -e ready ]; do sleep 0.01;"
            + " done; echo second >&2";
    KeeperWorkload workload =
        keeper.spawn(
            KeeperTestSupport.shell(script).directory(directory).outputCreditBytes(100).build(),
            recorder);
    Path ready = directory.resolve("ready");
    KeeperTestSupport.await("both pipes hold data", () -> Files.exists(ready));
    for (int i = 1; i <= 3; i++) {
      int grantedBytes = 100 * i;
      KeeperTestSupport.await(
          "the credit is used up", () -> recorder.receivedBytes.get() == grantedBytes);
      workload.grantOutput(100);
    }
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("first\n");

    Files.delete(ready);
    workload.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    assertThat(recorder.awaitExit().shellStatus()).isZero();
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("first\nsecond\n");
    assertThat(recorder.bytes(WorkloadStream.STDOUT)).hasSize(4000);
  }
}
