package dev.mosey.protocol.key;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

class RunNoteTest {
  private static boolean isAlive(long pid, ProcessHandle process) throws IOException {
    String bootId = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    long startedAtMillis = process.info().startInstant().orElseThrow().toEpochMilli();
    return new RunNote("alpha", pid, startedAtMillis, bootId, "http://127.0.0.1:1").alive();
  }

  /** Otherwise a killed node that is never reaped could not be started again. */
  @Test
  void zombieIsNotAlive() throws IOException {
    Process parent = new ProcessBuilder("sh", "-c", "sleep 60 & echo $!; exec sleep 60").start();
    try (BufferedReader stdout = parent.inputReader()) {
      long pid = Long.parseLong(stdout.readLine());
      // Wait for the exec, because the shell would reap the child.
      awaitStatus(parent.pid(), "sleep\n");
      ProcessHandle.of(pid).orElseThrow().destroyForcibly();
      awaitStatus(pid, "zombie");
      assertThat(isAlive(parent.pid(), parent.toHandle())).isTrue();
      assertThat(isAlive(pid, ProcessHandle.of(pid).orElseThrow())).isFalse();
    } finally {
      parent.destroyForcibly();
    }
  }

  private static void awaitStatus(long pid, String expectedText) throws IOException {
    while (!Files.readString(Path.of("/proc/" + pid + "/status")).contains(expectedText)) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  /**
   * A restarting node calls exec from a secondary thread, so the main thread briefly appears as a
   * zombie.
   */
  @Test
  void processInExecIsNotZombie() {
    String stat = "17914 (mosd) Z) Z 17541 17535 20385 0 -1 4 95 0 0 0 0 0 0 0 20 0 %d 0 14286 0";
    assertThat(RunNote.isZombie(stat.formatted(2))).isFalse();
    assertThat(RunNote.isZombie(stat.formatted(1))).isTrue();
  }
}
