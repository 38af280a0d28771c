package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.Await;
import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyPaused;
import dev.mosey.policy.host.HostInput.BodyStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.MoveMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests suspending tasks while the machine's owner is active. */
class RestTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  @TempDir Path directory;
  private ProcessFixture bench;

  @BeforeEach
  void begin() {
    bench = new ProcessFixture(directory, HostSettings.defaults());
  }

  @AfterEach
  void end() {
    bench.close();
  }

  /**
   * Returns a command that runs until the file "go" exists. Uses a single Perl process, because a
   * shell could be stopped in the middle of a fork.
   */
  private String[] waiting() {
    String program = "until (-e $ARGV[0]) { select undef, undef, undef, 0.02 } print qq(done\\n)";
    return new String[] {"perl", "-e", program, directory.resolve("go").toString()};
  }

  private static char state() {
    return ProcessHandle.current()
        .descendants()
        .filter(process -> process.info().command().orElse("").contains("perl"))
        .findFirst()
        .map(process -> state(process.pid()))
        .orElse(' ');
  }

  private static char state(long pid) {
    try {
      String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
      return stat.charAt(stat.lastIndexOf(')') + 2);
    } catch (IOException gone) {
      return ' ';
    }
  }

  private void awaitState(boolean stands) {
    Await.until(
        PATIENCE,
        stands ? "the process is stopped" : "the process is running",
        () -> state() != ' ' && (state() == 'T') == stands,
        () -> "state " + state());
  }

  @Test
  void itStandsStillAndGoesOnWithNothingLost() throws IOException {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.NEVER, waiting()), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    process.tell(new ProcessCommand.Signal(18));
    process.tell(new ProcessCommand.Checkpoint());
    awaitState(true);
    Files.createFile(directory.resolve("go"));
    process.tell(new ProcessCommand.Rest(false));
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(0));
    assertThat(bench.stdout()).isEqualTo("done\n");
  }

  @Test
  void whoStartsThenStandsStillFromTheBeginning() {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.NEVER, waiting()), null);
    process.tell(new ProcessCommand.Rest(true));
    bench.await(BodyStarted.class);
    awaitState(true);
  }

  @Test
  void itsTimeLimitWaitsWithIt() throws IOException {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.with(null, null, 3_000, waiting()), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    // sleeps because the time limit must elapse while the task is suspended
    LockSupport.parkNanos(Duration.ofMillis(3_500).toNanos());
    assertThat(state()).isEqualTo('T');
    Files.createFile(directory.resolve("go"));
    process.tell(new ProcessCommand.Rest(false));
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(0));
  }

  @Test
  void itCanBePausedForAMoveAndStandsStillAgainWhenThatLedNowhere() {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.RESTART, waiting()), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    process.tell(new ProcessCommand.Pause(true));
    bench.await(BodyPaused.class);
    process.tell(new ProcessCommand.Resume());
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    process.tell(new ProcessCommand.Rest(false));
    awaitState(false);
  }

  @Test
  void whoSavesItselfDoesSoAllTheSame() {
    String program = "$SIG{TERM} = sub { exit 85 }; while (1) { select undef, undef, undef, 0.02 }";
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.CHECKPOINT, "perl", "-e", program), null);
    bench.await(BodyStarted.class);
    awaitState(false);
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPaused.class).image()).isNotNull();
  }

  @Test
  void whoIsEndedThenEnds() {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.NEVER, waiting()), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Rest(true));
    awaitState(true);
    process.tell(new ProcessCommand.Stop(20_000, ExitReasons.CANCELLED));
    assertThat(bench.await(BodyEnded.class).exit().signal()).isEqualTo(15);
  }
}
