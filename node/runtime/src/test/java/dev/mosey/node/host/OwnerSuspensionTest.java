package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadPaused;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.testkit.Await;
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

/** Tests suspending tasks while the machine's owner is active or the lease has expired. */
class OwnerSuspensionTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @TempDir Path directory;
  private ProcessFixture fixture;

  @BeforeEach
  void setUp() {
    fixture = new ProcessFixture(directory, HostSettings.defaults());
  }

  @AfterEach
  void tearDown() {
    fixture.close();
  }

  /**
   * Returns a command that runs until the file "go" exists. Uses a single Perl process, because a
   * shell could be stopped in the middle of a fork.
   */
  private String[] waitForFileCommand() {
    String program = "until (-e $ARGV[0]) { select undef, undef, undef, 0.02 } print qq(done\\n)";
    return new String[] {"perl", "-e", program, directory.resolve("go").toString()};
  }

  /** Other test classes run Perl at the same time, so the directory identifies the process. */
  private char processState() {
    return ProcessHandle.current()
        .descendants()
        .filter(process -> process.info().command().orElse("").contains("perl"))
        .filter(process -> process.info().commandLine().orElse("").contains(directory.toString()))
        .findFirst()
        .map(process -> processState(process.pid()))
        .orElse(' ');
  }

  private static char processState(long pid) {
    try {
      String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
      return stat.charAt(stat.lastIndexOf(')') + 2);
    } catch (IOException e) {
      return ' ';
    }
  }

  private void awaitSuspended(boolean isSuspended) {
    Await.until(
        TIMEOUT,
        isSuspended ? "the process is stopped" : "the process is running",
        () -> processState() != ' ' && (processState() == 'T') == isSuspended,
        () -> "state " + processState());
  }

  @Test
  void suspendsAndResumesWithoutLosingOutput() throws IOException {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.NEVER, waitForFileCommand()), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    process.tell(new ProcessCommand.Signal(18, SignalTarget.ALL, /* step= */ null));
    process.tell(new ProcessCommand.Checkpoint());
    awaitSuspended(true);
    Files.createFile(directory.resolve("go"));
    process.tell(new ProcessCommand.SetSuspended(false));
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(0));
    assertThat(fixture.stdout()).isEqualTo("done\n");
  }

  @Test
  void suspendsTaskThatIsStillStarting() {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.NEVER, waitForFileCommand()), null);
    process.tell(new ProcessCommand.SetSuspended(true));
    fixture.await(WorkloadStarted.class);
    awaitSuspended(true);
  }

  @Test
  void timeLimitExcludesSuspendedTime() throws IOException {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.commandWith(null, null, 3_000, waitForFileCommand()), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    // sleeps because the time limit must elapse while the task is suspended
    LockSupport.parkNanos(Duration.ofMillis(3_500).toNanos());
    assertThat(processState()).isEqualTo('T');
    Files.createFile(directory.resolve("go"));
    process.tell(new ProcessCommand.SetSuspended(false));
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(0));
  }

  @Test
  void suspendsAgainAfterAbortedMigration() {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.RESTART, waitForFileCommand()), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    process.tell(new ProcessCommand.Pause(true));
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.Resume());
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    process.tell(new ProcessCommand.SetSuspended(false));
    awaitSuspended(false);
  }

  @Test
  void checkpointsSuspendedTask() {
    String program = "$SIG{TERM} = sub { exit 85 }; while (1) { select undef, undef, undef, 0.02 }";
    ActorRef<ProcessCommand> process =
        fixture.start(
            HostSpecs.command(MoveMode.CHECKPOINT, "perl", "-e", program, directory.toString()),
            null);
    fixture.await(WorkloadStarted.class);
    awaitSuspended(false);
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPaused.class).image()).isNotNull();
  }

  @Test
  void cancelsSuspendedTask() {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.NEVER, waitForFileCommand()), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetSuspended(true));
    awaitSuspended(true);
    process.tell(new ProcessCommand.Stop(20_000, ExitReasons.CANCELLED));
    assertThat(fixture.await(WorkloadExited.class).exit().signal()).isEqualTo(15);
  }

  @Test
  void timeLimitExcludesExpiredLeaseEvenAfterOwnerHasLeft() throws IOException {
    ActorRef<ProcessCommand> process =
        fixture.start(
            HostSpecs.suspendedOnExpiry(
                HostSpecs.commandWith(null, null, 3_000, waitForFileCommand())),
            null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetLease(1));
    awaitSuspended(true);
    process.tell(new ProcessCommand.SetSuspended(true));
    process.tell(new ProcessCommand.SetSuspended(false));
    Files.createFile(directory.resolve("go"));
    // sleeps because the time limit must elapse while the task is suspended
    LockSupport.parkNanos(Duration.ofMillis(3_200).toNanos());
    assertThat(processState()).isEqualTo('T');
    process.tell(new ProcessCommand.SetLease(Long.MAX_VALUE));
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(0));
  }

  @Test
  void startWaitsForRenewalOfExpiredLease() {
    ActorRef<ProcessCommand> process =
        fixture.start(
            HostSpecs.suspendedOnExpiry(HostSpecs.command(MoveMode.NEVER, "true")), null, null, 1);
    process.tell(new ProcessCommand.SetLease(Long.MAX_VALUE));
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(0));
  }
}
