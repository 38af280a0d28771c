package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.HostSpecs;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadStartFailed;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests staging of input and result files under the real keeper. */
class WorkDirectoryTest {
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

  private Blob storeInputs() throws IOException {
    Path data = Files.createDirectories(directory.resolve("given/data"));
    Files.writeString(data.resolve("words"), "hello\n");
    try (InputStream image = DirectoryImage.pack(data.getParent(), DirectoryImage.Bounds.ANY)) {
      return fixture.blobs.put(image);
    }
  }

  private WorkloadExited runToCompletion(JobSpec spec) {
    fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    return fixture.await(WorkloadExited.class);
  }

  private List<String> listFiles(Image image) throws IOException {
    Path unpackDirectory = Files.createTempDirectory(directory, "unpacked");
    try (InputStream bytes = fixture.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, unpackDirectory, DirectoryImage.Bounds.ANY);
    }
    try (Stream<Path> files = Files.walk(unpackDirectory)) {
      return files
          .filter(Files::isRegularFile)
          .map(file -> unpackDirectory.relativize(file) + "=" + content(file))
          .sorted()
          .toList();
    }
  }

  private static String content(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void stagesInputsAndCollectsMatchingResultsPerAttempt() throws IOException {
    JobSpec spec =
        HostSpecs.staged(
            storeInputs(),
            List.of("plots/*.txt", "all", "missing*"),
            "[ \"$(ls -A)\" = data ] && mkdir -p plots/deep all/of/it &&"
                + " tr a-z A-Z <data/words >plots/a.txt && echo no >plots/b.log &&"
                + " echo no >plots/deep/c.txt && echo $MOSEY_INCARNATION >all/of/it/d");
    for (int incarnation = 1; incarnation <= 2; incarnation++) {
      WorkloadExited exitEvent = runToCompletion(spec);
      assertThat(exitEvent.exit()).isEqualTo(Exit.code(0).without(List.of("missing*")));
      assertThat(exitEvent.files().at()).isEqualTo(ProcessFixture.SELF.node());
      assertThat(listFiles(exitEvent.files()))
          .containsExactly("all/of/it/d=" + incarnation, "plots/a.txt=HELLO");
    }
  }

  @Test
  void failsTaskWhenResultsCannotBeStored() throws IOException {
    JobSpec symlinkSpec = HostSpecs.staged(null, List.of("out"), "ln -s /etc/passwd out");
    WorkloadExited exitEvent = runToCompletion(symlinkSpec);
    assertThat(exitEvent.exit())
        .isEqualTo(
            Exit.code(125)
                .withReason(
                    ExitReasons.resultsNotStored(
                        "symbolic link out points outside the directory")));
    assertThat(exitEvent.files()).isNull();
    WorkloadExited failedRun =
        runToCompletion(HostSpecs.staged(null, List.of("out"), "echo half >out; exit 3"));
    assertThat(failedRun.exit()).isEqualTo(Exit.code(3));
    assertThat(listFiles(failedRun.files())).containsExactly("out=half");
  }

  @ParameterizedTest
  @ValueSource(strings = {"all/*", "all"})
  void rejectsResultFileNamesThatAreNotUtf8(String pattern) {
    String script =
        "mkdir all; for c in 351 352; do echo $c >\"$(printf \"all/caf\\\\$c.txt\")\"; done;"
            + " [ $(ls all | wc -l) = 2 ]";
    WorkloadExited exitEvent = runToCompletion(HostSpecs.staged(null, List.of(pattern), script));
    assertThat(exitEvent.exit().code()).isEqualTo(125);
    assertThat(exitEvent.exit().why())
        .startsWith(ExitReasons.resultsNotStored("file name ").text())
        .contains("caf")
        .endsWith(".txt is not valid UTF-8");
    assertThat(exitEvent.files()).isNull();
  }

  @Test
  void refusesStartWhenInputImageIsInvalid() {
    Blob invalidImage = fixture.blobs.put("hello".getBytes(StandardCharsets.UTF_8));
    fixture.start(HostSpecs.staged(invalidImage, List.of(), "true"), null);
    assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
  }

  @Test
  void collectsResultsAfterHandoverWithoutRerunningTask() throws IOException {
    Path workDirectory = Files.createDirectories(directory.resolve("processes/alpha.17-1/work"));
    Files.writeString(workDirectory.resolve("out"), "made before");
    fixture.adopt(
        HostSpecs.staged(null, List.of("out"), "echo again >out"),
        new HostHandoverState.WorkloadState(0, 0, 7, Exit.code(4), true, 0, 0, 0, null, 0, null));
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(4));
    assertThat(listFiles(exitEvent.files())).containsExactly("out=made before");
  }
}
