package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.Keeping.Recorder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that every keeper implementation must pass. Each implementation has a subclass. */
@Timeout(value = 90, unit = TimeUnit.SECONDS)
abstract class KeeperContract {
  private static final int FLOOD_BYTES = 10 << 20;

  @TempDir Path directory;
  Keeper keeper;

  abstract Keeper start(KeeperSettings settings);

  @BeforeEach
  void startKeeper() {
    keeper = start(Keeping.settings(Duration.ofMinutes(2)));
  }

  @AfterEach
  void closeKeeper() {
    keeper.close();
  }

  Recorder run(WorkloadSpec spec) {
    Recorder recorder = new Recorder();
    keeper.spawn(spec, recorder);
    return recorder;
  }

  Recorder run(String script) {
    return run(Keeping.shell(script).build());
  }

  @Test
  void reportsStartOutputAndExitStatusInThisOrder() {
    Recorder recorder = run("echo out; echo err >&2; exit 3");
    assertThat(recorder.exit().value()).isEqualTo(3);
    assertThat(recorder.exit().signalled()).isFalse();
    assertThat(recorder.started).isCompleted();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("out\n");
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("err\n");
    assertThat(recorder.orderBroken).hasNullValue();
  }

  @Test
  void tellsASignalFromAnExitStatus() {
    WorkloadExit exit = run("kill -TERM $$").exit();
    assertThat(exit.signalled()).isTrue();
    assertThat(exit.value()).isEqualTo(15);
    assertThat(exit.shellStatus()).isEqualTo(143);
  }

  @Test
  void refusesAProgramThatIsNowhere() {
    WorkloadSpec spec =
        WorkloadSpec.of("no-such-program-here").environment(Keeping.environment("x")).build();
    StartFailure refusal = Keeping.get(run(spec).refused);
    assertThat(refusal.reason()).isEqualTo(StartFailure.Reason.NOT_FOUND);
    assertThat(refusal.shellStatus()).isEqualTo(127);
    assertThat(refusal.text()).isEqualTo("No such file or directory");
  }

  @Test
  void refusesAFileThatIsNotExecutable() throws IOException {
    Path file = Files.writeString(directory.resolve("data"), "no program");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    StartFailure refusal = Keeping.get(run(WorkloadSpec.of(file.toString()).build()).refused);
    assertThat(refusal.reason()).isEqualTo(StartFailure.Reason.NOT_EXECUTABLE);
    assertThat(refusal.shellStatus()).isEqualTo(126);
  }

  @Test
  void refusesAMissingDirectoryBeforeAnythingRuns() {
    Path missing = directory.resolve("missing");
    Recorder recorder = run(Keeping.shell("true").directory(missing).build());
    StartFailure refusal = Keeping.get(recorder.refused);
    assertThat(refusal.reason()).isEqualTo(StartFailure.Reason.DIRECTORY);
    assertThat(refusal.errno()).isEqualTo(2);
    assertThat(recorder.started).isNotDone();
  }

  @Test
  void refusesAMissingInputFile() {
    Recorder recorder = run(Keeping.shell("cat").stdinFile(directory.resolve("missing")).build());
    assertThat(Keeping.get(recorder.refused).reason()).isEqualTo(StartFailure.Reason.INPUT);
  }

  @Test
  void refusesABodyWhoseLeaseHasLapsedAlready() {
    Recorder recorder =
        run(Keeping.shell("true").leaseBootMillis(BootClock.system().millis() - 1).build());
    StartFailure refusal = Keeping.get(recorder.refused);
    assertThat(refusal.reason()).isEqualTo(StartFailure.Reason.LEASE);
    assertThat(refusal.isTransient()).isTrue();
  }

  @Test
  void findsTheProgramInThePathOfTheBody() throws IOException {
    Path program = Files.writeString(directory.resolve("mine"), "#!/bin/sh\necho found $1\n");
    Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    String path = "/nowhere:" + directory + ":/usr/bin:/bin";
    WorkloadSpec spec = WorkloadSpec.of("mine", "it").environment(Map.of("PATH", path)).build();
    Recorder recorder = run(spec);
    assertThat(recorder.exit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("found it\n");
  }

  @Test
  void runsWithTheUmaskThatItsEnvironmentNames() {
    var variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put("MOSEY_UMASK", "0137");
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", "umask").environment(variables).build());
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0137\n");
    variables.put("MOSEY_UMASK", "none of them");
    assertThat(run(WorkloadSpec.of("true").environment(variables).build()).exit().value()).isZero();
  }

  @Test
  void runsWithTheSoftLimitsThatItsEnvironmentNames() {
    var variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put("MOSEY_LIMITS", "stack=1048576 core=0 nofile=77 other=1 data=none");
    String script = "ulimit -s; ulimit -c; ulimit -n; printenv MOSEY_LIMITS";
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", script).environment(variables).build());
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("1024\n0\n77\n");
    variables.put("MOSEY_LIMITS", "nofile=999999999999999");
    String most = "[ $(ulimit -S -n) = $(ulimit -H -n) ]";
    assertThat(run(WorkloadSpec.of("/bin/sh", "-c", most).environment(variables).build()).exit())
        .extracting(WorkloadExit::value)
        .isEqualTo(0);
  }

  @Test
  void readsNothingWithoutInputAndTheFileWithOne() throws IOException {
    assertThat(run("cat").exit().value()).isZero();
    Files.writeString(directory.resolve("input"), "from a file\n");
    Recorder recorder =
        run(Keeping.shell("cat; pwd").directory(directory).stdinFile(Path.of("input")).build());
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("from a file\n" + directory + "\n");
  }

  @Test
  void passesTheWholeInputThroughAPipeThatIsSlowerThanTheSender() {
    byte[] sent = pattern(3 << 20);
    Recorder recorder = new Recorder();
    KeeperWorkload body =
        keeper.spawn(Keeping.shell("sleep 0.2; cat").stdinPipe().build(), recorder);
    send(body, WorkloadStream.STDIN, sent);
    body.end(WorkloadStream.STDIN);
    assertThat(recorder.exit().value()).isZero();
    assertThat(recorder.bytes(WorkloadStream.STDOUT)).isEqualTo(sent);
  }

  @Test
  void refusesMoreInputThanThereIsRoomFor() {
    KeeperWorkload body =
        keeper.spawn(Keeping.shell("sleep 60").stdinPipe().build(), new Recorder());
    body.write(WorkloadStream.STDIN, new byte[KeeperWorkload.INPUT_WINDOW_BYTES]);
    byte[] one = new byte[KeeperWorkload.INPUT_WINDOW_BYTES];
    assertThatThrownBy(() -> body.write(WorkloadStream.STDIN, one))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("free in its input window");
    body.kill();
  }

  @Test
  void takesInputThatNobodyReadsWithoutWaitingForEver() {
    Recorder recorder = new Recorder();
    KeeperWorkload body =
        keeper.spawn(Keeping.shell("exec <&-; sleep 60").stdinPipe().build(), recorder);
    send(body, WorkloadStream.STDIN, new byte[1 << 20]);
    Keeping.await(
        "the window is free",
        () -> body.room(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES);
    body.kill();
    recorder.exit();
  }

  @Test
  void carriesControlBytesBothWaysBesideAFloodOfOutput() {
    Recorder recorder = new Recorder();
    recorder.granting.set(false); // keep stdout blocked
    String script = "(yes | head -c 10000000; sleep 60) & read line <&3; echo \"got $line\" >&4";
    KeeperWorkload body =
        keeper.spawn(Keeping.shell(script).control().outputCreditBytes(1000).build(), recorder);
    body.write(WorkloadStream.CONTROL, "hello\n".getBytes(StandardCharsets.UTF_8));
    Keeping.await(
        "a reply on the control stream",
        () -> recorder.text(WorkloadStream.CONTROL).equals("got hello\n"));
    recorder.granting.set(true);
    body.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    assertThat(recorder.exit().value()).isZero();
  }

  @Test
  void carriesLargeControlMessagesUnchanged() {
    byte[] sent = pattern(2 << 20);
    Recorder recorder = new Recorder();
    KeeperWorkload body = keeper.spawn(Keeping.shell("cat <&3 >&4").control().build(), recorder);
    send(body, WorkloadStream.CONTROL, sent);
    body.end(WorkloadStream.CONTROL);
    assertThat(recorder.exit().value()).isZero();
    assertThat(recorder.bytes(WorkloadStream.CONTROL)).isEqualTo(sent);
  }

  @Test
  void deliversTenMegabytesCompleteAndInOrder() {
    Recorder recorder =
        run(
            Keeping.shell("seq 1 1500000 | head -c " + FLOOD_BYTES)
                .outputCreditBytes(5000)
                .build());
    assertThat(recorder.exit().value()).isZero();
    StringBuilder expected = new StringBuilder(FLOOD_BYTES + 16);
    for (int i = 1; expected.length() < FLOOD_BYTES; i++) {
      expected.append(i).append('\n');
    }
    expected.setLength(FLOOD_BYTES);
    assertThat(recorder.text(WorkloadStream.STDOUT).contentEquals(expected)).isTrue();
    assertThat(recorder.orderBroken).hasNullValue();
  }

  @Test
  void blocksAFloodUntilCreditIsGranted() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    recorder.granting.set(false);
    WorkloadSpec spec = Keeping.shell("yes", mark).outputCreditBytes(100_000).build();
    KeeperWorkload body = keeper.spawn(spec, recorder);
    Keeping.await("the output credit is used up", () -> recorder.received.get() >= 100_000);
    long pid = Keeping.get(recorder.started);
    awaitState("the process blocks in write", pid, 'S');
    int atRest = recorder.received.get();
    // No more output may arrive while another workload runs to completion.
    run("true").exit();
    assertThat(recorder.received.get()).isEqualTo(atRest).isLessThan(300_000);
    body.grantOutput(50_000);
    Keeping.await("more output", () -> recorder.received.get() >= atRest + 50_000);
    body.kill();
    body.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    assertThat(recorder.exit().signalled()).isTrue();
  }

  @Test
  void keepsTheLastOutputOfABodyThatHasNoCreditLeft() {
    Recorder recorder = new Recorder();
    recorder.granting.set(false);
    WorkloadSpec spec = Keeping.shell("printf 0123456789").outputCreditBytes(4).build();
    KeeperWorkload body = keeper.spawn(spec, recorder);
    Keeping.await(
        "output up to the credit", () -> recorder.text(WorkloadStream.STDOUT).length() >= 4);
    Keeping.await(
        "the process exits", () -> !ProcessHandle.of(Keeping.get(recorder.started)).isPresent());
    run("true").exit();
    if (keeper.supervision() == Keeper.Supervision.STRONG) {
      assertThat(recorder.exited).isNotDone();
    }
    body.grantOutput(100);
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0123456789");
  }

  @Test
  void whoWritesWhatNobodyReadsAnyMoreLearnsItAndNobodyElseDoes() {
    Recorder recorder = new Recorder();
    KeeperWorkload body = keeper.spawn(Keeping.shell("yes; echo $? >&2; exit 5").build(), recorder);
    Keeping.await("the first output", () -> !recorder.text(WorkloadStream.STDOUT).isEmpty());
    body.end(WorkloadStream.STDOUT);
    assertThat(recorder.exit().value()).isEqualTo(5);
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("141\n");
  }

  @Test
  void signalsTheWholeTreeOrTheGroup() {
    String script = "trap 'echo group; exit 7' USR1; echo ready; while :; do sleep 0.05; done";
    Recorder recorder = new Recorder();
    KeeperWorkload body = keeper.spawn(Keeping.shell(script).build(), recorder);
    Keeping.await("ready", () -> recorder.text(WorkloadStream.STDOUT).contains("ready"));
    body.signal(10, KeeperWorkload.Scope.GROUP);
    WorkloadExit exit =
        recorder.exit(); // The signal also kills sleep, but the shell survives to run its trap.
    assertThat(exit.value()).isEqualTo(7);

    String mark = Keeping.newMark();
    Recorder tree = new Recorder();
    String detached = "setsid sleep 300 & exec sleep 300";
    KeeperWorkload other = keeper.spawn(Keeping.shell(detached, mark).build(), tree);
    Keeping.awaitAtLeast(mark, 2);
    other.signal(15, KeeperWorkload.Scope.TREE);
    assertThat(tree.exit().value()).isEqualTo(15);
    Keeping.awaitNobody(mark);
  }

  @Test
  void freezesAndThawsTheWholeTree() {
    String mark = Keeping.newMark();
    Recorder recorder = new Recorder();
    String script = "setsid sh -c 'while :; do :; done' & while :; do :; done";
    KeeperWorkload body = keeper.spawn(Keeping.shell(script, mark).build(), recorder);
    Keeping.awaitAtLeast(mark, 2);
    body.freeze();
    Keeping.get(recorder.frozen);
    assertThat(states(mark))
        .as("the freeze is reported only after all processes have stopped")
        .isEqualTo("TT");
    body.thaw();
    Keeping.await(
        "all processes resume", () -> states(mark).chars().noneMatch(state -> state == 'T'));
    body.freeze();
    Keeping.await("all stopped again", () -> states(mark).equals("TT"));
    body.kill();
    assertThat(recorder.exit().value()).isEqualTo(9);
    Keeping.awaitNobody(mark);
  }

  @Test
  void killsWhatABodyLeavesBehindBeforeItReportsTheEnd() {
    String mark = Keeping.newMark();
    Recorder recorder = run(Keeping.shell("setsid sleep 300 & sleep 300 & exit 4", mark).build());
    assertThat(recorder.exit().value()).isEqualTo(4);
    assertThat(Keeping.alive(mark)).isEmpty();
  }

  @Test
  void endsOnlyTheBodyWhoseLeaseLapses() {
    String lapsing = Keeping.newMark();
    String renewed = Keeping.newMark();
    String free = Keeping.newMark();
    String loop = "setsid sleep 300 & sleep 300";
    Recorder first = new Recorder();
    Recorder second = new Recorder();
    Recorder third = new Recorder();
    KeeperWorkload lapses = keeper.spawn(Keeping.shell(loop, lapsing).build(), first);
    KeeperWorkload goesOn = keeper.spawn(Keeping.shell(loop, renewed).build(), second);
    KeeperWorkload needsNone = keeper.spawn(Keeping.shell(loop, free).build(), third);
    for (String mark : List.of(lapsing, renewed, free)) {
      Keeping.awaitAtLeast(mark, 3);
    }
    long soon = BootClock.system().millis() + 1_500;
    lapses.leaseUntil(soon);
    goesOn.leaseUntil(soon);
    goesOn.leaseUntil(soon + 300_000);
    needsNone.leaseUntil(soon);
    needsNone.leaseFree();
    Keeping.get(first.lapsed);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(soon);
    first.awaitKilled();
    Keeping.awaitNobody(lapsing);
    assertThat(Keeping.alive(renewed)).hasSize(3);
    assertThat(Keeping.alive(free)).hasSize(3);
    assertThat(second.lapsed).isNotDone();
    assertThat(third.lapsed).isNotDone();
  }

  @Test
  void aLeaseCanBeShortened() {
    Recorder recorder = new Recorder();
    long late = BootClock.system().millis() + 300_000;
    WorkloadSpec spec = Keeping.shell("sleep 300").leaseBootMillis(late).build();
    keeper.spawn(spec, recorder).leaseUntil(BootClock.system().millis() + 200);
    Keeping.get(recorder.lapsed);
    recorder.awaitKilled();
  }

  @Test
  void neverRevivesALeaseThatHasLapsed() {
    // A lease that expired while frames were queued stays expired, even if a renewal follows
    // immediately.
    for (int i = 0; i < 20; i++) {
      Recorder recorder = new Recorder();
      long soon = BootClock.system().millis() + 20;
      KeeperWorkload body =
          keeper.spawn(Keeping.shell("sleep 300").leaseBootMillis(soon).build(), recorder);
      Keeping.await("the lease has expired", () -> BootClock.system().millis() > soon);
      body.leaseUntil(soon + 300_000);
      // On a busy machine the kernel may kill the workload along with its warden, which is reported
      // as lost.
      Keeping.await(
          "the workload terminates",
          () -> recorder.exited.isDone() || recorder.refused.isDone() || recorder.lost.isDone());
    }
  }

  @Test
  void endsAllBodiesWhenItIsClosed() {
    String mark = Keeping.newMark();
    Recorder recorder = run(Keeping.shell("setsid sleep 300 & sleep 300", mark).build());
    Keeping.awaitAtLeast(mark, 2);
    keeper.close();
    assertThat(Keeping.alive(mark)).isEmpty();
    assertThat(Keeping.get(recorder.lost)).isEqualTo("the task supervisor was shut down");
    WorkloadSpec spec = Keeping.shell("true").build();
    assertThatThrownBy(() -> keeper.spawn(spec, new Recorder()))
        .isInstanceOf(KeeperException.class);
  }

  @Test
  void endsAllBodiesWhenNoHeartbeatComes() {
    for (long silence = 500; ; silence *= 2) {
      try (Keeper strict = start(Keeping.settings(Duration.ofMillis(silence)))) {
        String mark = Keeping.newMark();
        Recorder recorder = new Recorder();
        if (Keeping.runsInTime(strict, mark, recorder)) {
          assertThat(Keeping.get(recorder.lost)).contains("no heartbeat from the daemon");
          assertThat(Keeping.alive(mark)).isEmpty();
          return;
        }
      }
    }
  }

  @Test
  void tellsWhatATreeUses() {
    Recorder recorder = new Recorder();
    String script = "echo runs; (while :; do :; done) & sleep 300";
    KeeperWorkload body = keeper.spawn(Keeping.shell(script).build(), recorder);
    // Wait for exec to finish, because the process uses almost no memory until then.
    Keeping.await("the first output", () -> recorder.text(WorkloadStream.STDOUT).equals("runs\n"));
    Keeping.await(
        "some CPU time",
        () -> {
          keeper.requestUsage();
          return recorder.usage.isDone();
        });
    WorkloadUsage usage = Keeping.get(recorder.usage);
    assertThat(usage.processes()).isBetween(1, 3);
    assertThat(usage.rssBytes()).isPositive();
    body.kill();
    recorder.exit();
  }

  @Test
  void runsNoMoreThanAllowed() {
    try (Keeper small = start(Keeping.settings(Duration.ofMinutes(1), 2))) {
      Recorder first = new Recorder();
      Recorder third = new Recorder();
      KeeperWorkload body = small.spawn(Keeping.shell("sleep 300").build(), first);
      small.spawn(Keeping.shell("sleep 300").build(), new Recorder());
      small.spawn(Keeping.shell("true").build(), third);
      assertThat(Keeping.get(third.refused).reason()).isEqualTo(StartFailure.Reason.FULL);
      body.kill();
      first.exit();
      Recorder fourth = new Recorder();
      small.spawn(Keeping.shell("true").build(), fourth);
      assertThat(fourth.exit().value()).isZero();
    }
  }

  /** Writes the bytes as space becomes available in the input window. */
  private static void send(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
    for (int from = 0; from < bytes.length; ) {
      Keeping.await("space in the input window", () -> body.room(stream) > 0);
      int size = Math.min(body.room(stream), bytes.length - from);
      body.write(stream, Arrays.copyOfRange(bytes, from, from + size));
      from += size;
    }
  }

  private static byte[] pattern(int size) {
    byte[] bytes = new byte[size];
    for (int i = 0; i < size; i++) {
      bytes[i] = (byte) (i * 31 + (i >>> 8) * 17 + (i >>> 16));
    }
    return bytes;
  }

  private static String states(String mark) {
    ProcessTable table = ProcessTable.read();
    StringBuilder states = new StringBuilder();
    table
        .withDescendants(table.marked(Keeping.MARK, mark))
        .values()
        .forEach(entry -> states.append(entry.state()));
    return states.toString();
  }

  static void awaitState(String what, long pid, char state) {
    Keeping.await(
        what,
        () -> {
          ProcessTable.Entry entry = ProcessTable.read().withDescendants(Set.of(pid)).get(pid);
          return entry != null && entry.state() == state;
        });
  }
}
