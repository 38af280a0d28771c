package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.host.HostSpecs;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.OutputAcknowledged;
import dev.mosey.policy.host.HostInput.WorkloadCheckpointed;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadLost;
import dev.mosey.policy.host.HostInput.WorkloadPauseFailed;
import dev.mosey.policy.host.HostInput.WorkloadPaused;
import dev.mosey.policy.host.HostInput.WorkloadStartFailed;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests starting, output, pausing and termination of commands under the real keeper. */
@Order(1) // This class is slow, so it starts first.
class CommandWorkloadTest {
  /**
   * Counts to 6, resuming from a checkpoint if there is one. At 2 and 4, waits for SIGTERM and then
   * checkpoints.
   */
  private static final String CHECKPOINTING_SCRIPT =
      """
      cd "$MOSEY_CHECKPOINT_DIR"; i=0; [ -f at ] && i=$(cat at)
      trap 'echo $i > at; exit 85' TERM
      while [ $i -lt 6 ]; do
        echo "line $((i=i+1))"
        while [ $i = 2 ] || [ $i = 4 ]; do sleep 0.05; done
      done
      """;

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

  @Test
  void reportsExitCodeAndDeliversAllOutput() {
    fixture.start(HostSpecs.shell(MoveMode.NEVER, "echo out; echo err >&2; exit 7"), null);
    fixture.await(WorkloadStarted.class);
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(7));
    assertThat(exitEvent.outputEnds()).isEqualTo(new OutputEnds(4, 4));
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(fixture.stdout()).isEqualTo("out\n");
    assertThat(fixture.stderr()).isEqualTo("err\n");
  }

  @Test
  void killsTaskThatExceedsMemoryLimit() {
    String program = "my $x = 'x' x (100 << 20); sleep 300";
    fixture.start(HostSpecs.command(MoveMode.NEVER, "perl", "-e", program), null);
    fixture.await(WorkloadStarted.class);
    Exit exit = fixture.await(WorkloadExited.class).exit();
    assertThat(exit.signal()).isEqualTo(9);
    assertThat(exit.cause()).isEqualTo(Cause.MEMORY_LIMIT);
    assertThat(exit.why()).containsPattern("used \\d+ MB of 64 MB");
  }

  @Test
  void sendsNoMessageForCommandWithoutOutput() {
    fixture.start(HostSpecs.command(MoveMode.NEVER, "true"), null);
    WorkloadExited exitEvent =
        fixture.await(WorkloadStarted.class) == null ? null : fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
    assertThat(exitEvent.outputAcknowledged()).isTrue();
    assertThat(fixture.messageCount).hasValue(0);
  }

  @Test
  void reportsReasonWhenCommandCannotStart() throws IOException {
    Path textFile = Files.writeString(directory.resolve("text"), "hello");
    fixture.start(HostSpecs.inDirectory(directory + "/nowhere", "true"), null);
    WorkloadStartFailed missingDirectory = fixture.await(WorkloadStartFailed.class);
    assertThat(missingDirectory.code()).isEqualTo(RefusalCode.NO_DIRECTORY);
    assertThat(missingDirectory.reason())
        .startsWith("cannot enter the job's working directory: No such file");
    fixture.start(HostSpecs.command(MoveMode.NEVER, "no-such-command-here"), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NO_COMMAND);
    fixture.start(HostSpecs.command(MoveMode.NEVER, textFile.toString()), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code())
        .isEqualTo(RefusalCode.NOT_EXECUTABLE);
    fixture.start(HostSpecs.command(MoveMode.NEVER, "a\0b"), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NOT_ABLE);
    Blob missingBlob = new dev.mosey.protocol.job.Blob("cd".repeat(32), 5);
    fixture.start(HostSpecs.commandWith(missingBlob, null, 0, "true"), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
    Blob invalidJson = fixture.blobs.put("hello".getBytes(StandardCharsets.UTF_8));
    fixture.start(HostSpecs.commandWith(invalidJson, null, 0, "true"), null);
    WorkloadStartFailed failure = fixture.await(WorkloadStartFailed.class);
    assertThat(failure.reason())
        .startsWith("cannot read the job's environment")
        .doesNotContain("\n");
  }

  @Test
  void passesEnvironmentEntryAndStdin() {
    Blob env = fixture.blobs.put("{\"COLOUR\":\"red\"}".getBytes(StandardCharsets.UTF_8));
    Blob stdin = fixture.blobs.put("from stdin".getBytes(StandardCharsets.UTF_8));
    JobSpec spec =
        HostSpecs.commandWith(
            env,
            stdin,
            0,
            "sh",
            "-c",
            "echo $COLOUR $MOSEY_ID $MOSEY_JOB ${MOSEY_TASK-none} $MOSEY_HOME $MOSEY_HOST"
                + " $MOSEY_INCARNATION \"$MOSEY_ENTRY\" '{}' $(cat)");
    fixture.start(spec, null, "a line", Long.MAX_VALUE);
    fixture.await(WorkloadStarted.class);
    if (!fixture.await(WorkloadExited.class).outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(fixture.stdout())
        .isEqualTo("red alpha.17 alpha.17 none alpha beta 1 a line a line from stdin\n");
  }

  @Test
  void quotesEntryAsSingleShellWord() {
    fixture.start(
        HostSpecs.command(MoveMode.NEVER, "sh", "-c", "printf '<%s>' {} '{}'"),
        null,
        "x; echo y  z",
        Long.MAX_VALUE);
    if (!fixture.await(WorkloadExited.class).outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(fixture.stdout()).isEqualTo("<x; echo y  z><x; echo y  z>");
  }

  @Test
  void deliversLargeOutputOnceHomeIsReachable() {
    fixture.isHomeReachable = false;
    fixture.start(HostSpecs.command(MoveMode.NEVER, "seq", "300000"), null);
    fixture.await(WorkloadStarted.class);
    String expected =
        IntStream.rangeClosed(1, 300_000)
            .mapToObj(number -> number + "\n")
            .collect(Collectors.joining());
    // No exit is reported, because the output window is full and the program is blocked in write.
    assertThat(fixture.events.stream().noneMatch(WorkloadExited.class::isInstance)).isTrue();
    fixture.isHomeReachable = true;
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.outputEnds().stdout()).isEqualTo(expected.length());
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(fixture.stdout()).isEqualTo(expected);
  }

  @Test
  void killCompletesWhileHomeIsUnreachable() {
    fixture.isHomeReachable = false;
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.RESTART, "yes"), null);
    fixture.await(WorkloadStarted.class);
    // A retransmission shows that the window is full and the program is blocked in write.
    int chunksPerWindow =
        HostSettings.defaults().outputWindowBytes() / HostSettings.OUTPUT_CHUNK_BYTES;
    while (fixture.messageCount.get() <= chunksPerWindow + 1) {
      LockSupport.parkNanos(1_000_000);
    }
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    // Expect an exit. A stuck warden would eventually be killed too, and the workload reported as
    // lost.
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit())
        .isEqualTo(Exit.signal(9).withReason(InterruptionReasons.migrated(null)));
    assertThat(exitEvent.outputAcknowledged()).isFalse();
  }

  private Exit runWithOomKillCounted(String killCommand) throws IOException {
    Files.writeString(fixture.vmstatFile, "pgfault 17\noom_kill 3\noom_kill_other 4\n");
    String incrementCounter = "sed -i s/3/4/ '" + fixture.vmstatFile + "'; ";
    fixture.start(HostSpecs.shell(MoveMode.NEVER, incrementCounter + killCommand), null);
    fixture.await(WorkloadStarted.class);
    return fixture.await(WorkloadExited.class).exit();
  }

  @Test
  void distinguishesOomKillFromOtherSignals() throws IOException {
    assertThat(runWithOomKillCounted("kill -9 $$"))
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.OUT_OF_MEMORY));
    assertThat(runWithOomKillCounted("sh -c 'kill -9 $$'; exit $?"))
        .isEqualTo(Exit.code(137).withReason(ExitReasons.OUT_OF_MEMORY));
    assertThat(runWithOomKillCounted("kill -15 $$")).isEqualTo(Exit.signal(15));
    Files.delete(fixture.vmstatFile);
    fixture.start(HostSpecs.shell(MoveMode.NEVER, "kill -9 $$"), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit())
        .as("no OOM kill was counted")
        .isEqualTo(Exit.signal(9));
    Files.writeString(fixture.vmstatFile, "oom_kill 3\n");
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.shell(MoveMode.NEVER, "sleep 60"), null);
    fixture.await(WorkloadStarted.class);
    Files.writeString(fixture.vmstatFile, "oom_kill 4\n");
    process.tell(new ProcessCommand.Signal(9, SignalTarget.ALL, /* step= */ null));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .as("killed by the user")
        .isEqualTo(Exit.signal(9));
  }

  @Test
  void terminatesOnTimeLimitAndKillsAfterGracePeriod() {
    fixture.start(HostSpecs.commandWith(null, null, 300, "sleep", "60"), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.TIME_LIMIT));
    JobSpec ignoresSigterm =
        HostSpecs.shell(MoveMode.NEVER, "trap '' TERM; echo ready; while :; do sleep 1; done");
    ActorRef<ProcessCommand> process = fixture.start(ignoresSigterm, null);
    fixture.await(WorkloadStarted.class);
    awaitOutput("ready"); // wait until the trap is installed
    process.tell(new ProcessCommand.Stop(300, ExitReasons.CANCELLED));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }

  /** An exit code of 0 in response to the node's SIGTERM does not mean that the task succeeded. */
  @Test
  void reportsSigtermWhenTerminatedTaskExitsZero() {
    String script = "trap 'exit 0' TERM; echo ready; sleep 60 & wait";
    fixture.start(HostSpecs.commandWith(null, null, 300, "sh", "-c", script), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.TIME_LIMIT));
    ActorRef<ProcessCommand> process = fixture.start(HostSpecs.shell(MoveMode.NEVER, script), null);
    fixture.await(WorkloadStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Stop(10_000, InterruptionReasons.HOST_SHUTDOWN));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(15).withReason(InterruptionReasons.HOST_SHUTDOWN));
  }

  @Test
  void killsTaskWhenLeaseExpires() {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.command(MoveMode.NEVER, "sleep", "60"), null);
    fixture.await(WorkloadStarted.class);
    long deadline = BootClock.system().millis() + 200;
    process.tell(new ProcessCommand.SetLease(deadline));
    WorkloadLost lostEvent = fixture.await(WorkloadLost.class);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(deadline);
    assertThat(lostEvent.reason().cause()).isEqualTo(Cause.LEASE_EXPIRED);
  }

  @Test
  void reportsLeaseExpiryEvenIfWardenIsKilledToo() throws Exception {
    String script = "read -r _ _ _ keeper _ </proc/$PPID/stat; echo $keeper $PPID .; exec sleep 60";
    ActorRef<ProcessCommand> process = fixture.start(HostSpecs.shell(MoveMode.NEVER, script), null);
    fixture.await(WorkloadStarted.class);
    awaitOutput(".");
    String pids = fixture.stdout().replace(".", "").strip();
    process.tell(new ProcessCommand.SetLease(BootClock.system().millis() + 1_000));
    String stallScript = "sleep 0.5; kill -STOP " + pids + "; sleep 1; kill -CONT " + pids;
    new ProcessBuilder("sh", "-c", stallScript).start().waitFor();
    assertThat(fixture.await(WorkloadLost.class).reason().cause()).isEqualTo(Cause.LEASE_EXPIRED);
  }

  @Test
  void pausesAndResumesRestartableCommand() throws Exception {
    Path ticks = directory.resolve("ticks");
    JobSpec spec =
        HostSpecs.shell(MoveMode.RESTART, "while :; do echo x >> " + ticks + "; sleep 0.05; done");
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPaused.class).image()).isNull();
    long sizeWhenPaused = Files.size(ticks);
    // sleeps because the test checks that the file does not grow
    Thread.sleep(300);
    assertThat(Files.size(ticks)).isEqualTo(sizeWhenPaused);
    process.tell(new ProcessCommand.Resume());
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(9).withReason(InterruptionReasons.migrated(null)));
  }

  private static void awaitGrowth(Path file) throws IOException {
    long initialSize = Files.exists(file) ? Files.size(file) : 0;
    long deadlineNanos = System.nanoTime() + 60_000_000_000L;
    while (!Files.exists(file) || Files.size(file) == initialSize) {
      assertThat(System.nanoTime()).isLessThan(deadlineNanos);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void pausesWholeProcessTreeAndAllowsCancelWhilePaused() throws Exception {
    Path ticks = directory.resolve("ticks");
    // The writer has left the session, so only the keeper knows that it belongs to the workload.
    String writerScript = "while :; do echo x >> " + ticks + "; sleep 0.05; done";
    JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "setsid sh -c '" + writerScript + "' & wait");
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(false));
    assertThat(fixture.await(WorkloadPaused.class).image()).isNull();
    long sizeWhenPaused = Files.size(ticks);
    // sleeps because the test checks that the file does not grow
    Thread.sleep(200);
    assertThat(Files.size(ticks)).isEqualTo(sizeWhenPaused);
    process.tell(new ProcessCommand.Resume());
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(false));
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.Stop(10_000, ExitReasons.CANCELLED));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void resumesFromCheckpointInPlaceAndInNewAttempt() {
    JobSpec spec = HostSpecs.shell(MoveMode.CHECKPOINT, CHECKPOINTING_SCRIPT);
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    awaitOutput("line 2\n");
    process.tell(new ProcessCommand.Pause(true));
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.Resume());
    awaitOutput("line 4\n");
    process.tell(new ProcessCommand.Pause(true));
    WorkloadPaused pauseEvent = fixture.await(WorkloadPaused.class);
    assertThat(pauseEvent.image().format()).isEqualTo("directory/1");
    assertThat(pauseEvent.image().stdout()).isEqualTo(fixture.stdout().length());
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    fixture.await(WorkloadExited.class);
    fixture.start(spec, pauseEvent.image());
    fixture.await(WorkloadStarted.class);
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
    assertThat(fixture.stdout()).isEqualTo("line 1\nline 2\nline 3\nline 4\nline 5\nline 6\n");
  }

  @Test
  void checkpointsOnDepartureWithoutWaitingForHome() {
    // With this resend interval, waiting for the home would make the test time out.
    Config slowResend = ConfigFactory.parseString("mosd.processes.output.resend = 10m");
    fixture.close();
    fixture = new ProcessFixture(directory, HostSettings.from(slowResend));
    fixture.isHomeReachable = false;
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.shell(MoveMode.CHECKPOINT, CHECKPOINTING_SCRIPT), null);
    fixture.await(WorkloadStarted.class);
    while (fixture.messageCount.get() == 0) {
      LockSupport.parkNanos(1_000_000);
    }
    process.tell(new ProcessCommand.Pause(false));
    assertThat(fixture.await(WorkloadPaused.class).image().stdout()).isPositive();
  }

  private void awaitOutput(String text) {
    long deadlineNanos = System.nanoTime() + 60_000_000_000L;
    while (!fixture.stdout().contains(text)) {
      assertThat(System.nanoTime()).as(fixture.stdout()).isLessThan(deadlineNanos);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void keepsRunningWhenCheckpointTimesOut() throws IOException {
    assertKeepsRunningAfterGracePeriod("trap '' TERM;");
  }

  @Test
  void checkpointRequestDoesNotKillTaskWithoutSigtermHandler() throws IOException {
    assertKeepsRunningAfterGracePeriod("");
  }

  private void assertKeepsRunningAfterGracePeriod(String traps) throws IOException {
    Path exitTrigger = directory.resolve("go");
    String script =
        traps + " echo ready; until [ -e " + exitTrigger + " ]; do sleep 0.05; done; exit 3";
    ActorRef<ProcessCommand> process =
        fixture.start(
            HostSpecs.withGrace(1_000, HostSpecs.shell(MoveMode.CHECKPOINT, script)), null);
    fixture.await(WorkloadStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPauseFailed.class).reason())
        .contains("did not reach a safe point");
    Files.createFile(exitTrigger);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(3));
  }

  @Test
  void defersCheckpointUntilSigtermHandlerExists() {
    JobSpec spec =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "sleep 0.5; trap 'echo 7 >$MOSEY_CHECKPOINT_DIR/at; exit 85' TERM;"
                + " while :; do sleep 0.05; done");
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPaused.class).image()).isNotNull();
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    fixture.await(WorkloadExited.class);
  }

  /**
   * Asserts that the checkpoint is rejected and that the program resumes locally with its saved
   * state, which it signals with exit code 7.
   *
   * @param onSigterm the shell command to run on SIGTERM
   * @param stateExists a shell condition that is true if the saved state exists
   */
  private void assertCheckpointRejected(
      String setup, String onSigterm, String stateExists, String reason) {
    JobSpec spec =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "cd \"$MOSEY_CHECKPOINT_DIR\"; %s && exit 7; trap '%s; exit 85' TERM; %s; echo ready;"
                    .formatted(stateExists, onSigterm, setup)
                + " while :; do sleep 0.05; done");
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPauseFailed.class).reason())
        .isEqualTo("cannot store the checkpoint: " + reason);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(7));
  }

  @Test
  void rejectsCheckpointWithEscapingSymlinkAndResumes() {
    String reason = "symbolic link users points outside the directory";
    assertCheckpointRejected("ln -s /etc/passwd users", "touch saved", "[ -e saved ]", reason);
  }

  @Test
  void rejectsCheckpointWithTooManyFilesAndResumes() {
    fixture.close();
    String limit = "mosd.processes.checkpoint.files-max = 100";
    fixture = new ProcessFixture(directory, HostSettings.from(ConfigFactory.parseString(limit)));
    String createFiles = "mkdir many; seq -f many/%.0f 100 | xargs touch";
    assertCheckpointRejected(
        createFiles, "touch saved", "[ -e saved ]", "too many files (the limit is 100)");
  }

  @Test
  void restoresCommitDirectoryWhenCheckpointIsRejected() {
    String commitScript = "mkdir new; ln -s / new/root; mv new commit";
    assertCheckpointRejected(
        ":", commitScript, "[ -L commit/root ]", "symbolic link root points outside the directory");
  }

  @Test
  void storesCommitDirectoryAsCheckpoint() throws Exception {
    JobSpec spec =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "cd \"$MOSEY_CHECKPOINT_DIR\"; mkdir new; echo 42 > new/at; mv new commit;"
                + " exec sleep 60");
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    Image image = fixture.await(WorkloadCheckpointed.class).image();
    Path unpackDirectory = Files.createDirectory(directory.resolve("unpacked"));
    try (InputStream bytes = fixture.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, unpackDirectory, HostSettings.defaults().checkpointBounds());
    }
    assertThat(unpackDirectory.resolve("at")).hasContent("42");
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    fixture.await(WorkloadExited.class);
  }

  @Test
  void runsNamedScriptWithShebangOrFallsBackToSh() {
    Blob script =
        fixture.blobs.put(
            "#!/bin/sh -e\necho ${0##*/} $1 {}; false; echo not".getBytes(StandardCharsets.UTF_8));
    fixture.start(
        HostSpecs.script(MoveMode.NEVER, script, "job.sh", "{}"), null, "a/line", Long.MAX_VALUE);
    fixture.await(WorkloadStarted.class);
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(1));
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    assertThat(fixture.stdout()).isEqualTo("job.sh a/line {}\n");
    Blob noShebang = fixture.blobs.put("exit $#".getBytes(StandardCharsets.UTF_8));
    fixture.start(HostSpecs.script(MoveMode.CHECKPOINT, noShebang, "job", "a", "b c"), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(2));
    Blob missingInterpreter =
        fixture.blobs.put("#!/no/such/shell\n".getBytes(StandardCharsets.UTF_8));
    fixture.start(HostSpecs.script(MoveMode.NEVER, missingInterpreter, "job"), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NO_COMMAND);
  }

  @Test
  void idleLimitTerminatesIdleTaskButNotPausedTask() throws Exception {
    fixture.start(HostSpecs.withIdleLimit(1_000, MoveMode.NEVER, "sleep 60"), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.IDLE_LIMIT));
    String writerScript = "for i in 1 2 3 4 5 6 7 8; do echo $i; sleep 0.3; done; exit 3";
    fixture.start(HostSpecs.withIdleLimit(1_500, MoveMode.NEVER, writerScript), null);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(3));
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.withIdleLimit(1_000, MoveMode.NEVER, "sleep 60"), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(false));
    fixture.await(WorkloadPaused.class);
    // sleeps because the idle limit must elapse while the task is paused
    Thread.sleep(2_500);
    assertThat(fixture.events).noneMatch(WorkloadExited.class::isInstance);
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }
}
