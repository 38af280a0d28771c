package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests handing a keeper over from one daemon to the next. The test JVM plays both daemons. */
class KeeperAdoptionTest {
  private static final Duration ADOPTION_TIMEOUT = Duration.ofSeconds(30);
  private final KeeperSettings settings = KeeperTestSupport.settings(Duration.ofMinutes(1));
  private final String fence = KeeperTestSupport.newMarker();
  private final String marker = KeeperTestSupport.newMarker();
  private final NativeKeeper firstKeeper = KeeperTestSupport.startNativeKeeper(settings, fence);

  @TempDir private Path directory;

  @AfterEach
  void tearDown() {
    SystemCalls.kill(firstKeeper.pid(), SystemCalls.SIGKILL);
    KeeperTestSupport.awaitNoProcesses(marker);
  }

  private NativeKeeper adopt(DetachedKeeper state) {
    return NativeKeeper.adopt(state, settings, fence, _ -> {});
  }

  private KeeperWorkload run(String script, Recorder recorder) {
    return firstKeeper.spawn(KeeperTestSupport.shell(script, marker).build(), recorder);
  }

  @Test
  void preservesOutputAndExitWhileDetached() throws IOException {
    Path exitTrigger = directory.resolve("go");
    Recorder oldRecorder = new Recorder();
    KeeperWorkload workload =
        run(
            "echo a; until [ -e " + exitTrigger + " ]; do sleep 0.01; done; echo b; exit 3",
            oldRecorder);
    KeeperTestSupport.await(
        "the first line of output", () -> oldRecorder.text(WorkloadStream.STDOUT).equals("a\n"));
    DetachedKeeper state = firstKeeper.detach(ADOPTION_TIMEOUT);
    Files.createFile(exitTrigger);
    KeeperTestSupport.await(
        "the workload has exited", () -> KeeperTestSupport.livePids(marker).isEmpty());
    assertThat(oldRecorder.exited).isNotDone();
    NativeKeeper successor = adopt(state);
    Recorder newRecorder = new Recorder();
    newRecorder.started.complete(0L);
    successor.adopt(workload.id(), newRecorder);
    successor.resumeAfterAdoption();
    assertThat(newRecorder.awaitExit()).extracting(WorkloadExit::value).isEqualTo(3);
    assertThat(newRecorder.text(WorkloadStream.STDOUT)).isEqualTo("b\n");
    assertThat(newRecorder.orderViolation).hasValue(null);
    assertThat(oldRecorder.text(WorkloadStream.STDOUT)).isEqualTo("a\n");
    assertThat(oldRecorder.lost).isNotDone();
  }

  @Test
  void successorControlsAdoptedWorkloadsAndSpawnsNewOnes() {
    Recorder oldRecorder = new Recorder();
    KeeperWorkload workload = run("sleep 300", oldRecorder);
    KeeperTestSupport.awaitResult(oldRecorder.started);
    NativeKeeper successor = adopt(firstKeeper.detach(ADOPTION_TIMEOUT));
    Recorder newRecorder = new Recorder();
    newRecorder.started.complete(0L);
    KeeperWorkload adoptedWorkload = successor.adopt(workload.id(), newRecorder);
    successor.resumeAfterAdoption();
    Recorder spawnRecorder = new Recorder();
    successor.spawn(KeeperTestSupport.shell("exit 4", marker).build(), spawnRecorder);
    assertThat(spawnRecorder.awaitExit().value()).isEqualTo(4);
    adoptedWorkload.leaseUntil(BootClock.system().millis() + 300);
    KeeperTestSupport.awaitResult(newRecorder.leaseExpired);
    newRecorder.awaitKilled();
  }

  @Test
  void deliversInputWrittenWhileDetached() {
    Recorder oldRecorder = new Recorder();
    KeeperWorkload workload =
        firstKeeper.spawn(
            KeeperTestSupport.shell("read a; echo $a", marker).stdinPipe().build(), oldRecorder);
    KeeperTestSupport.awaitResult(oldRecorder.started);
    DetachedKeeper state = firstKeeper.detach(ADOPTION_TIMEOUT);
    workload.write(WorkloadStream.STDIN, "late\n".getBytes(StandardCharsets.UTF_8));
    NativeKeeper successor = adopt(firstKeeper.completeDetach(state));
    Recorder newRecorder = new Recorder();
    newRecorder.started.complete(0L);
    KeeperWorkload adoptedWorkload = successor.adopt(workload.id(), newRecorder);
    assertThat(adoptedWorkload.inputCapacity(WorkloadStream.STDIN))
        .isEqualTo(KeeperWorkload.INPUT_WINDOW_BYTES - 5);
    successor.resumeAfterAdoption();
    assertThat(newRecorder.awaitExit().value()).isZero();
    assertThat(newRecorder.text(WorkloadStream.STDOUT)).isEqualTo("late\n");
    assertThat(adoptedWorkload.inputCapacity(WorkloadStream.STDIN))
        .isEqualTo(KeeperWorkload.INPUT_WINDOW_BYTES);
  }

  @Test
  void killsWorkloadThatIsNotAdopted() {
    Recorder recorder = new Recorder();
    run("sleep 300", recorder);
    KeeperTestSupport.awaitResult(recorder.started);
    adopt(firstKeeper.detach(ADOPTION_TIMEOUT)).resumeAfterAdoption();
    KeeperTestSupport.awaitNoProcesses(marker);
    assertThat(recorder.lost).isNotDone();
  }

  @Test
  void killsAllWorkloadsWhenAdoptionTimesOut() {
    Recorder recorder = new Recorder();
    run("trap '' TERM; setsid sleep 300 & sleep 300", recorder);
    KeeperTestSupport.awaitResult(recorder.started);
    firstKeeper.detach(Duration.ofMillis(300));
    KeeperTestSupport.awaitNoProcesses(marker);
  }

  @Test
  void enforcesLeaseWhileDetached() {
    Recorder recorder = new Recorder();
    KeeperWorkload workload = run("sleep 300", recorder);
    KeeperTestSupport.awaitResult(recorder.started);
    long expiryMillis = BootClock.system().millis() + 600;
    workload.leaseUntil(expiryMillis);
    firstKeeper.detach(ADOPTION_TIMEOUT);
    KeeperTestSupport.awaitNoProcesses(marker);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(expiryMillis);
  }

  @Test
  void supportsRepeatedAdoption() {
    Recorder recorder = new Recorder();
    KeeperWorkload workload = run("sleep 300", recorder);
    KeeperTestSupport.awaitResult(recorder.started);
    NativeKeeper secondKeeper = adopt(firstKeeper.detach(ADOPTION_TIMEOUT));
    secondKeeper.adopt(workload.id(), new Recorder());
    secondKeeper.resumeAfterAdoption();
    NativeKeeper thirdKeeper = adopt(secondKeeper.detach(ADOPTION_TIMEOUT));
    Recorder lastRecorder = new Recorder();
    lastRecorder.started.complete(0L);
    thirdKeeper.adopt(workload.id(), lastRecorder).kill();
    thirdKeeper.resumeAfterAdoption();
    assertThat(lastRecorder.awaitExit().value()).isEqualTo(SystemCalls.SIGKILL);
  }

  @Test
  void slowSuccessorDoesNotKillInheritedKeeper() {
    NativeKeeper successor =
        NativeKeeper.adopt(
            firstKeeper.detach(ADOPTION_TIMEOUT),
            KeeperTestSupport.settings(Duration.ofMillis(300)),
            fence,
            _ -> {});
    for (int i = 0; i < 15; i++) {
      // sleeps because the startup must outlast the heartbeat timeout
      LockSupport.parkNanos(Duration.ofMillis(40).toNanos());
      successor.heartbeat();
    }
    KeeperFixture.awaitState("the keeper waits for its daemon", firstKeeper.pid(), 'S');
  }
}
