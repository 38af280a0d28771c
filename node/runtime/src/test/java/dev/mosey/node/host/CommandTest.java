package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.BootClock;
import dev.mosey.policy.host.HostInput.BodyCheckpointed;
import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyFailedToStart;
import dev.mosey.policy.host.HostInput.BodyLost;
import dev.mosey.policy.host.HostInput.BodyPauseFailed;
import dev.mosey.policy.host.HostInput.BodyPaused;
import dev.mosey.policy.host.HostInput.BodyStarted;
import dev.mosey.policy.host.HostInput.OutputTakenAll;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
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
class CommandTest {
  /**
   * Counts to 6, resuming from a checkpoint if there is one. At 2 and 4, waits for SIGTERM and then
   * checkpoints.
   */
  private static final String SAVING =
      """
      cd "$MOSEY_CHECKPOINT_DIR"; i=0; [ -f at ] && i=$(cat at)
      trap 'echo $i > at; exit 85' TERM
      while [ $i -lt 6 ]; do
        echo "line $((i=i+1))"
        while [ $i = 2 ] || [ $i = 4 ]; do sleep 0.05; done
      done
      """;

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

  @Test
  void endsWithTheStatusAndWithAllItsOutputAtHome() {
    bench.start(HostSpecs.shell(MoveMode.NEVER, "echo out; echo err >&2; exit 7"), null);
    bench.await(BodyStarted.class);
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.exit()).isEqualTo(Exit.code(7));
    assertThat(ended.ends()).isEqualTo(new OutputEnds(4, 4));
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(bench.stdout()).isEqualTo("out\n");
    assertThat(bench.stderr()).isEqualTo("err\n");
  }

  @Test
  void whoTakesMoreMemoryThanItAskedForIsEndedWithThatReason() {
    String program = "my $x = 'x' x (100 << 20); sleep 300";
    bench.start(HostSpecs.command(MoveMode.NEVER, "perl", "-e", program), null);
    bench.await(BodyStarted.class);
    Exit exit = bench.await(BodyEnded.class).exit();
    assertThat(exit.signal()).isEqualTo(9);
    assertThat(exit.cause()).isEqualTo(Cause.MEMORY_LIMIT);
    assertThat(exit.why()).containsPattern("used \\d+ MB of 64 MB");
  }

  @Test
  void aCommandThatSaysNothingCostsNoMessage() {
    bench.start(HostSpecs.command(MoveMode.NEVER, "true"), null);
    BodyEnded ended = bench.await(BodyStarted.class) == null ? null : bench.await(BodyEnded.class);
    assertThat(ended.exit()).isEqualTo(Exit.code(0));
    assertThat(ended.outputTaken()).isTrue();
    assertThat(bench.messages).hasValue(0);
  }

  @Test
  void whatCannotRunIsRefusedWithItsReason() throws IOException {
    Path text = Files.writeString(directory.resolve("text"), "hello");
    bench.start(HostSpecs.in(directory + "/nowhere", "true"), null);
    BodyFailedToStart lacksDirectory = bench.await(BodyFailedToStart.class);
    assertThat(lacksDirectory.code()).isEqualTo(RefusalCode.NO_DIRECTORY);
    assertThat(lacksDirectory.why())
        .startsWith("cannot enter the job's working directory: No such file");
    bench.start(HostSpecs.command(MoveMode.NEVER, "no-such-command-here"), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NO_COMMAND);
    bench.start(HostSpecs.command(MoveMode.NEVER, text.toString()), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NOT_EXECUTABLE);
    bench.start(HostSpecs.command(MoveMode.NEVER, "a\0b"), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NOT_ABLE);
    Blob unknown = new dev.mosey.protocol.job.Blob("cd".repeat(32), 5);
    bench.start(HostSpecs.with(unknown, null, 0, "true"), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
    Blob noJson = bench.blobs.put("hello".getBytes(StandardCharsets.UTF_8));
    bench.start(HostSpecs.with(noJson, null, 0, "true"), null);
    BodyFailedToStart failed = bench.await(BodyFailedToStart.class);
    assertThat(failed.why()).startsWith("cannot read the job's environment").doesNotContain("\n");
  }

  @Test
  void seesItsEnvironmentItsEntryAndItsInput() {
    Blob env = bench.blobs.put("{\"COLOUR\":\"red\"}".getBytes(StandardCharsets.UTF_8));
    Blob stdin = bench.blobs.put("from stdin".getBytes(StandardCharsets.UTF_8));
    JobSpec spec =
        HostSpecs.with(
            env,
            stdin,
            0,
            "sh",
            "-c",
            "echo $COLOUR $MOSEY_ID $MOSEY_JOB ${MOSEY_TASK-none} $MOSEY_HOME $MOSEY_HOST"
                + " $MOSEY_INCARNATION \"$MOSEY_ENTRY\" '{}' $(cat)");
    bench.start(spec, null, "a line", Long.MAX_VALUE);
    bench.await(BodyStarted.class);
    if (!bench.await(BodyEnded.class).outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(bench.stdout())
        .isEqualTo("red alpha.17 alpha.17 none alpha beta 1 a line a line from stdin\n");
  }

  @Test
  void anEntryInAShellsTextIsOneWordOfIt() {
    bench.start(
        HostSpecs.command(MoveMode.NEVER, "sh", "-c", "printf '<%s>' {} '{}'"),
        null,
        "x; echo y  z",
        Long.MAX_VALUE);
    if (!bench.await(BodyEnded.class).outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(bench.stdout()).isEqualTo("<x; echo y  z><x; echo y  z>");
  }

  @Test
  void muchOutputWaitsForItsHomeAndArrivesWhole() {
    bench.home = false;
    bench.start(HostSpecs.command(MoveMode.NEVER, "seq", "300000"), null);
    bench.await(BodyStarted.class);
    String expected =
        IntStream.rangeClosed(1, 300_000)
            .mapToObj(each -> each + "\n")
            .collect(Collectors.joining());
    // No exit is reported, because the output window is full and the program is blocked in write.
    assertThat(bench.told.stream().noneMatch(BodyEnded.class::isInstance)).isTrue();
    bench.home = true;
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.ends().stdout()).isEqualTo(expected.length());
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(bench.stdout()).isEqualTo(expected);
  }

  @Test
  void whoIsKilledIsGoneThoughItsHomeTakesNoOutput() {
    bench.home = false;
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.RESTART, "yes"), null);
    bench.await(BodyStarted.class);
    // A retransmission shows that the window is full and the program is blocked in write.
    int full = HostSettings.defaults().outputWindowBytes() / HostSettings.OUTPUT_CHUNK_BYTES;
    while (bench.messages.get() <= full + 1) {
      LockSupport.parkNanos(1_000_000);
    }
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    // Expect an exit. A stuck warden would eventually be killed too, and the workload reported as
    // lost.
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.exit())
        .isEqualTo(Exit.signal(9).withReason(InterruptionReasons.migrated(null)));
    assertThat(ended.outputTaken()).isFalse();
  }

  private Exit diesBy(String signals) throws IOException {
    Files.writeString(bench.counters, "pgfault 17\noom_kill 3\noom_kill_other 4\n");
    String counts = "sed -i s/3/4/ '" + bench.counters + "'; ";
    bench.start(HostSpecs.shell(MoveMode.NEVER, counts + signals), null);
    bench.await(BodyStarted.class);
    return bench.await(BodyEnded.class).exit();
  }

  @Test
  void whomTheKernelKillsForWantOfMemoryIsToldFromWhoDiesOtherwise() throws IOException {
    assertThat(diesBy("kill -9 $$"))
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.OUT_OF_MEMORY));
    assertThat(diesBy("sh -c 'kill -9 $$'; exit $?"))
        .isEqualTo(Exit.code(137).withReason(ExitReasons.OUT_OF_MEMORY));
    assertThat(diesBy("kill -15 $$")).isEqualTo(Exit.signal(15));
    Files.delete(bench.counters);
    bench.start(HostSpecs.shell(MoveMode.NEVER, "kill -9 $$"), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit())
        .as("no OOM kill was counted")
        .isEqualTo(Exit.signal(9));
    Files.writeString(bench.counters, "oom_kill 3\n");
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.shell(MoveMode.NEVER, "sleep 60"), null);
    bench.await(BodyStarted.class);
    Files.writeString(bench.counters, "oom_kill 4\n");
    process.tell(new ProcessCommand.Signal(9));
    assertThat(bench.await(BodyEnded.class).exit())
        .as("killed by the user")
        .isEqualTo(Exit.signal(9));
  }

  @Test
  void isEndedByItsTimeLimitAndByStopWithGrace() {
    bench.start(HostSpecs.with(null, null, 300, "sleep", "60"), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.TIME_LIMIT));
    JobSpec deaf =
        HostSpecs.shell(MoveMode.NEVER, "trap '' TERM; echo ready; while :; do sleep 1; done");
    ActorRef<ProcessCommand> process = bench.start(deaf, null);
    bench.await(BodyStarted.class);
    awaitOutput("ready"); // wait until the trap is installed
    process.tell(new ProcessCommand.Stop(300, ExitReasons.CANCELLED));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }

  /** An exit code of 0 in response to the node's SIGTERM does not mean that the task succeeded. */
  @Test
  void whoEndsTidilyWhenItsNodeEndsItHasNotDoneItsWork() {
    String tidy = "trap 'exit 0' TERM; echo ready; sleep 60 & wait";
    bench.start(HostSpecs.with(null, null, 300, "sh", "-c", tidy), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.TIME_LIMIT));
    ActorRef<ProcessCommand> process = bench.start(HostSpecs.shell(MoveMode.NEVER, tidy), null);
    bench.await(BodyStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Stop(10_000, InterruptionReasons.HOST_SHUTDOWN));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(15).withReason(InterruptionReasons.HOST_SHUTDOWN));
  }

  @Test
  void doesNotOutliveItsLease() {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.command(MoveMode.NEVER, "sleep", "60"), null);
    bench.await(BodyStarted.class);
    long deadline = BootClock.system().millis() + 200;
    process.tell(new ProcessCommand.SetLease(deadline));
    BodyLost lost = bench.await(BodyLost.class);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(deadline);
    assertThat(lost.why().cause()).isEqualTo(Cause.LEASE_EXPIRED);
  }

  @Test
  void theLeaseIsTheReasonAlsoWhenItsWardenHadToDieWithIt() throws Exception {
    String script = "read -r _ _ _ keeper _ </proc/$PPID/stat; echo $keeper $PPID .; exec sleep 60";
    ActorRef<ProcessCommand> process = bench.start(HostSpecs.shell(MoveMode.NEVER, script), null);
    bench.await(BodyStarted.class);
    awaitOutput(".");
    String both = bench.stdout().replace(".", "").strip();
    process.tell(new ProcessCommand.SetLease(BootClock.system().millis() + 1_000));
    String stalls = "sleep 0.5; kill -STOP " + both + "; sleep 1; kill -CONT " + both;
    new ProcessBuilder("sh", "-c", stalls).start().waitFor();
    assertThat(bench.await(BodyLost.class).why().cause()).isEqualTo(Cause.LEASE_EXPIRED);
  }

  @Test
  void aRestartingCommandStandsStillAndGoesOn() throws Exception {
    Path ticks = directory.resolve("ticks");
    JobSpec spec =
        HostSpecs.shell(MoveMode.RESTART, "while :; do echo x >> " + ticks + "; sleep 0.05; done");
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPaused.class).image()).isNull();
    long still = Files.size(ticks);
    // sleeps because the test checks that the file does not grow
    Thread.sleep(300);
    assertThat(Files.size(ticks)).isEqualTo(still);
    process.tell(new ProcessCommand.Resume());
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(9).withReason(InterruptionReasons.migrated(null)));
  }

  private static void awaitGrowth(Path file) throws IOException {
    long before = Files.exists(file) ? Files.size(file) : 0;
    long end = System.nanoTime() + 60_000_000_000L;
    while (!Files.exists(file) || Files.size(file) == before) {
      assertThat(System.nanoTime()).isLessThan(end);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void whatNeverMovesStandsStillWithAllThatItHasStartedAndCanStillBeEnded() throws Exception {
    Path ticks = directory.resolve("ticks");
    // The writer has left the session, so only the keeper knows that it belongs to the workload.
    String detached = "while :; do echo x >> " + ticks + "; sleep 0.05; done";
    JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "setsid sh -c '" + detached + "' & wait");
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(false));
    assertThat(bench.await(BodyPaused.class).image()).isNull();
    long still = Files.size(ticks);
    // sleeps because the test checks that the file does not grow
    Thread.sleep(200);
    assertThat(Files.size(ticks)).isEqualTo(still);
    process.tell(new ProcessCommand.Resume());
    awaitGrowth(ticks);
    process.tell(new ProcessCommand.Pause(false));
    bench.await(BodyPaused.class);
    process.tell(new ProcessCommand.Stop(10_000, ExitReasons.CANCELLED));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void savesGoesOnHereAndGoesOnElsewhere() {
    JobSpec spec = HostSpecs.shell(MoveMode.CHECKPOINT, SAVING);
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    awaitOutput("line 2\n");
    process.tell(new ProcessCommand.Pause(true));
    bench.await(BodyPaused.class);
    process.tell(new ProcessCommand.Resume());
    awaitOutput("line 4\n");
    process.tell(new ProcessCommand.Pause(true));
    BodyPaused paused = bench.await(BodyPaused.class);
    assertThat(paused.image().format()).isEqualTo("directory/1");
    assertThat(paused.image().stdout()).isEqualTo(bench.stdout().length());
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    bench.await(BodyEnded.class);
    bench.start(spec, paused.image());
    bench.await(BodyStarted.class);
    BodyEnded ended = bench.await(BodyEnded.class);
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(ended.exit()).isEqualTo(Exit.code(0));
    assertThat(bench.stdout()).isEqualTo("line 1\nline 2\nline 3\nline 4\nline 5\nline 6\n");
  }

  @Test
  void whoLeavesHasItsCheckpointAtOnceThoughItsHomeTakesNoOutput() {
    // With this resend interval, waiting for the home would make the test time out.
    Config patient = ConfigFactory.parseString("mosd.processes.output.resend = 10m");
    bench.close();
    bench = new ProcessFixture(directory, HostSettings.from(patient));
    bench.home = false;
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.shell(MoveMode.CHECKPOINT, SAVING), null);
    bench.await(BodyStarted.class);
    while (bench.messages.get() == 0) {
      LockSupport.parkNanos(1_000_000);
    }
    process.tell(new ProcessCommand.Pause(false));
    assertThat(bench.await(BodyPaused.class).image().stdout()).isPositive();
  }

  private void awaitOutput(String text) {
    long end = System.nanoTime() + 60_000_000_000L;
    while (!bench.stdout().contains(text)) {
      assertThat(System.nanoTime()).as(bench.stdout()).isLessThan(end);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void whoDoesNotSaveWithinItsGraceRunsOn() throws IOException {
    runsOnAfterItsGrace("trap '' TERM;");
  }

  @Test
  void whoKnowsNothingOfSigtermIsNotEndedByTheWishToMoveIt() throws IOException {
    runsOnAfterItsGrace("");
  }

  private void runsOnAfterItsGrace(String traps) throws IOException {
    Path go = directory.resolve("go");
    String script = traps + " echo ready; until [ -e " + go + " ]; do sleep 0.05; done; exit 3";
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.withGrace(1_000, HostSpecs.shell(MoveMode.CHECKPOINT, script)), null);
    bench.await(BodyStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPauseFailed.class).why()).contains("did not reach a safe point");
    Files.createFile(go);
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(3));
  }

  @Test
  void whoIsAskedBeforeItListensIsAskedWhenItDoes() {
    JobSpec slow =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "sleep 0.5; trap 'echo 7 >$MOSEY_CHECKPOINT_DIR/at; exit 85' TERM;"
                + " while :; do sleep 0.05; done");
    ActorRef<ProcessCommand> process = bench.start(slow, null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPaused.class).image()).isNotNull();
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    bench.await(BodyEnded.class);
  }

  /**
   * Asserts that the checkpoint is rejected and that the program resumes locally with its saved
   * state, which it signals with exit code 7.
   *
   * @param saves the shell command to run on SIGTERM
   * @param finds a shell condition that is true if the saved state exists
   */
  private void isNotCarried(String prepares, String saves, String finds, String why) {
    JobSpec spec =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "cd \"$MOSEY_CHECKPOINT_DIR\"; %s && exit 7; trap '%s; exit 85' TERM; %s; echo ready;"
                    .formatted(finds, saves, prepares)
                + " while :; do sleep 0.05; done");
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    awaitOutput("ready");
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPauseFailed.class).why())
        .isEqualTo("cannot store the checkpoint: " + why);
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(7));
  }

  @Test
  void aLinkOutOfTheCheckpointIsRefusedInALineAndItGoesOnHere() {
    String why = "symbolic link users points outside the directory";
    isNotCarried("ln -s /etc/passwd users", "touch saved", "[ -e saved ]", why);
  }

  @Test
  void aHundredThousandFilesAreRefusedInALineAndItGoesOnHere() {
    String many = "mkdir many; seq -f many/%.0f 100000 | xargs touch";
    isNotCarried(many, "touch saved", "[ -e saved ]", "too many files (the limit is 100000)");
  }

  @Test
  void whatWasCommittedAndCanNotBeCarriedIsGivenBack() {
    String commits = "mkdir new; ln -s / new/root; mv new commit";
    isNotCarried(
        ":", commits, "[ -L commit/root ]", "symbolic link root points outside the directory");
  }

  @Test
  void aCommittedDirectoryIsACheckpoint() throws Exception {
    JobSpec spec =
        HostSpecs.shell(
            MoveMode.CHECKPOINT,
            "cd \"$MOSEY_CHECKPOINT_DIR\"; mkdir new; echo 42 > new/at; mv new commit;"
                + " exec sleep 60");
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    Image image = bench.await(BodyCheckpointed.class).image();
    Path unpacked = Files.createDirectory(directory.resolve("unpacked"));
    try (InputStream bytes = bench.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, unpacked, HostSettings.defaults().checkpointBounds());
    }
    assertThat(unpacked.resolve("at")).hasContent("42");
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    bench.await(BodyEnded.class);
  }

  @Test
  void aScriptRunsByItsFirstLineElseByShAndKnowsItsName() {
    Blob script =
        bench.blobs.put(
            "#!/bin/sh -e\necho ${0##*/} $1 {}; false; echo not".getBytes(StandardCharsets.UTF_8));
    bench.start(
        HostSpecs.script(MoveMode.NEVER, script, "job.sh", "{}"), null, "a/line", Long.MAX_VALUE);
    bench.await(BodyStarted.class);
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.exit()).isEqualTo(Exit.code(1));
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    assertThat(bench.stdout()).isEqualTo("job.sh a/line {}\n");
    Blob plain = bench.blobs.put("exit $#".getBytes(StandardCharsets.UTF_8));
    bench.start(HostSpecs.script(MoveMode.CHECKPOINT, plain, "job", "a", "b c"), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(2));
    Blob odd = bench.blobs.put("#!/no/such/shell\n".getBytes(StandardCharsets.UTF_8));
    bench.start(HostSpecs.script(MoveMode.NEVER, odd, "job"), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NO_COMMAND);
  }

  @Test
  void whoNeitherComputesNorWritesIsEndedAndWhoStandsStillForAMoveIsNot() throws Exception {
    bench.start(HostSpecs.idle(1_000, MoveMode.NEVER, "sleep 60"), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(15).withReason(ExitReasons.IDLE_LIMIT));
    String writes = "for i in 1 2 3 4 5 6 7 8; do echo $i; sleep 0.3; done; exit 3";
    bench.start(HostSpecs.idle(1_500, MoveMode.NEVER, writes), null);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(3));
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.idle(1_000, MoveMode.NEVER, "sleep 60"), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(false));
    bench.await(BodyPaused.class);
    // sleeps because the idle limit must elapse while the task is paused
    Thread.sleep(2_500);
    assertThat(bench.told).noneMatch(BodyEnded.class::isInstance);
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }
}
