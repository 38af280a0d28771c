package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyStarted;
import dev.mosey.policy.host.HostInput.OutputTakenAll;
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
class HomeAwayOutputTest {
  private static final int MEBI = 1 << 20;

  @TempDir Path directory;

  private static HostSettings settings(String output) {
    return HostSettings.from(ConfigFactory.parseString("mosd.processes.output {" + output + "}"));
  }

  @ParameterizedTest
  @CsvSource({
    "'', 262144, 16777216",
    "spool-max = 1 MiB, 262144, 1048576",
    "spool-max = 100 KiB, 102400, 102400",
    "spool-max = 0, 65536, 65536"
  })
  void theBoundIsWhatIsSet(String output, int window, int away) {
    assertThat(settings(output).outputWindowBytes()).isEqualTo(window);
    assertThat(settings(output).outputAwayBytes()).isEqualTo(away);
  }

  private static String writes(int bytes) {
    return "head -c " + bytes + " /dev/zero | tr '\\0' x; ";
  }

  @Test
  void aProgramGoesOnUpToTheBoundThenWaitsAndNothingIsLost() throws Exception {
    try (ProcessFixture bench =
        new ProcessFixture(directory, settings("spool-max = 4 MiB, resend = 100ms"))) {
      Path far = directory.resolve("far");
      Path further = directory.resolve("further");
      bench.home = false;
      // The program's pipes hold up to 1 MiB more.
      String script =
          writes(4 * MEBI) + "touch " + far + "; " + writes(2 * MEBI) + "touch " + further;
      bench.start(HostSpecs.shell(MoveMode.NEVER, script), null);
      bench.await(BodyStarted.class);
      long end = System.nanoTime() + 60_000_000_000L;
      while (Files.notExists(far)) {
        assertThat(System.nanoTime()).as("the program reaches the buffer limit").isLessThan(end);
        LockSupport.parkNanos(1_000_000);
      }
      // sleeps because the test checks that the program stays blocked
      Thread.sleep(500);
      assertThat(further).doesNotExist();
      bench.home = true;
      BodyEnded ended = bench.await(BodyEnded.class);
      assertThat(ended.exit()).isEqualTo(Exit.code(0));
      if (!ended.outputTaken()) {
        bench.await(OutputTakenAll.class);
      }
      assertThat(bench.stdout()).isEqualTo("x".repeat(6 * MEBI));
      assertThat(bench.room.take(Integer.MAX_VALUE))
          .as("all buffer space is released")
          .isEqualTo(64 * MEBI);
    }
  }

  @Test
  void allProcessesOfANodeShareTheRoom() {
    OutputBufferPool room = new OutputBufferPool(100);
    assertThat(room.take(70)).isEqualTo(70);
    assertThat(room.take(70)).isEqualTo(30);
    room.taken(20);
    room.giveBack(30);
    assertThat(room.take(70)).isEqualTo(10);
  }
}
