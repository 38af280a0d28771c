package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a live job receives each signal once, wherever it runs. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class LiveSignalsIT {
  /** Prints a line at its start, and one for each SIGUSR1. */
  private static final String PROGRAM =
      """
      $| = 1; $SIG{USR1} = sub { print "signal\\n" }; print "ready\\n";
      select undef, undef, undef, 0.01 while 1;
      """;

  /** Sends signals throughout three migrations. Each is awaited, because Linux merges them. */
  private static final String SCRIPT =
      """
      set -e
      name=signals-$$ lines=1
      : >out
      mosrun --no-stdin --move transparent -r alpha -J $name perl program.pl >>out &
      client=$!
      trap 'mosq cancel $name >&2' EXIT
      await() { timeout 40 sh -c "until [ \\$(wc -l <out) = $lines ]; do sleep 0.01; done"; }
      await
      (trap ': >migrated' EXIT; for node in beta gamma alpha; do migrate $name $node; done) &
      until [ -e migrated ]; do
        SEND >/dev/null
        lines=$((lines + 1))
        await
      done
      wait $!
      """;

  private static void assertSignalsArrive(String sendCommand) throws IOException {
    TestMachines mosey = TestMachines.shared();
    mosey.assumeLiveMigration();
    Path folder = mosey.newFolder();
    Files.writeString(folder.resolve("program.pl"), PROGRAM);
    String script = "cd " + folder + "\n" + SCRIPT.replace("SEND", sendCommand);
    assertThat(mosey.run(Duration.ofMinutes(2), "sh", "-c", script).ok().out().lines()).hasSize(3);
    assertThat(folder.resolve("out")).content().contains("signal");
  }

  @Test
  void signalsFromHomeSurviveMigrations() throws IOException {
    assertSignalsArrive("mosq signal USR1 $name");
  }

  @Test
  void signalsFromMosrunSurviveMigrations() throws IOException {
    assertSignalsArrive("kill -USR1 $client");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void handlerThatIsDueAtTheRestoreReturnsToTheRightRegisters(int threads) throws IOException {
    TestMachines mosey = TestMachines.shared();
    mosey.assumeLiveMigration();
    Path folder = mosey.newFolder();
    try (InputStream source = getClass().getResourceAsStream("ticking.c")) {
      Files.copy(source, folder.resolve("ticking.c"));
    }
    String script =
        """
        cd %s
        gcc -O2 -pthread -o ticking ticking.c
        id=$(mosq submit --move transparent --lock --on alpha -- ./ticking 8 %d)
        trap 'mosq logs $id; mosq cancel $id >&2 || true' EXIT
        until [ -e started ]; do sleep 0.05; done
        for node in beta gamma alpha; do migrate $id $node >&2; done
        : >finish
        mosq wait $id >&2
        """
            .formatted(folder, threads);
    assertThat(mosey.run(Duration.ofMinutes(2), "sh", "-ec", script).ok().out())
        .isEqualTo("the counts are correct\n");
  }
}
