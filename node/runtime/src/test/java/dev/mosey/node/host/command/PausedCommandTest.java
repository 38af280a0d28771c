package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.host.HostSpecs;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadPauseFailed;
import dev.mosey.policy.host.HostInput.WorkloadPaused;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.SignalTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that signals and the time limit survive checkpoints, under the real keeper and CRIU. */
@Tag("extended")
class PausedCommandTest {
  /** The handlers are installed late, as by an interpreter that is slow to start. */
  private static final String SCRIPT =
      "sleep 0.2; trap 'exit 7' USR1; trap 'exit 85' TERM; echo ready; while :; do sleep 0.05;"
          + " done";

  private static final long HOUR_MILLIS = 3_600_000;
  private static final ProcessCommand USR1 =
      new ProcessCommand.Signal(10, SignalTarget.ALL, /* step= */ null);
  private static final ProcessCommand CANCEL =
      new ProcessCommand.Stop(30_000, ExitReasons.CANCELLED);
  private static final ProcessCommand MIGRATE =
      new ProcessCommand.Pause(true, NodeName.of("gamma"));
  private static final ProcessCommand FREEZE = new ProcessCommand.Pause(false);

  private static HostSettings settings;

  @TempDir Path directory;
  private ProcessFixture fixture;
  private JobSpec spec;
  private ActorRef<ProcessCommand> process;

  /** Uses the CRIU of the distribution, which is built after this module. */
  @BeforeAll
  static void findCriu() throws IOException, InterruptedException {
    Path root = Path.of(System.getProperty("mosey.root"));
    Path criu = root.resolve("target/criu/criu");
    new ProcessBuilder(root + "/deploy/src/dist/libexec/get-criu", criu.getParent().toString())
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .start()
        .waitFor();
    settings =
        HostSettings.from(
            ConfigFactory.parseMap(
                Map.of("mosd.processes.live.criu", Files.exists(criu) ? criu.toString() : "")));
  }

  @BeforeEach
  void setUp() {
    fixture = new ProcessFixture(directory, settings);
  }

  @AfterEach
  void tearDown() {
    fixture.close();
  }

  private void start(MoveMode mode, String script) {
    assumeTrue(mode != MoveMode.LIVE || LiveProbe.of(settings.live()).isSupported(), "needs CRIU");
    spec =
        HostSpecs.withGrace(30_000, HostSpecs.shell(mode, script)).toBuilder()
            .timeLimitMillis(HOUR_MILLIS)
            .build();
    process = fixture.start(spec, /* image= */ null);
    fixture.await(WorkloadStarted.class);
    long deadlineNanos = System.nanoTime() + 60_000_000_000L;
    while (!fixture.stdout().contains("ready")) {
      assertThat(System.nanoTime()).isLessThan(deadlineNanos);
      LockSupport.parkNanos(1_000_000);
    }
  }

  private Image leave() {
    Image image = fixture.await(WorkloadPaused.class).image();
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    awaitExit();
    return image;
  }

  private Exit awaitExit() {
    return fixture.await(WorkloadExited.class).exit();
  }

  @ParameterizedTest
  @CsvSource({"LIVE, true", "LIVE, false", "CHECKPOINT, false"})
  void signalWaitsUntilProgramHasResumed(MoveMode mode, boolean migrates) {
    start(mode, SCRIPT);
    process.tell(migrates ? MIGRATE : FREEZE);
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.Resume());
    process.tell(USR1);
    assertThat(awaitExit()).isEqualTo(Exit.code(7));
  }

  @Test
  void stoppedProgramMigratesWithItsPendingSignal() {
    start(MoveMode.LIVE, SCRIPT);
    process.tell(new ProcessCommand.Signal(19, SignalTarget.ALL, /* step= */ null));
    process.tell(USR1);
    process.tell(MIGRATE);
    process = fixture.start(spec, leave());
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Signal(18, SignalTarget.ALL, /* step= */ null));
    assertThat(awaitExit()).isEqualTo(Exit.code(7));
  }

  @Test
  void signalDuringDumpTravelsInImage() {
    start(MoveMode.LIVE, SCRIPT);
    process.tell(MIGRATE);
    process.tell(USR1);
    fixture.start(spec, leave());
    assertThat(awaitExit()).isEqualTo(Exit.code(7));
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void cancellationDuringPauseRunsHandler(boolean migrates, boolean isDumped) {
    start(MoveMode.LIVE, SCRIPT.replace("85", "8"));
    process.tell(migrates ? MIGRATE : FREEZE);
    if (isDumped) {
      fixture.await(WorkloadPaused.class);
    }
    process.tell(new ProcessCommand.Resume());
    process.tell(CANCEL);
    assertThat(awaitExit()).isEqualTo(Exit.code(8).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void cancellationDuringRestoreRunsHandler() {
    start(MoveMode.LIVE, SCRIPT);
    process.tell(MIGRATE);
    fixture.start(spec, leave()).tell(CANCEL);
    assertThat(awaitExit()).isEqualTo(Exit.code(85).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void timeLimitDuringMigrationRunsHandlerAfterAbort() {
    start(MoveMode.LIVE, SCRIPT);
    process.tell(MIGRATE);
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.SetTimeLimit(1));
    // sleeps because the limit must expire while the program is held
    LockSupport.parkNanos(200_000_000);
    process.tell(new ProcessCommand.Resume());
    assertThat(awaitExit()).isEqualTo(Exit.code(85).withReason(ExitReasons.TIME_LIMIT));
  }

  @Test
  void taskCannotBeFrozenDuringItsGracePeriod() {
    start(MoveMode.LIVE, SCRIPT.replace("exit 85", ""));
    process.tell(new ProcessCommand.Stop(30_000, ExitReasons.TIME_LIMIT));
    process.tell(FREEZE);
    assertThat(fixture.await(WorkloadPauseFailed.class).reason()).contains("being terminated");
  }

  @ParameterizedTest
  @EnumSource(names = {"LIVE", "CHECKPOINT"})
  void timeLimitContinuesAfterFreeze(MoveMode mode) {
    start(mode, SCRIPT);
    process.tell(FREEZE);
    Image image = leave();
    assertThat(image.copiedTo(NodeName.of("alpha")).runMillis()).isPositive();
    fixture.start(
        spec,
        new Image(
            image.blob(),
            image.format(),
            image.at(),
            image.stdout(),
            image.stderr(),
            image.takenAtMillis(),
            HOUR_MILLIS,
            /* warned= */ false));
    assertThat(awaitExit().reason()).isEqualTo(ExitReasons.TIME_LIMIT);
  }
}
