package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.testkit.Programs;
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
import org.junit.jupiter.api.Test;

/** Tests the life cycle, streams, signals and leases of workloads under a real keeper. */
class KeeperWorkloadTest extends KeeperFixture {
  private static final int FLOOD_BYTES = 10 << 20;

  @Test
  void reportsStartOutputAndExitInOrder() {
    Recorder recorder = run("echo out; echo err >&2; exit 3");
    assertThat(recorder.awaitExit().value()).isEqualTo(3);
    assertThat(recorder.awaitExit().signalled()).isFalse();
    assertThat(recorder.started).isCompleted();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("out\n");
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("err\n");
    assertThat(recorder.orderViolation).hasNullValue();
  }

  @Test
  void distinguishesSignalFromExitCode() {
    WorkloadExit exit = run("kill -TERM $$").awaitExit();
    assertThat(exit.signalled()).isTrue();
    assertThat(exit.value()).isEqualTo(15);
    assertThat(exit.shellStatus()).isEqualTo(143);
  }

  @Test
  void refusesMissingProgram() {
    WorkloadSpec spec =
        WorkloadSpec.of("no-such-program-here")
            .environment(KeeperTestSupport.environment("x"))
            .build();
    StartFailure failure = KeeperTestSupport.awaitResult(run(spec).refused);
    assertThat(failure.reason()).isEqualTo(StartFailure.Reason.NOT_FOUND);
    assertThat(failure.shellStatus()).isEqualTo(127);
    assertThat(failure.text()).isEqualTo("No such file or directory");
  }

  @Test
  void refusesNonExecutableFile() throws IOException {
    Path file = Files.writeString(directory.resolve("data"), "no program");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    StartFailure failure =
        KeeperTestSupport.awaitResult(run(WorkloadSpec.of(file.toString()).build()).refused);
    assertThat(failure.reason()).isEqualTo(StartFailure.Reason.NOT_EXECUTABLE);
    assertThat(failure.shellStatus()).isEqualTo(126);
  }

  @Test
  void refusesMissingDirectoryBeforeStart() {
    Path missing = directory.resolve("missing");
    Recorder recorder = run(KeeperTestSupport.shell("true").directory(missing).build());
    StartFailure failure = KeeperTestSupport.awaitResult(recorder.refused);
    assertThat(failure.reason()).isEqualTo(StartFailure.Reason.DIRECTORY);
    assertThat(failure.errno()).isEqualTo(2);
    assertThat(recorder.started).isNotDone();
  }

  @Test
  void refusesMissingInputFile() {
    Recorder recorder =
        run(KeeperTestSupport.shell("cat").stdinFile(directory.resolve("missing")).build());
    assertThat(KeeperTestSupport.awaitResult(recorder.refused).reason())
        .isEqualTo(StartFailure.Reason.INPUT);
  }

  @Test
  void refusesWorkloadWithExpiredLease() {
    Recorder recorder =
        run(
            KeeperTestSupport.shell("true")
                .leaseBootMillis(BootClock.system().millis() - 1)
                .build());
    StartFailure failure = KeeperTestSupport.awaitResult(recorder.refused);
    assertThat(failure.reason()).isEqualTo(StartFailure.Reason.LEASE);
    assertThat(failure.isTransient()).isTrue();
  }

  @Test
  void resolvesProgramInWorkloadPath() throws IOException {
    Programs.writeScript(directory.resolve("mine"), "echo found $1");
    String path = "/nowhere:" + directory + ":/usr/bin:/bin";
    WorkloadSpec spec = WorkloadSpec.of("mine", "it").environment(Map.of("PATH", path)).build();
    Recorder recorder = run(spec);
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("found it\n");
  }

  @Test
  void appliesUmaskFromEnvironment() {
    var variables = new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put("MOSEY_UMASK", "0137");
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", "umask").environment(variables).build());
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0137\n");
    variables.put("MOSEY_UMASK", "none of them");
    assertThat(run(WorkloadSpec.of("true").environment(variables).build()).awaitExit().value())
        .isZero();
  }

  @Test
  void appliesSoftLimitsFromEnvironment() {
    var variables = new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put("MOSEY_LIMITS", "stack=1048576 core=0 nofile=77 other=1 data=none");
    String script = "ulimit -s; ulimit -c; ulimit -n; printenv MOSEY_LIMITS";
    Recorder recorder =
        run(WorkloadSpec.of("/bin/sh", "-c", script).environment(variables).build());
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("1024\n0\n77\n");
    variables.put("MOSEY_LIMITS", "nofile=999999999999999");
    String atHardLimitScript = "[ $(ulimit -S -n) = $(ulimit -H -n) ]";
    assertThat(
            run(WorkloadSpec.of("/bin/sh", "-c", atHardLimitScript).environment(variables).build())
                .awaitExit())
        .extracting(WorkloadExit::value)
        .isEqualTo(0);
  }

  @Test
  void stdinIsEmptyUnlessFileIsGiven() throws IOException {
    assertThat(run("cat").awaitExit().value()).isZero();
    Files.writeString(directory.resolve("input"), "from a file\n");
    Recorder recorder =
        run(
            KeeperTestSupport.shell("cat; pwd")
                .directory(directory)
                .stdinFile(Path.of("input"))
                .build());
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("from a file\n" + directory + "\n");
  }

  @Test
  void deliversAllInputToSlowReader() {
    byte[] payload = pattern(3 << 20);
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("sleep 0.2; cat").stdinPipe().build(), recorder);
    send(workload, WorkloadStream.STDIN, payload);
    workload.closeStream(WorkloadStream.STDIN);
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(recorder.bytes(WorkloadStream.STDOUT)).isEqualTo(payload);
  }

  @Test
  void rejectsInputBeyondWindow() {
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("sleep 60").stdinPipe().build(), new Recorder());
    // The pipe absorbs up to 256 KiB, so at least one byte stays in the window.
    send(workload, WorkloadStream.STDIN, new byte[(256 << 10) + 1]);
    byte[] excess = new byte[KeeperWorkload.INPUT_WINDOW_BYTES];
    assertThatThrownBy(() -> workload.write(WorkloadStream.STDIN, excess))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("free in its input window");
    workload.kill();
  }

  @Test
  void discardsInputAfterStdinIsClosed() {
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("exec <&-; sleep 60").stdinPipe().build(), recorder);
    send(workload, WorkloadStream.STDIN, new byte[1 << 20]);
    KeeperTestSupport.await(
        "the window is free",
        () -> workload.inputCapacity(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES);
    workload.kill();
    recorder.awaitExit();
  }

  @Test
  void exchangesControlBytesWhileStdoutIsBlocked() {
    Recorder recorder = new Recorder();
    recorder.grantsCredit.set(false); // keep stdout blocked
    String script = "(yes | head -c 10000000; sleep 60) & read line <&3; echo \"got $line\" >&4";
    KeeperWorkload workload =
        keeper.spawn(
            KeeperTestSupport.shell(script).control().outputCreditBytes(1000).build(), recorder);
    workload.write(WorkloadStream.CONTROL, "hello\n".getBytes(StandardCharsets.UTF_8));
    KeeperTestSupport.await(
        "a reply on the control stream",
        () -> recorder.text(WorkloadStream.CONTROL).equals("got hello\n"));
    recorder.grantsCredit.set(true);
    workload.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    assertThat(recorder.awaitExit().value()).isZero();
  }

  @Test
  void deliversLargeControlMessagesUnchanged() {
    byte[] payload = pattern(2 << 20);
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("cat <&3 >&4").control().build(), recorder);
    send(workload, WorkloadStream.CONTROL, payload);
    workload.closeStream(WorkloadStream.CONTROL);
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(recorder.bytes(WorkloadStream.CONTROL)).isEqualTo(payload);
  }

  @Test
  void deliversTenMegabytesCompleteAndInOrder() {
    Recorder recorder =
        run(
            KeeperTestSupport.shell("seq 1 1500000 | head -c " + FLOOD_BYTES)
                .outputCreditBytes(5000)
                .build());
    assertThat(recorder.awaitExit().value()).isZero();
    StringBuilder expected = new StringBuilder(FLOOD_BYTES + 16);
    for (int i = 1; expected.length() < FLOOD_BYTES; i++) {
      expected.append(i).append('\n');
    }
    expected.setLength(FLOOD_BYTES);
    assertThat(recorder.text(WorkloadStream.STDOUT).contentEquals(expected)).isTrue();
    assertThat(recorder.orderViolation).hasNullValue();
  }

  @Test
  void blocksOutputUntilCreditIsGranted() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    recorder.grantsCredit.set(false);
    WorkloadSpec spec = KeeperTestSupport.shell("yes", marker).outputCreditBytes(100_000).build();
    KeeperWorkload workload = keeper.spawn(spec, recorder);
    KeeperTestSupport.await(
        "the output credit is used up", () -> recorder.receivedBytes.get() >= 100_000);
    long pid = KeeperTestSupport.awaitResult(recorder.started);
    awaitState("the process blocks in write", pid, 'S');
    int bytesWhenBlocked = recorder.receivedBytes.get();
    // No more output may arrive while another workload runs to completion.
    run("true").awaitExit();
    assertThat(recorder.receivedBytes.get()).isEqualTo(bytesWhenBlocked).isLessThan(300_000);
    workload.grantOutput(50_000);
    KeeperTestSupport.await(
        "more output", () -> recorder.receivedBytes.get() >= bytesWhenBlocked + 50_000);
    workload.kill();
    workload.grantOutput(WorkloadSpec.CREDIT_BYTES_MAX);
    assertThat(recorder.awaitExit().signalled()).isTrue();
  }

  @Test
  void retainsFinalOutputUntilCreditIsGranted() {
    Recorder recorder = new Recorder();
    recorder.grantsCredit.set(false);
    WorkloadSpec spec = KeeperTestSupport.shell("printf 0123456789").outputCreditBytes(4).build();
    KeeperWorkload workload = keeper.spawn(spec, recorder);
    KeeperTestSupport.await(
        "output up to the credit", () -> recorder.text(WorkloadStream.STDOUT).length() >= 4);
    KeeperTestSupport.await(
        "the process exits",
        () -> !ProcessHandle.of(KeeperTestSupport.awaitResult(recorder.started)).isPresent());
    run("true").awaitExit();
    assertThat(recorder.exited).isNotDone();
    workload.grantOutput(100);
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("0123456789");
  }

  @Test
  void closingStdoutSendsSigpipeOnlyToWriter() {
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell("yes; echo $? >&2; exit 5").build(), recorder);
    KeeperTestSupport.await(
        "the first output", () -> !recorder.text(WorkloadStream.STDOUT).isEmpty());
    workload.closeStream(WorkloadStream.STDOUT);
    assertThat(recorder.awaitExit().value()).isEqualTo(5);
    assertThat(recorder.text(WorkloadStream.STDERR)).isEqualTo("141\n");
  }

  @Test
  void signalsProcessGroupOrWholeTree() {
    String script = "trap 'echo group; exit 7' USR1; echo ready; while :; do sleep 0.05; done";
    Recorder recorder = new Recorder();
    KeeperWorkload workload = keeper.spawn(KeeperTestSupport.shell(script).build(), recorder);
    KeeperTestSupport.await("ready", () -> recorder.text(WorkloadStream.STDOUT).contains("ready"));
    workload.signal(10, KeeperWorkload.Scope.GROUP);
    WorkloadExit exit =
        recorder
            .awaitExit(); // The signal also kills sleep, but the shell survives to run its trap.
    assertThat(exit.value()).isEqualTo(7);

    String marker = KeeperTestSupport.newMarker();
    Recorder treeRecorder = new Recorder();
    String detachedScript = "setsid sleep 300 & exec sleep 300";
    KeeperWorkload treeWorkload =
        keeper.spawn(KeeperTestSupport.shell(detachedScript, marker).build(), treeRecorder);
    KeeperTestSupport.awaitProcesses(marker, 2);
    treeWorkload.signal(15, KeeperWorkload.Scope.TREE);
    assertThat(treeRecorder.awaitExit().value()).isEqualTo(15);
    KeeperTestSupport.awaitNoProcesses(marker);
  }

  @Test
  void freezesAndThawsProcessTree() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = new Recorder();
    String script = "setsid sh -c 'while :; do :; done' & while :; do :; done";
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell(script, marker).build(), recorder);
    KeeperTestSupport.awaitProcesses(marker, 2);
    workload.freeze();
    KeeperTestSupport.awaitResult(recorder.frozen);
    assertThat(processStates(marker))
        .as("the freeze is reported only after all processes have stopped")
        .isEqualTo("TT");
    workload.thaw();
    KeeperTestSupport.await(
        "all processes resume",
        () -> processStates(marker).chars().noneMatch(state -> state == 'T'));
    workload.freeze();
    KeeperTestSupport.await("all stopped again", () -> processStates(marker).equals("TT"));
    workload.kill();
    assertThat(recorder.awaitExit().value()).isEqualTo(9);
    KeeperTestSupport.awaitNoProcesses(marker);
  }

  @Test
  void killsLeftoverProcessesBeforeReportingExit() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder =
        run(KeeperTestSupport.shell("setsid sleep 300 & sleep 300 & exit 4", marker).build());
    assertThat(recorder.awaitExit().value()).isEqualTo(4);
    assertThat(KeeperTestSupport.livePids(marker)).isEmpty();
  }

  /** {@code timeout} creates a process group. The sleeps give its members time to react. */
  @Test
  void killDoesNotResumeOrphanedProcessGroup() {
    String script =
        """
        export MEMBER='trap ": >woken" HUP; sleep 300 & : >$0; wait'
        for i in $(seq 200); do sleep 300 & done
        timeout 300 sh -c '(sh -c "$MEMBER" adopted &); sh -c "$MEMBER" child'; true
        """;
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(KeeperTestSupport.shell(script).directory(directory).build(), recorder);
    for (String member : List.of("adopted", "child")) {
      KeeperTestSupport.await(member, () -> Files.exists(directory.resolve(member)));
    }

    workload.kill();

    recorder.awaitKilled();
    assertThat(directory.resolve("woken")).doesNotExist();
  }

  @Test
  void killsOnlyWorkloadWhoseLeaseExpires() {
    String expiringMarker = KeeperTestSupport.newMarker();
    String renewedMarker = KeeperTestSupport.newMarker();
    String unleasedMarker = KeeperTestSupport.newMarker();
    String script = "setsid sleep 300 & sleep 300";
    Recorder expiringRecorder = new Recorder();
    Recorder renewedRecorder = new Recorder();
    Recorder unleasedRecorder = new Recorder();
    KeeperWorkload expiringWorkload =
        keeper.spawn(KeeperTestSupport.shell(script, expiringMarker).build(), expiringRecorder);
    KeeperWorkload renewedWorkload =
        keeper.spawn(KeeperTestSupport.shell(script, renewedMarker).build(), renewedRecorder);
    KeeperWorkload unleasedWorkload =
        keeper.spawn(KeeperTestSupport.shell(script, unleasedMarker).build(), unleasedRecorder);
    for (String marker : List.of(expiringMarker, renewedMarker, unleasedMarker)) {
      KeeperTestSupport.awaitProcesses(marker, 3);
    }
    long expiryMillis = BootClock.system().millis() + 1_500;
    expiringWorkload.leaseUntil(expiryMillis);
    renewedWorkload.leaseUntil(expiryMillis);
    renewedWorkload.leaseUntil(expiryMillis + 300_000);
    unleasedWorkload.leaseUntil(expiryMillis);
    unleasedWorkload.clearLease();
    KeeperTestSupport.awaitResult(expiringRecorder.leaseExpired);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(expiryMillis);
    expiringRecorder.awaitKilled();
    KeeperTestSupport.awaitNoProcesses(expiringMarker);
    assertThat(KeeperTestSupport.livePids(renewedMarker)).hasSize(3);
    assertThat(KeeperTestSupport.livePids(unleasedMarker)).hasSize(3);
    assertThat(renewedRecorder.leaseExpired).isNotDone();
    assertThat(unleasedRecorder.leaseExpired).isNotDone();
  }

  @Test
  void leaseCanBeShortened() {
    Recorder recorder = new Recorder();
    long expiryMillis = BootClock.system().millis() + 300_000;
    WorkloadSpec spec = KeeperTestSupport.shell("sleep 300").leaseBootMillis(expiryMillis).build();
    keeper.spawn(spec, recorder).leaseUntil(BootClock.system().millis() + 200);
    KeeperTestSupport.awaitResult(recorder.leaseExpired);
    recorder.awaitKilled();
  }

  @Test
  void neverRenewsExpiredLease() {
    // A lease that expired while frames were queued stays expired, even if a renewal follows
    // immediately.
    for (int i = 0; i < 20; i++) {
      Recorder recorder = new Recorder();
      long expiryMillis = BootClock.system().millis() + 20;
      KeeperWorkload workload =
          keeper.spawn(
              KeeperTestSupport.shell("sleep 300").leaseBootMillis(expiryMillis).build(), recorder);
      KeeperTestSupport.await(
          "the lease has expired", () -> BootClock.system().millis() > expiryMillis);
      workload.leaseUntil(expiryMillis + 300_000);
      // On a busy machine the kernel may kill the workload along with its warden, which is reported
      // as lost.
      KeeperTestSupport.await(
          "the workload terminates",
          () -> recorder.exited.isDone() || recorder.refused.isDone() || recorder.lost.isDone());
    }
  }

  @Test
  void killsAllWorkloadsOnClose() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder =
        run(KeeperTestSupport.shell("setsid sleep 300 & sleep 300", marker).build());
    KeeperTestSupport.awaitProcesses(marker, 2);
    keeper.close();
    assertThat(KeeperTestSupport.livePids(marker)).isEmpty();
    assertThat(KeeperTestSupport.awaitResult(recorder.lost))
        .isEqualTo("the task supervisor was shut down");
    WorkloadSpec spec = KeeperTestSupport.shell("true").build();
    assertThatThrownBy(() -> keeper.spawn(spec, new Recorder()))
        .isInstanceOf(KeeperException.class);
  }

  @Test
  void killsAllWorkloadsOnHeartbeatTimeout() {
    for (long timeoutMillis = 500; ; timeoutMillis *= 2) {
      try (Keeper strictKeeper =
          start(KeeperTestSupport.settings(Duration.ofMillis(timeoutMillis)))) {
        String marker = KeeperTestSupport.newMarker();
        Recorder recorder = new Recorder();
        if (KeeperTestSupport.trySpawn(strictKeeper, marker, recorder)) {
          assertThat(KeeperTestSupport.awaitResult(recorder.lost))
              .contains("no heartbeat from the daemon");
          assertThat(KeeperTestSupport.livePids(marker)).isEmpty();
          return;
        }
      }
    }
  }

  @Test
  void reportsUsageOfProcessTree() {
    Recorder recorder = new Recorder();
    String script = "echo runs; (while :; do :; done) & sleep 300";
    KeeperWorkload workload = keeper.spawn(KeeperTestSupport.shell(script).build(), recorder);
    // Wait for exec to finish, because the process uses almost no memory until then.
    KeeperTestSupport.await(
        "the first output", () -> recorder.text(WorkloadStream.STDOUT).equals("runs\n"));
    KeeperTestSupport.await(
        "a usage sample",
        () -> {
          keeper.requestUsage();
          return recorder.usage.isDone();
        });
    WorkloadUsage usage = KeeperTestSupport.awaitResult(recorder.usage);
    assertThat(usage.processes()).isBetween(1, 3);
    assertThat(usage.rssBytes()).isPositive();
    workload.kill();
    recorder.awaitExit();
  }

  @Test
  void enforcesWorkloadLimit() {
    try (Keeper limitedKeeper = start(KeeperTestSupport.settings(Duration.ofMinutes(1), 2))) {
      Recorder first = new Recorder();
      Recorder third = new Recorder();
      KeeperWorkload workload =
          limitedKeeper.spawn(KeeperTestSupport.shell("sleep 300").build(), first);
      limitedKeeper.spawn(KeeperTestSupport.shell("sleep 300").build(), new Recorder());
      limitedKeeper.spawn(KeeperTestSupport.shell("true").build(), third);
      assertThat(KeeperTestSupport.awaitResult(third.refused).reason())
          .isEqualTo(StartFailure.Reason.FULL);
      workload.kill();
      first.awaitExit();
      Recorder fourth = new Recorder();
      limitedKeeper.spawn(KeeperTestSupport.shell("true").build(), fourth);
      assertThat(fourth.awaitExit().value()).isZero();
    }
  }

  /** Writes the bytes as space becomes available in the input window. */
  private static void send(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
    for (int offset = 0; offset < bytes.length; ) {
      KeeperTestSupport.await(
          "space in the input window", () -> workload.inputCapacity(stream) > 0);
      int size = Math.min(workload.inputCapacity(stream), bytes.length - offset);
      workload.write(stream, Arrays.copyOfRange(bytes, offset, offset + size));
      offset += size;
    }
  }

  private static byte[] pattern(int size) {
    byte[] bytes = new byte[size];
    for (int i = 0; i < size; i++) {
      bytes[i] = (byte) (i * 31 + (i >>> 8) * 17 + (i >>> 16));
    }
    return bytes;
  }

  private static String processStates(String marker) {
    ProcessTable table = ProcessTable.read();
    StringBuilder states = new StringBuilder();
    table
        .withDescendants(table.findByVariable(KeeperTestSupport.MARKER_VARIABLE, marker))
        .values()
        .forEach(entry -> states.append(entry.state()));
    return states.toString();
  }
}
