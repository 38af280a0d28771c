package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.Keeping.Recorder;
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
import org.junit.jupiter.api.Test;

/** Runs the keeper contract against the native keeper and tests its additional features. */
class NativeKeeperTest extends KeeperContract {
  private static final String CTRL_D = "\4";
  private static final String CTRL_Z = "\32";
  private static final int SIGTERM = 15;
  private static final int SIGCONT = 18;

  @Override
  Keeper start(KeeperSettings settings) {
    return Keeping.nativeKeeper(settings, Keeping.newMark());
  }

  private long keeperPid() {
    return ((NativeKeeper) keeper).pid();
  }

  @Test
  void isStrongSupervisionAndFoundInTheBuildTree() {
    assertThat(keeper.supervision()).isEqualTo(Keeper.Supervision.STRONG);
    try (Keeper found =
        Keepers.start(Keeping.settings(Duration.ofMinutes(1)), Keeping.newMark(), _ -> {})) {
      assertThat(found).isInstanceOf(NativeKeeper.class);
    }
  }

  @Test
  void givesABodyASessionLowPriorityNoForeignDescriptorsAndTheFence() throws IOException {
    Path autogroup = Path.of("/proc/sys/kernel/sched_autogroup_enabled");
    Recorder recorder = new Recorder();
    String script = "ls /proc/self/fd; env; sleep 300";
    KeeperWorkload body = keeper.spawn(Keeping.shell(script).nice(7).build(), recorder);
    long pid = Keeping.get(recorder.started);
    Keeping.await(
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
      Keeping.await("the autogroup is lowered", () -> autogroupOf(pid).contains("nice 7"));
    }
    body.kill();
    recorder.exit();
  }

  @Test
  void tellsWhoEndedByItselfFromWhoWasAskedTo() {
    Recorder tidy = new Recorder();
    KeeperWorkload asked =
        keeper.spawn(
            Keeping.shell("trap 'exit 0' TERM; echo ready; sleep 300 & wait").build(), tidy);
    awaitOutput(tidy, "ready");
    asked.signal(SIGTERM, KeeperWorkload.Scope.GROUP);
    assertThat(tidy.exit().value()).isEqualTo(0);
    assertThat(tidy.exit().hasHeard(SIGTERM)).isTrue();

    // An exit is reported only after the last output, so the signal arrives between the exit and
    // its report.
    Recorder sooner = new Recorder();
    sooner.granting.set(false);
    KeeperWorkload before =
        keeper.spawn(
            Keeping.shell("head -c 3000 /dev/zero").outputCreditBytes(1000).build(), sooner);
    long pid = Keeping.get(sooner.started);
    Keeping.await("the process exits", () -> !Files.exists(Path.of("/proc/" + pid)));
    before.signal(SIGTERM, KeeperWorkload.Scope.GROUP);
    before.grantOutput(10_000);
    assertThat(sooner.exit().hasHeard(SIGTERM)).isFalse();
  }

  @Test
  void countsWhatStillRunsWhenItsProgramHasEnded() {
    assertThat(endedWith("sleep 300 & (sleep 300; sleep 300) & exit 3")).isEqualTo(2);
    assertThat(endedWith("while :; do :; done & exit 0")).isEqualTo(1);
    assertThat(endedWith("sleep 0.01 & wait")).isEqualTo(0);
    // A pipe reader that exits on EOF right after the main process is not counted.
    assertThat(endedWith("mkfifo $0.$$; cat $0.$$ & exec 9>$0.$$; rm $0.$$")).isEqualTo(0);
  }

  private int endedWith(String script) {
    Recorder recorder = new Recorder();
    keeper.spawn(Keeping.shell(script).directory(directory).build(), recorder);
    return recorder.exit().endedWithIt();
  }

  private static void type(KeeperWorkload body, String keys) {
    body.write(WorkloadStream.STDIN, keys.getBytes(StandardCharsets.US_ASCII));
  }

  private static void awaitOutput(Recorder recorder, String text) {
    Keeping.await(
        "'" + text + "' in the output", () -> recorder.text(WorkloadStream.STDOUT).contains(text));
  }

  @Test
  void ctrlZStopsABodyOnATerminalItIsToldAndItGoesOn() {
    // Run three times, because a warden reuses its session for the next workload.
    for (int i = 0; i < 3; i++) {
      Recorder recorder = new Recorder();
      String script = "echo ready; while read word; do echo got $word; done; tty";
      KeeperWorkload body =
          keeper.spawn(Keeping.shell(script).terminal(24, 80, false).build(), recorder);
      awaitOutput(recorder, "ready");
      type(body, CTRL_Z);
      Keeping.await("the stop is reported", () -> recorder.stops.get() == 1);
      awaitState("the process is stopped", Keeping.get(recorder.started), 'T');
      body.signal(SIGCONT, KeeperWorkload.Scope.GROUP);
      type(body, "one\n");
      awaitOutput(recorder, "got one");
      body.freeze();
      Keeping.get(recorder.frozen);
      body.thaw();
      type(body, "two\n" + CTRL_D);
      assertThat(recorder.exit().value()).isZero();
      assertThat(recorder.text(WorkloadStream.STDOUT)).contains("got two").contains("/dev/pts/");
      assertThat(recorder.stops).as("a freeze is not reported as a terminal stop").hasValue(1);
    }
  }

  @Test
  void whatHandlesCtrlZItselfDoesSoUndisturbed() {
    Recorder raw = new Recorder();
    String script = "stty raw -echo; echo ready; head -c 1 | od -An -tx1";
    KeeperWorkload reads = keeper.spawn(Keeping.shell(script).terminal(24, 80, false).build(), raw);
    awaitOutput(raw, "ready");
    type(reads, CTRL_Z);
    assertThat(raw.exit().value()).isZero();
    assertThat(raw.text(WorkloadStream.STDOUT)).contains("1a");
    assertThat(raw.stops).hasValue(0);

    Recorder recorder = new Recorder();
    WorkloadSpec.Builder spec =
        WorkloadSpec.of("/bin/sh", "-i").environment(Keeping.environment(Keeping.newMark()));
    KeeperWorkload shell = keeper.spawn(spec.terminal(24, 80, false).build(), recorder);
    type(shell, "sh -c 'echo its $((40 + 2)); exec sleep 300'\n");
    awaitOutput(recorder, "its 42");
    type(shell, CTRL_Z);
    awaitOutput(recorder, "Stopped");
    type(shell, "kill -9 %1; fg\n");
    type(shell, "exit 5\n");
    assertThat(recorder.exit().value()).isEqualTo(5);
    assertThat(recorder.stops).as("only the shell's foreground job stopped").hasValue(0);
  }

  @Test
  void aBodyJoinsTheControlGroupThatItsEnvironmentNamesBeforeItRuns() throws IOException {
    // A regular file stands in for cgroup.procs, where 0 means the writing process.
    Path joined = Files.writeString(directory.resolve("cgroup.procs"), "");
    HashMap<String, String> variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put(WorkloadSpec.CGROUP, directory.toString());
    String script = "cat " + joined + "; printenv MOSEY_CGROUP";
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", script).environment(variables).build());
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0");
    variables.put(WorkloadSpec.CGROUP, "/none");
    assertThat(run(WorkloadSpec.of("true").environment(variables).build()).exit().value()).isZero();
  }

  private static String autogroupOf(long pid) {
    try {
      return Files.readString(Path.of("/proc/" + pid + "/autogroup"));
    } catch (IOException e) {
      return "";
    }
  }

  @Test
  void tellsCpuTimeAndPeakMemoryOfAllProcesses() {
    String script =
        "(i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done) & wait; head -c 30000000 /dev/zero |"
            + " tail -c 1 >/dev/null";
    WorkloadExit exit = run(script).exit();
    assertThat(exit.userMicros()).isGreaterThan(10_000);
    assertThat(exit.peakRssBytes()).isGreaterThan(1 << 20);
  }

  @Test
  void aVariableKeepsItsBytesThoughTheyAreNoText() {
    var variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put("LATIN", ByteText.of(new byte[] {'c', 'a', 'f', (byte) 0xe9}));
    Recorder recorder = run(WorkloadSpec.of("printenv", "LATIN").environment(variables).build());
    recorder.exit();
    assertThat(recorder.bytes(WorkloadStream.STDOUT)).containsExactly('c', 'a', 'f', 0xe9, '\n');
  }

  @Test
  void appliesLimits() {
    WorkloadSpec spec =
        Keeping.shell("ulimit -n; ulimit -f").limit(ResourceLimit.OPEN_FILES, 77).build();
    Recorder recorder = run(spec);
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).startsWith("77\n");
  }

  @Test
  void refusesACommandThatIsTooLargeAndLivesOn() {
    WorkloadSpec spec = WorkloadSpec.of("/bin/echo", "x".repeat(2 << 20)).build();
    assertThatThrownBy(() -> keeper.spawn(spec, new Recorder()))
        .isInstanceOf(KeeperException.class)
        .hasMessageContaining("bytes (limit: 1048576)");
    WorkloadSpec tooLongForTheKernel = WorkloadSpec.of("/bin/echo", "x".repeat(500_000)).build();
    StartFailure refusal = Keeping.get(run(tooLongForTheKernel).refused);
    assertThat(refusal.reason()).isEqualTo(StartFailure.Reason.NOT_EXECUTABLE);
    assertThat(refusal.text()).isEqualTo("Argument list too long");
    assertThat(run("true").exit().value()).isZero();
  }

  @Test
  void killsABodyWhoseWardenWasStopped() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    // The workload stops its own warden and starts a detached child.
    String script = "setsid sleep 300 & kill -STOP $PPID; sleep 300";
    KeeperWorkload body = keeper.spawn(Keeping.shell(script, mark).build(), recorder);
    Keeping.awaitAtLeast(mark, 3);
    body.kill();
    assertThat(recorder.exit().value()).isEqualTo(9);
    Keeping.awaitNobody(mark);
  }

  @Test
  void doesNotReviveALeaseThatLapsedWhileItsRenewalWaited() {
    Recorder recorder = new Recorder();
    long soon = BootClock.system().millis() + 1500;
    KeeperWorkload body =
        keeper.spawn(Keeping.shell("sleep 300").leaseBootMillis(soon).build(), recorder);
    Keeping.get(recorder.started);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeperPid(), 'T');
    assertThat(recorder.lapsed).isNotDone();
    body.leaseUntil(soon + 300_000);
    Keeping.await("the lease has expired", () -> BootClock.system().millis() > soon);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGCONT);
    Keeping.get(recorder.lapsed);
    recorder.awaitKilled();
  }

  @Test
  void aLeaseEndsABodyAndAllItStartedWhileTheKeeperIsStopped() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    String script = "setsid sleep 300 & sleep 300";
    KeeperWorkload body = keeper.spawn(Keeping.shell(script, mark).build(), recorder);
    Keeping.awaitAtLeast(mark, 3);
    body.leaseUntil(BootClock.system().millis() + 1500);
    assertThat(run("true").exit().value()).as("the keeper has read the lease").isZero();
    SystemCalls.kill(keeperPid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeperPid(), 'T');
    Keeping.awaitNobody(mark);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGCONT);
    Keeping.get(recorder.lapsed);
    recorder.awaitKilled();
    assertThat(run("true").exit().value()).as("the next task").isZero();
  }

  @Test
  void aLeaseThatWasRenewedHoldsWhileTheKeeperIsStopped() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    long soon = BootClock.system().millis() + 1000;
    WorkloadSpec spec = Keeping.shell("exec sleep 300", mark).leaseBootMillis(soon).build();
    KeeperWorkload body = keeper.spawn(spec, recorder);
    body.leaseUntil(soon + 1500);
    Keeping.get(recorder.started);
    Recorder answered = run("true");
    assertThat(answered.exit().value()).as("the keeper has read the renewal").isZero();
    SystemCalls.kill(keeperPid(), SystemCalls.SIGSTOP);
    Keeping.await("the original lease has expired", () -> BootClock.system().millis() > soon + 300);
    assertThat(Keeping.alive(mark)).isNotEmpty();
    Keeping.awaitNobody(mark);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(soon + 1500);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGCONT);
    Keeping.get(recorder.lapsed);
  }

  @Test
  void aLeaseEndsABodyWhileKeeperAndWardenAreStopped() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    long soon = BootClock.system().millis() + 1500;
    WorkloadSpec spec = Keeping.shell("exec sleep 300", mark).leaseBootMillis(soon).build();
    keeper.spawn(spec, recorder);
    Keeping.awaitAtLeast(mark, 1);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGSTOP);
    for (long warden : Keeping.children(keeperPid())) {
      SystemCalls.kill(warden, SystemCalls.SIGSTOP);
    }
    Keeping.awaitNobody(mark);
    SystemCalls.kill(keeperPid(), SystemCalls.SIGCONT);
    Keeping.get(recorder.lost);
    assertThat(run("true").exit().value()).as("the next task").isZero();
  }

  /** The keeper sees the closed socket first, and then has a frame for the dead warden. */
  @Test
  void aLeaseThatExpiresAfterItsWardenDiedLeavesOtherTasksRunning() {
    String otherMark = Keeping.newMark();
    Recorder other = run(Keeping.shell("exec sleep 300", otherMark).build());
    Keeping.get(other.started);
    Recorder leased = new Recorder();
    KeeperWorkload body = keeper.spawn(Keeping.shell("exec sleep 300").build(), leased);
    long warden =
        ProcessHandle.of(Keeping.get(leased.started)).orElseThrow().parent().orElseThrow().pid();
    long expiry = BootClock.system().millis() + 1500;
    body.leaseUntil(expiry);
    assertThat(run("true").exit().value()).as("the keeper has read the lease").isZero();
    SystemCalls.kill(keeperPid(), SystemCalls.SIGSTOP);
    awaitState("the keeper is stopped", keeperPid(), 'T');
    SystemCalls.kill(warden, SystemCalls.SIGKILL);
    Keeping.await("the lease has expired", () -> BootClock.system().millis() > expiry);

    SystemCalls.kill(keeperPid(), SystemCalls.SIGCONT);

    leased.awaitKilled();
    assertThat(run("true").exit().value()).as("the next task").isZero();
    assertThat(Keeping.alive(otherMark)).as("the other task").hasSize(1);
  }

  @Test
  void runsAThousandInARowAndSixtyFourAtOnceWithoutLeakingDescriptorsOrProcesses()
      throws InterruptedException {
    for (int i = 0; i < 20; i++) {
      run("true").exit();
    }
    int wardens = Keeping.children(keeperPid()).size();
    long wardenOpen =
        Keeping.children(keeperPid()).stream()
            .mapToLong(NativeKeeperTest::descriptors)
            .max()
            .orElse(0);
    long open = descriptors();
    for (int i = 0; i < 1000; i++) {
      Recorder recorder = run(WorkloadSpec.of("/bin/echo", "line " + i).build());
      assertThat(recorder.exit().value()).isZero();
      assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("line " + i + "\n");
    }
    assertThat(descriptors()).isEqualTo(open);
    assertThat(Keeping.children(keeperPid())).hasSize(wardens);

    Semaphore spawned = new Semaphore(64);
    List<Recorder> recorders = new ArrayList<>();
    for (int i = 0; i < 640; i++) {
      assertThat(spawned.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
      Recorder recorder = run("echo $$; read x; exit 5");
      recorder.exited.thenRun(spawned::release);
      recorders.add(recorder);
    }
    for (Recorder recorder : recorders) {
      assertThat(recorder.exit().value()).isEqualTo(5);
    }
    // Four idle wardens are kept.
    Keeping.await("surplus wardens exit", () -> Keeping.children(keeperPid()).size() <= 4);
    Keeping.await("the warden sockets are closed", () -> descriptors() <= open + 4);
    assertThat(Keeping.children(keeperPid()))
        .allSatisfy(warden -> assertThat(descriptors(warden)).isEqualTo(wardenOpen));
  }

  /**
   * Counts the keeper's open descriptors. Wardens are counted separately, because their number
   * varies.
   */
  private long descriptors() {
    return descriptors(keeperPid());
  }

  private static long descriptors(long pid) {
    try (Stream<Path> files = Files.list(Path.of("/proc/" + pid + "/fd"))) {
      return files.count();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void killsAKeeperThatDoesNotAnswerAndReportsItsBodiesAsLost() {
    Duration silence = Duration.ofMillis(800);
    while (!isStoppedInTimeAndKilled(silence)) {
      silence = silence.multipliedBy(2);
    }
  }

  /**
   * Stops a keeper and asserts that it is killed. Returns false if the keeper's own heartbeat
   * timeout fired first.
   */
  private static boolean isStoppedInTimeAndKilled(Duration silence) {
    CompletableFuture<String> end = new CompletableFuture<>();
    KeeperSettings settings = Keeping.settings(silence);
    NativeKeeper stopped =
        NativeKeeper.start(
            Keepers.find(settings).orElseThrow(), settings, Keeping.newMark(), end::complete);
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    if (!Keeping.runsInTime(stopped, mark, recorder)) {
      return false;
    }
    SystemCalls.kill(stopped.pid(), SystemCalls.SIGSTOP);
    Keeping.await(
        "the keeper's exit is reported",
        () -> {
          stopped.heartbeat();
          return end.isDone();
        });
    if (end.join().contains("no heartbeat from the daemon")) {
      return false;
    }
    assertThat(end.join()).contains("not answering heartbeats");
    assertThat(recorder.lost).isCompleted();
    assertThat(Keeping.alive(mark)).isEmpty();
    return true;
  }

  @Test
  void endsWithOneLineWhenAFrameIsMalformed() throws Exception {
    Path binary = Keepers.find(Keeping.settings(Duration.ofMinutes(1))).orElseThrow();
    Process process = new ProcessBuilder(binary.toString()).start();
    try (OutputStream pipe = process.getOutputStream()) {
      Frames frames = new Frames();
      frames.hello(Keeping.settings(Duration.ofMinutes(1)));
      frames.plain((byte) 99, 5);
      pipe.write(frames.array(), 0, frames.size());
      pipe.flush();
      assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
    }
    String text = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(text)
        .isEqualTo(
            "mosd-keeper: unknown or malformed frame (frame type 99, 0 bytes, workload 5);"
                + " killing all tasks\n");
    assertThat(process.exitValue()).isEqualTo(2);
  }

  @Test
  void saysWhatIsWrongWithAKeeperThatCannotBeStarted() {
    KeeperSettings settings = Keeping.settings(Duration.ofMinutes(1));
    assertThatThrownBy(() -> NativeKeeper.start(Path.of("/bin/true"), settings, "test", _ -> {}))
        .isInstanceOf(KeeperException.class)
        .hasMessageStartingWith("/bin/true is not responding");
  }
}
