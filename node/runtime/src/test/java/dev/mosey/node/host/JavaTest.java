package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.policy.host.HostInput.BodyCheckpointed;
import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyFailedToStart;
import dev.mosey.policy.host.HostInput.BodyPauseFailed;
import dev.mosey.policy.host.HostInput.BodyPaused;
import dev.mosey.policy.host.HostInput.BodyStarted;
import dev.mosey.policy.host.HostInput.OutputTakenAll;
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
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that Java programs behave the same in a worker JVM and inside the daemon. */
@Order(1) // This class is slow, so it starts first.
class JavaTest {
  @TempDir Path directory;
  private ProcessFixture bench;
  private Blob jar;

  private void begin(boolean trusted) throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { checkpoint-every = 200ms, options = [\"-XX:TieredStopAtLevel=1\"],"
            + " trusted = ["
            + (trusted ? "\"" + sha + "\"" : "")
            + "] }";
    WorkerArchive.lendTo(directory);
    bench = new ProcessFixture(directory, HostSettings.from(ConfigFactory.parseString(config)));
    jar = bench.blobs.put(bytes);
  }

  @AfterEach
  void end() {
    bench.close();
  }

  private String all(BodyEnded ended) {
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    return bench.stdout();
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void aMovedRunSaysAndReturnsWhatAnUnmovedRunDoes(boolean trusted) throws Exception {
    begin(trusted);
    bench.start(HostSpecs.java(jar, Programs.Walk.class, "400"), null);
    bench.await(BodyStarted.class);
    BodyEnded plain = bench.await(BodyEnded.class);
    String expected = all(plain);
    assertThat(plain.exit()).isEqualTo(Exit.code(3));
    assertThat(expected).startsWith("walks 400\n").contains("ends at ");
    bench.log.clear();
    Path until = directory.resolve("until");
    JobSpec spec = HostSpecs.java(jar, Programs.Walk.class, "400", until.toString());
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    bench.await(BodyCheckpointed.class);
    process.tell(new ProcessCommand.Pause(true));
    bench.await(BodyPaused.class);
    process.tell(new ProcessCommand.Resume());
    process.tell(new ProcessCommand.Pause(true));
    Image image = bench.await(BodyPaused.class).image();
    assertThat(image.format()).isEqualTo("java/1");
    assertThat(image.stdout()).isEqualTo(bench.stdout().length());
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    bench.await(BodyEnded.class);
    Files.createFile(until);
    bench.start(spec, image);
    bench.await(BodyStarted.class);
    BodyEnded moved = bench.await(BodyEnded.class);
    assertThat(moved.exit()).isEqualTo(plain.exit());
    assertThat(all(moved)).isEqualTo(expected);
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void anImageWithAFlippedBitIsRefusedAndThrownAway(boolean trusted) throws Exception {
    begin(trusted);
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.java(jar, Programs.Walk.class, "400000"), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = bench.await(BodyPaused.class).image();
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    bench.await(BodyEnded.class);
    Path file = bench.blobs.path(image.blob().sha256());
    byte[] bytes = Files.readAllBytes(file);
    // Corrupt the last byte of a number, so that the state would still deserialize but be wrong.
    bytes[bytes.length - 1] ^= 1;
    Files.write(file, bytes);
    bench.start(HostSpecs.java(jar, Programs.Walk.class, "400000"), image);
    BodyFailedToStart refused = bench.await(BodyFailedToStart.class);
    assertThat(refused.code()).isEqualTo(RefusalCode.NO_IMAGE);
    assertThat(refused.why()).contains("does not match its name");
    assertThat(bench.blobs.has(image.blob().sha256())).isFalse();
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void whatGoesWrongIsSaidInItsStandardError(boolean trusted) throws Exception {
    begin(trusted);
    bench.start(HostSpecs.java(jar, Programs.Fails.class), null);
    bench.await(BodyStarted.class);
    BodyEnded failed = bench.await(BodyEnded.class);
    all(failed);
    assertThat(failed.exit()).isEqualTo(Exit.code(1));
    assertThat(bench.stderr())
        .startsWith("java.lang.IllegalStateException: the third step fails")
        .contains("Programs$Fails.step")
        .doesNotContain("dev.mosey.program.worker");
    bench.log.clear();
    bench.start(HostSpecs.java(jar, "example.Nowhere"), null);
    BodyEnded missing = bench.await(BodyEnded.class);
    all(missing);
    assertThat(missing.exit()).isEqualTo(Exit.code(126));
    assertThat(bench.stderr()).isEqualTo("mosey: class example.Nowhere is not in the jar\n");
    bench.log.clear();
    bench.start(HostSpecs.java(jar, Programs.NoProgram.class), null);
    BodyEnded none = bench.await(BodyEnded.class);
    all(none);
    assertThat(none.exit()).isEqualTo(Exit.code(126));
    assertThat(bench.stderr()).contains("does not implement dev.mosey.program.Program");
  }

  @ParameterizedTest(name = "trusted={0}")
  @ValueSource(booleans = {false, true})
  void aStateThatCannotBeWrittenStaysAndSaysSo(boolean trusted) throws Exception {
    begin(trusted);
    ActorRef<ProcessCommand> process = bench.start(HostSpecs.java(jar, Programs.Stuck.class), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    assertThat(bench.await(BodyPauseFailed.class).why())
        .startsWith("cannot serialize the state dev.mosey.node.host.Programs$Stuck$StuckState: ")
        .doesNotContain("\n");
    process.tell(new ProcessCommand.Kill(ExitReasons.CANCELLED));
    assertThat(bench.await(BodyEnded.class).exit())
        .isEqualTo(Exit.signal(9).withReason(ExitReasons.CANCELLED));
  }

  @Test
  void whatKeepsTheStreamsThatItFoundIsHeardAlsoWhereItWasLoadedBeforehand() throws Exception {
    begin(false);
    JobSpec spec = HostSpecs.java(jar, Programs.Loud.class);
    for (String worker : List.of("new", "idle")) {
      bench.log.clear();
      bench.start(spec, null);
      BodyEnded ended = bench.await(BodyEnded.class);
      assertThat(all(ended)).as(worker).isEqualTo("loaded\nstep 0\nstep 1\n");
      assertThat(bench.stderr()).as(worker).isEqualTo("said 0\nsaid 1\n");
      bench.bodies.warm(ProcessFixture.ID, spec).toCompletableFuture().get(60, TimeUnit.SECONDS);
    }
  }

  @Test
  void whatCouldNotBeLoadedBeforehandIsLoadedAgainAndSaysSoOnce() throws Exception {
    begin(false);
    JobSpec spec = HostSpecs.java(jar, Programs.Broken.class);
    bench.bodies.warm(ProcessFixture.ID, spec).toCompletableFuture().get(60, TimeUnit.SECONDS);
    bench.start(spec, null);
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(all(ended)).isEqualTo("loading\n");
    assertThat(bench.stderr())
        .contains(
            "cannot load class dev.mosey.node.host.Programs$Broken: ExceptionInInitializerError")
        .startsWith("mosey: ");
    assertThat(ended.exit()).isEqualTo(Exit.code(126));
  }

  private Image imageOf(Path trace) throws Exception {
    ActorRef<ProcessCommand> process =
        bench.start(HostSpecs.java(jar, Programs.Traced.class, trace.toString()), null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = bench.await(BodyPaused.class).image();
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    bench.await(BodyEnded.class);
    assertThat(trace).hasContent("x");
    return image;
  }

  /**
   * Prefetches one image, resumes the program from another (or the same) and runs it to completion.
   */
  private void goOn(Image from, Image readAhead, Path trace) throws Exception {
    JobSpec spec = HostSpecs.java(jar, Programs.Traced.class, trace.toString());
    bench.bodies.warm(ProcessFixture.ID, spec).toCompletableFuture().get(60, TimeUnit.SECONDS);
    bench.bodies.readAhead(ProcessFixture.ID, readAhead);
    bench.start(spec, from);
    bench.await(BodyStarted.class);
    Files.createFile(Path.of(trace + ".end"));
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(0));
  }

  @Test
  void anImageThatWasReadAheadIsNotReadAgain() throws Exception {
    begin(false);
    Path trace = directory.resolve("trace");
    Image image = imageOf(trace);
    goOn(image, image, trace);
    assertThat(trace).as("created once, deserialized once").hasContent("xx");
  }

  @Test
  void whoWaitsForAWorkerAndItsReadingWaitsForBoth() throws Exception {
    begin(false);
    Path trace = directory.resolve("trace");
    Image image = imageOf(trace);
    bench
        .bodies
        .warm(ProcessFixture.ID, HostSpecs.java(jar, Programs.Traced.class, trace.toString()))
        .thenCompose(warm -> bench.bodies.readAhead(ProcessFixture.ID, image))
        .toCompletableFuture()
        .get(60, TimeUnit.SECONDS);
    assertThat(trace).hasContent("xx");
  }

  @Test
  void itGoesOnFromWhatItIsGivenWhateverWasReadAhead() throws Exception {
    begin(false);
    Path other = directory.resolve("other");
    Path trace = directory.resolve("trace");
    Image wrong = imageOf(other);
    goOn(imageOf(trace), wrong, trace);
    assertThat(trace).hasContent("xx");
    assertThat(other).as("prefetched but unused").hasContent("xx");
  }
}
