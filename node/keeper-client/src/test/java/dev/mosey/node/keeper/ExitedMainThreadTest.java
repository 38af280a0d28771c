package dev.mosey.node.keeper;

import static dev.mosey.node.keeper.KeeperTestSupport.await;
import static dev.mosey.node.keeper.KeeperTestSupport.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A process whose main thread has exited looks like a zombie while its other threads still run. */
class ExitedMainThreadTest {
  private static final String SCRIPT =
      """
      exec python3 -c 'import ctypes, threading, time
      threading.Thread(target=time.sleep, args=[300]).start()
      ctypes.CDLL(None).pthread_exit(None)'
      """;

  private final String marker = KeeperTestSupport.newMarker();
  private final Recorder recorder = new Recorder();
  private Keeper keeper;
  private KeeperWorkload workload;
  private ProcessHandle process;

  @BeforeAll
  static void checkPrerequisites() {
    Prerequisites.assumeInstalled("python3");
  }

  @BeforeEach
  void startWorkload() {
    keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), KeeperTestSupport.newMarker());
    workload = keeper.spawn(KeeperTestSupport.shell(SCRIPT, marker).build(), recorder);
    process = ProcessHandle.of(awaitResult(recorder.started)).orElseThrow();
    await("the main thread exits", this::isZombie);
  }

  private boolean isZombie() {
    try {
      return Files.readString(Path.of("/proc/" + process.pid() + "/stat")).contains(") Z ");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @AfterEach
  void stopWorkload() {
    if (process != null) {
      process.destroyForcibly();
    }
    keeper.close();
  }

  @Test
  void keeperKillsProcess() {
    workload.kill();
    assertThat(recorder.awaitExit().value()).isEqualTo(9);
  }

  @Test
  void keeperSignalsProcess() {
    workload.signal(15, KeeperWorkload.Scope.TREE);
    assertThat(recorder.awaitExit().value()).isEqualTo(15);
  }

  @Test
  void orphanSweepKillsProcess() throws Exception {
    process.destroyForcibly();
    Process orphan = KeeperTestSupport.startOrphan(SCRIPT, marker);
    process = orphan.toHandle();
    await("the main thread exits", this::isZombie);
    OrphanSweep.sweep(marker);
    assertThat(awaitResult(orphan.onExit()).exitValue()).isEqualTo(128 + 9);
  }
}
