package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.host.output.OutputBufferPool;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.OutputAcknowledged;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.MoveMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how much output a host buffers while the home is unreachable. */
class OutputBufferingTest {
  private static final int MIB = 1 << 20;

  @TempDir Path directory;

  private static HostSettings settings(String outputConfig) {
    return HostSettings.from(
        ConfigFactory.parseString("mosd.processes.output {" + outputConfig + "}"));
  }

  @ParameterizedTest
  @CsvSource({
    "'', 262144, 16777216",
    "spool-max = 1 MiB, 262144, 1048576",
    "spool-max = 100 KiB, 102400, 102400",
    "spool-max = 0, 65536, 65536"
  })
  void derivesBufferLimitsFromSpoolMax(String outputConfig, int windowBytes, int bufferBytes) {
    assertThat(settings(outputConfig).outputWindowBytes()).isEqualTo(windowBytes);
    assertThat(settings(outputConfig).outputSpoolBytes()).isEqualTo(bufferBytes);
  }

  private static String writeCommand(int bytes) {
    return "head -c " + bytes + " /dev/zero | tr '\\0' x; ";
  }

  @Test
  void blocksProgramAtBufferLimitWithoutLosingOutput() throws Exception {
    try (ProcessFixture fixture =
        new ProcessFixture(directory, settings("spool-max = 4 MiB, resend = 100ms"))) {
      Path atLimitMarker = directory.resolve("far");
      Path pastLimitMarker = directory.resolve("further");
      fixture.isHomeReachable = false;
      // The program's pipes hold up to 1 MiB more.
      String script =
          writeCommand(4 * MIB)
              + "touch "
              + atLimitMarker
              + "; "
              + writeCommand(2 * MIB)
              + "touch "
              + pastLimitMarker;
      fixture.start(HostSpecs.shell(MoveMode.NEVER, script), null);
      fixture.await(WorkloadStarted.class);
      long deadlineNanos = System.nanoTime() + 60_000_000_000L;
      while (Files.notExists(atLimitMarker)) {
        assertThat(System.nanoTime())
            .as("the program reaches the buffer limit")
            .isLessThan(deadlineNanos);
        LockSupport.parkNanos(1_000_000);
      }
      // sleeps because the test checks that the program stays blocked
      Thread.sleep(500);
      assertThat(pastLimitMarker).doesNotExist();
      fixture.isHomeReachable = true;
      WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
      assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
      if (!exitEvent.outputAcknowledged()) {
        fixture.await(OutputAcknowledged.class);
      }
      assertThat(fixture.stdout()).isEqualTo("x".repeat(6 * MIB));
      assertThat(fixture.bufferPool.reserve(Integer.MAX_VALUE))
          .as("all buffer space is released")
          .isEqualTo(64 * MIB);
    }
  }

  @Test
  void tasksShareNodeBufferPool() {
    OutputBufferPool pool = new OutputBufferPool(100);
    assertThat(pool.reserve(70)).isEqualTo(70);
    assertThat(pool.reserve(70)).isEqualTo(30);
    pool.forceReserve(20);
    pool.release(30);
    assertThat(pool.reserve(70)).isEqualTo(10);
  }
}
