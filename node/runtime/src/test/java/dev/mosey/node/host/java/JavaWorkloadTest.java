package dev.mosey.node.host.java;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.host.HostSpecs;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.Programs;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.OutputAcknowledged;
import dev.mosey.policy.host.HostInput.WorkloadCheckpointed;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadPauseFailed;
import dev.mosey.policy.host.HostInput.WorkloadPaused;
import dev.mosey.policy.host.HostInput.WorkloadStartFailed;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that Java programs behave the same in a worker JVM and inside the daemon. */
@Order(1) // This class is slow, so it starts first.
class JavaWorkloadTest {
  @TempDir Path directory;
  private ProcessFixture fixture;
  private Blob jar;

  private void setUp(boolean trusted) throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { checkpoint-every = 200ms, options = [\"-XX:TieredStopAtLevel=1\"],"
            + " trusted = ["
            + (trusted ? "\"" + sha + "\"" : "")
            + "] }";
    WorkerArchive.linkInto(directory);
    fixture = new ProcessFixture(directory, HostSettings.from(ConfigFactory.parseString(config)));
    jar = fixture.blobs.put(bytes);
  }

  @AfterEach
  void tearDown() {
    fixture.close();
  }

  private String awaitStdout(WorkloadExited exitEvent) {
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    return fixture.stdout();
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void migrationPreservesOutputAndExitCode(boolean trusted) throws Exception {
    setUp(trusted);
    fixture.start(HostSpecs.java(jar, Programs.RandomWalk.class, "400"), null);
    fixture.await(WorkloadStarted.class);
    WorkloadExited baseline = fixture.await(WorkloadExited.class);
    String expected = awaitStdout(baseline);
    assertThat(baseline.exit()).isEqualTo(Exit.code(3));
    assertThat(expected).startsWith("walks 400\n").contains("ends at ");
    fixture.log.clear();
    Path exitTrigger = directory.resolve("until");
    JobSpec spec = HostSpecs.java(jar, Programs.RandomWalk.class, "400", exitTrigger.toString());
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    fixture.await(WorkloadCheckpointed.class);
    process.tell(new ProcessCommand.Pause(true));
    fixture.await(WorkloadPaused.class);
    process.tell(new ProcessCommand.Resume());
    process.tell(new ProcessCommand.Pause(true));
    Image image = fixture.await(WorkloadPaused.class).image();
    assertThat(image.format()).isEqualTo("java/1");
    assertThat(image.stdout()).isEqualTo(fixture.stdout().length());
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    fixture.await(WorkloadExited.class);
    Files.createFile(exitTrigger);
    fixture.start(spec, image);
    fixture.await(WorkloadStarted.class);
    WorkloadExited migratedRun = fixture.await(WorkloadExited.class);
    assertThat(migratedRun.exit()).isEqualTo(baseline.exit());
    assertThat(awaitStdout(migratedRun)).isEqualTo(expected);
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void rejectsAndDeletesCorruptImage(boolean trusted) throws Exception {
    setUp(trusted);
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.java(jar, Programs.RandomWalk.class, "400000"), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = fixture.await(WorkloadPaused.class).image();
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    fixture.await(WorkloadExited.class);
    Path file = fixture.blobs.path(image.blob().sha256());
    byte[] bytes = Files.readAllBytes(file);
    // Corrupt the last byte of a number, so that the state would still deserialize but be wrong.
    bytes[bytes.length - 1] ^= 1;
    Files.write(file, bytes);
    fixture.start(HostSpecs.java(jar, Programs.RandomWalk.class, "400000"), image);
    WorkloadStartFailed failure = fixture.await(WorkloadStartFailed.class);
    assertThat(failure.code()).isEqualTo(RefusalCode.NO_IMAGE);
    assertThat(failure.reason()).contains("does not match its name");
    assertThat(fixture.blobs.has(image.blob().sha256())).isFalse();
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void reportsProgramErrorsOnStderr(boolean trusted) throws Exception {
    setUp(trusted);
    fixture.start(HostSpecs.java(jar, Programs.Fails.class), null);
    fixture.await(WorkloadStarted.class);
    WorkloadExited failedRun = fixture.await(WorkloadExited.class);
    awaitStdout(failedRun);
    assertThat(failedRun.exit()).isEqualTo(Exit.code(1));
    assertThat(fixture.stderr())
        .startsWith("java.lang.IllegalStateException: the third step fails")
        .contains("Programs$Fails.step")
        .doesNotContain("dev.mosey.program.worker");
    fixture.log.clear();
    fixture.start(HostSpecs.java(jar, "example.Nowhere"), null);
    WorkloadExited missingClassRun = fixture.await(WorkloadExited.class);
    awaitStdout(missingClassRun);
    assertThat(missingClassRun.exit()).isEqualTo(Exit.code(126));
    assertThat(fixture.stderr()).isEqualTo("mosey: class example.Nowhere is not in the jar\n");
    fixture.log.clear();
    fixture.start(HostSpecs.java(jar, Programs.NotAProgram.class), null);
    WorkloadExited nonProgramRun = fixture.await(WorkloadExited.class);
    awaitStdout(nonProgramRun);
    assertThat(nonProgramRun.exit()).isEqualTo(Exit.code(126));
    assertThat(fixture.stderr()).contains("does not implement dev.mosey.program.Program");
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void pauseFailsWhenStateIsNotSerializable(boolean trusted) throws Exception {
    setUp(trusted);
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.java(jar, Programs.Stuck.class), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(fixture.await(WorkloadPauseFailed.class).reason())
        .startsWith("cannot serialize the state dev.mosey.node.host.Programs$Stuck$StuckState: ")
        .doesNotContain("\n");
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    assertThat(fixture.await(WorkloadExited.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void capturesStreamsCachedDuringClassLoading() throws Exception {
    setUp(false);
    JobSpec spec = HostSpecs.java(jar, Programs.StreamCaching.class);
    for (String worker : List.of("new", "idle")) {
      fixture.log.clear();
      fixture.start(spec, null);
      WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
      assertThat(awaitStdout(exitEvent)).as(worker).isEqualTo("loaded\nstep 0\nstep 1\n");
      assertThat(fixture.stderr()).as(worker).isEqualTo("said 0\nsaid 1\n");
      fixture
          .workloads
          .prefetch(ProcessFixture.ID, spec)
          .toCompletableFuture()
          .get(60, TimeUnit.SECONDS);
    }
  }

  @Test
  void retriesFailedPreloadAndReportsErrorOnce() throws Exception {
    setUp(false);
    JobSpec spec = HostSpecs.java(jar, Programs.Broken.class);
    fixture
        .workloads
        .prefetch(ProcessFixture.ID, spec)
        .toCompletableFuture()
        .get(60, TimeUnit.SECONDS);
    fixture.start(spec, null);
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(awaitStdout(exitEvent)).isEqualTo("loading\n");
    assertThat(fixture.stderr())
        .contains(
            "cannot load class dev.mosey.node.host.Programs$Broken: ExceptionInInitializerError")
        .startsWith("mosey: ");
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(126));
  }

  private Image runAndCheckpoint(Path trace) throws Exception {
    ActorRef<ProcessCommand> process =
        fixture.start(HostSpecs.java(jar, Programs.Traced.class, trace.toString()), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = fixture.await(WorkloadPaused.class).image();
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    fixture.await(WorkloadExited.class);
    assertThat(trace).hasContent("x");
    return image;
  }

  /**
   * Prefetches one image, resumes the program from another (or the same) and runs it to completion.
   */
  private void resumeToCompletion(Image image, Image prefetchedImage, Path trace) throws Exception {
    JobSpec spec = HostSpecs.java(jar, Programs.Traced.class, trace.toString());
    fixture
        .workloads
        .prefetch(ProcessFixture.ID, spec)
        .toCompletableFuture()
        .get(60, TimeUnit.SECONDS);
    fixture.workloads.readAhead(ProcessFixture.ID, prefetchedImage);
    fixture.start(spec, image);
    fixture.await(WorkloadStarted.class);
    Files.createFile(Path.of(trace + ".end"));
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(0));
  }

  @Test
  void deserializesPrefetchedImageOnlyOnce() throws Exception {
    setUp(false);
    Path trace = directory.resolve("trace");
    Image image = runAndCheckpoint(trace);
    resumeToCompletion(image, image, trace);
    assertThat(trace).as("created once, deserialized once").hasContent("xx");
  }

  @Test
  void prefetchCompletesAfterImageIsDeserialized() throws Exception {
    setUp(false);
    Path trace = directory.resolve("trace");
    Image image = runAndCheckpoint(trace);
    fixture
        .workloads
        .prefetch(ProcessFixture.ID, HostSpecs.java(jar, Programs.Traced.class, trace.toString()))
        .thenCompose(ignored -> fixture.workloads.readAhead(ProcessFixture.ID, image))
        .toCompletableFuture()
        .get(60, TimeUnit.SECONDS);
    assertThat(trace).hasContent("xx");
  }

  @Test
  void resumesFromGivenImageWhenAnotherWasPrefetched() throws Exception {
    setUp(false);
    Path otherTrace = directory.resolve("other");
    Path trace = directory.resolve("trace");
    Image otherImage = runAndCheckpoint(otherTrace);
    resumeToCompletion(runAndCheckpoint(trace), otherImage, trace);
    assertThat(trace).hasContent("xx");
    assertThat(otherTrace).as("prefetched but unused").hasContent("xx");
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void resumesAfterLeaseIsRenewed(boolean trusted) throws Exception {
    setUp(trusted);
    Path exitTrigger = directory.resolve("until");
    JobSpec spec = HostSpecs.java(jar, Programs.RandomWalk.class, "1", exitTrigger.toString());
    ActorRef<ProcessCommand> process = fixture.start(HostSpecs.suspendedOnExpiry(spec), null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.SetLease(1));
    // sleeps because the lease must stay expired for many of the program's steps
    LockSupport.parkNanos(200_000_000);
    process.tell(new ProcessCommand.SetLease(Long.MAX_VALUE));
    Files.createFile(exitTrigger);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(3));
  }
}
