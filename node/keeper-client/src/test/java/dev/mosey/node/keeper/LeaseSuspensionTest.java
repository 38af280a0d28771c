package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.testkit.Prerequisites;
import java.io.File;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests leases whose expiry suspends the workload. */
class LeaseSuspensionTest extends KeeperFixture {
  private static final long EXPIRED = 1;

  private final Recorder recorder = new Recorder();
  private KeeperWorkload workload;
  private long pid;
  private long childPid;

  @BeforeEach
  void spawn() {
    workload =
        keeper.spawn(
            KeeperTestSupport.shell("setsid sleep 300 & echo $!; read line; echo $line")
                .stdinPipe()
                .build(),
            recorder);
    pid = KeeperTestSupport.awaitResult(recorder.started);
    KeeperTestSupport.await("the child has started", () -> stdout().endsWith("\n"));
    childPid = Long.parseLong(stdout().strip());
  }

  private String stdout() {
    return recorder.text(WorkloadStream.STDOUT);
  }

  private void awaitTree(char state) {
    awaitState("the shell is in state " + state, pid, state);
    awaitState("the child is in state " + state, childPid, state);
  }

  private void renew() {
    workload.suspendAt(BootClock.system().millis() + 600_000);
  }

  /** The warden has handled all earlier frames on return. */
  private void writeInput(String text) {
    workload.write(WorkloadStream.STDIN, text.getBytes(StandardCharsets.UTF_8));
    KeeperTestSupport.await(
        "the input is in the pipe",
        () -> workload.inputCapacity(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES);
  }

  private static void signal(String name, long target) throws Exception {
    assertThat(new ProcessBuilder("sh", "-c", "kill -" + name + " " + target).start().waitFor())
        .isZero();
  }

  @Test
  void onlyRenewalResumesTree() {
    workload.suspendAt(EXPIRED);
    awaitTree('T');
    workload.thaw();
    workload.signal(KeeperTestSupport.SIGCONT, KeeperWorkload.Scope.TREE);
    workload.suspendAt(EXPIRED + 1);
    writeInput("resumed\n");
    awaitTree('T');
    assertThat(stdout()).doesNotContain("resumed");
    renew();
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(stdout()).endsWith("resumed\n");
    assertThat(recorder.leaseExpired).isNotDone();
  }

  @Test
  void renewalLeavesFrozenWorkloadStopped() {
    workload.suspendAt(EXPIRED);
    awaitTree('T');
    workload.freeze();
    renew();
    writeInput("x");
    awaitTree('T');
    workload.thaw();
    awaitTree('S');
  }

  @Test
  void renewalLeavesPreviouslyStoppedProcessStopped() throws Exception {
    signal("STOP", childPid);
    awaitState("the child is stopped", childPid, 'T');
    workload.suspendAt(EXPIRED);
    awaitTree('T');
    workload.clearLease();
    awaitState("the shell runs", pid, 'S');
    awaitState("the child is still stopped", childPid, 'T');
  }

  @Test
  void stopsExternallyContinuedProcessAndCanKillIt() throws Exception {
    workload.suspendAt(EXPIRED);
    awaitTree('T');
    writeInput("x");
    signal("CONT", childPid);
    awaitTree('T');
    workload.kill();
    assertThat(recorder.awaitExit().value()).isEqualTo(9);
  }

  @Test
  void suspendsWhileKeeperAndWardenAreStopped() throws Exception {
    long warden = ProcessHandle.of(pid).flatMap(ProcessHandle::parent).orElseThrow().pid();
    workload.suspendAt(BootClock.system().millis() + 700);
    writeInput("x");
    signal("STOP", keeper.pid());
    try {
      signal("STOP", warden);
      awaitTree('T');
    } finally {
      signal("CONT", warden);
      signal("CONT", keeper.pid());
    }
    renew();
    awaitTree('S');
  }

  @Test
  void signalsOnlySupervisorDuringLiveCheckpoint() {
    Recorder supervisor = new Recorder();
    workload =
        keeper.spawn(
            KeeperTestSupport.shell(
                    "sleep 300 & printf mosd-live:hold >/proc/$$/comm; echo $!; wait")
                .stdinPipe()
                .build(),
            supervisor);
    KeeperTestSupport.await("the child has started", () -> supervisor.receivedBytes.get() > 0);
    pid = supervisor.started.join();
    childPid = Long.parseLong(supervisor.text(WorkloadStream.STDOUT).strip());
    workload.suspendAt(EXPIRED);
    awaitState("the supervisor is stopped", pid, 'T');
    workload.freeze();
    writeInput("x");
    awaitState("the stand-in for CRIU is untouched", childPid, 'S');
    workload.thaw();
    renew();
    awaitTree('S');
  }

  /** The main thread waits for a child's exec in the way that it would wait for a mounted file. */
  @Test
  void stopsOtherThreadsOfBlockedProcess() {
    Prerequisites.assumeInstalled("python3");
    String script =
        """
        exec python3 -c 'import ctypes, threading, time
        thread = threading.Thread(target=time.sleep, args=[300])
        thread.start()
        print(thread.native_id, flush=True)
        libc, stack, CLONE_VFORK = ctypes.CDLL(None), ctypes.create_string_buffer(65536), 0x4000
        libc.clone(libc.pause, ctypes.byref(stack, 65536), CLONE_VFORK, None)'
        """;
    Recorder blocked = new Recorder();
    workload = keeper.spawn(KeeperTestSupport.shell(script).build(), blocked);
    ProcessHandle process =
        ProcessHandle.of(KeeperTestSupport.awaitResult(blocked.started)).orElseThrow();
    KeeperTestSupport.await(
        "the child has started",
        () ->
            blocked.text(WorkloadStream.STDOUT).endsWith("\n") && process.children().count() == 1);
    awaitState("the main thread is blocked", process.pid(), 'D');
    File status = new File("/proc/" + blocked.text(WorkloadStream.STDOUT).strip() + "/status");
    workload.suspendAt(EXPIRED);
    KeeperTestSupport.await("the thread stops", () -> contentOf(status).contains("State:\tT"));
    renew();
    KeeperTestSupport.await("the thread resumes", () -> contentOf(status).contains("State:\tS"));
  }
}
