package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Kills the laptop, alpha, or the job's home, beta, at each step of an upload and of a return. */
@Tag("long")
class HandoverCrashIT {
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(2);

  /** Has enough files for each step to last a while. */
  private static final String CREATE_PROJECT =
      """
      mkdir -p $project/in; cd $project
      head -c 15M /dev/urandom | split -b 10K -d -a 4 - in/; echo old | tee consumed >edited
      cp -a ../$project ../$project-expected; cd ../$project-expected
      cp -r in out; rm consumed; echo new >edited
      """;

  /** The results appear at the very end, so that only the last return finds any. */
  private static final String SUBMIT =
      """
      cd $project; mosq submit --home beta --on gamma --key $project -- sh -ec '
        cp -r in ~/.out; mv ~/.out out; rm consumed; echo new >edited'
      """;

  private static TestMachines mosey;
  private static int projectCount;

  private final String project = "crash-" + ++projectCount;

  enum Step {
    STAGING,
    MERGING,
    MERGED
  }

  @BeforeAll
  static void start() {
    mosey = new TestMachines();
    // The first handover creates the directories that the tests watch.
    mosey.runOn("alpha", "mkdir first; cd first; mosq submit --home beta --wait true").ok();
  }

  @AfterAll
  static void stop() {
    if (mosey != null) {
      mosey.close();
    }
  }

  static Stream<Arguments> victimsAndSteps() {
    return Stream.of("alpha", "beta")
        .flatMap(victim -> Arrays.stream(Step.values()).map(step -> Arguments.of(victim, step)));
  }

  @ParameterizedTest
  @MethodSource("victimsAndSteps")
  void killedUploadLosesNothing(String victim, Step step) throws InterruptedException {
    Path copy = helperDirectory("beta", "copies-1");
    onLaptop(CREATE_PROJECT).ok();
    CompletableFuture<CommandResult> submission =
        CompletableFuture.supplyAsync(() -> onLaptop(SUBMIT), Thread.ofPlatform()::start);
    awaitStep(() -> hasStagedFiles(copy));
    if (step != Step.STAGING) {
      awaitStep(() -> Files.exists(copy.resolve("intent")));
    }
    if (step == Step.MERGED) {
      awaitStep(() -> Files.notExists(copy.resolve("intent")));
    }
    mosey.powerOff(victim);
    mosey.powerOn(victim);
    CommandResult interrupted = submission.join();

    String id = onLaptop(SUBMIT).ok().line();
    assertThat(interrupted.out()).isIn("", id + "\n");
    assertEqualsLocalRun(id);
  }

  @ParameterizedTest
  @MethodSource("victimsAndSteps")
  void killedReturnLosesNothing(String victim, Step step) throws InterruptedException {
    Path results = helperDirectory("alpha", "results-1");
    onLaptop(CREATE_PROJECT).ok();
    String id = onLaptop(SUBMIT).ok().line();
    Path out = mosey.homeFile("alpha", project + "/out");
    awaitStep(
        switch (step) {
          case STAGING -> () -> hasStagedFiles(results);
          case MERGING -> () -> Files.exists(out.resolve("0000"));
          case MERGED -> () -> Files.exists(out.resolve("1535"));
        });
    mosey.powerOff(victim);
    mosey.powerOn(victim);

    assertEqualsLocalRun(id);
  }

  private CommandResult onLaptop(String script) {
    return mosey.runOn("alpha", "set -e; project=" + project + "; " + script);
  }

  private void assertEqualsLocalRun(String id) {
    assertThat(onLaptop("mosq wait " + id).ok().err()).doesNotContain("differs", "was kept");
    onLaptop("diff -r $project $project-expected >&2").ok();
  }

  private static Path helperDirectory(String machine, String kind) {
    return mosey.homeFile(
        machine, mosey.runOn(machine, "ls -d $(find . -name " + kind + " -prune)/*").ok().line());
  }

  private static boolean hasStagedFiles(Path directory) {
    File incoming = directory.resolve("incoming").toFile();
    return Objects.requireNonNullElse(incoming.list(), new String[0]).length > 100;
  }

  private static void awaitStep(BooleanSupplier hasBegun) throws InterruptedException {
    long startNanos = System.nanoTime();
    while (!hasBegun.getAsBoolean()) {
      assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(STEP_TIMEOUT);
      // sleeps because the usual interval between polls is longer than a step
      Thread.sleep(2);
    }
  }
}
