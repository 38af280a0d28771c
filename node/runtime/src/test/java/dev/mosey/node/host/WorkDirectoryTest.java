package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyFailedToStart;
import dev.mosey.policy.host.HostInput.BodyStarted;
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
  private ProcessFixture bench;

  @BeforeEach
  void begin() {
    bench = new ProcessFixture(directory, HostSettings.defaults());
  }

  @AfterEach
  void end() {
    bench.close();
  }

  private Blob given() throws IOException {
    Path data = Files.createDirectories(directory.resolve("given/data"));
    Files.writeString(data.resolve("words"), "hello\n");
    try (InputStream image = DirectoryImage.pack(data.getParent(), DirectoryImage.Bounds.ANY)) {
      return bench.blobs.put(image);
    }
  }

  private BodyEnded runs(JobSpec spec) {
    bench.start(spec, null);
    bench.await(BodyStarted.class);
    return bench.await(BodyEnded.class);
  }

  private List<String> files(Image image) throws IOException {
    Path unpacked = Files.createTempDirectory(directory, "unpacked");
    try (InputStream bytes = bench.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, unpacked, DirectoryImage.Bounds.ANY);
    }
    try (Stream<Path> files = Files.walk(unpacked)) {
      return files
          .filter(Files::isRegularFile)
          .map(file -> unpacked.relativize(file) + "=" + content(file))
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
  void findsItsFilesAndLeavesWhatThePatternsNameAtEachStartAnew() throws IOException {
    JobSpec spec =
        HostSpecs.staged(
            given(),
            List.of("plots/*.txt", "all", "missing*"),
            "[ \"$(ls -A)\" = data ] && mkdir -p plots/deep all/of/it &&"
                + " tr a-z A-Z <data/words >plots/a.txt && echo no >plots/b.log &&"
                + " echo no >plots/deep/c.txt && echo $MOSEY_INCARNATION >all/of/it/d");
    for (int incarnation = 1; incarnation <= 2; incarnation++) {
      BodyEnded ended = runs(spec);
      assertThat(ended.exit()).isEqualTo(Exit.code(0).without(List.of("missing*")));
      assertThat(ended.files().at()).isEqualTo(ProcessFixture.SELF.node());
      assertThat(files(ended.files()))
          .containsExactly("all/of/it/d=" + incarnation, "plots/a.txt=HELLO");
    }
  }

  @Test
  void aProgramWhoseFilesCanNotBeKeptHasNotEndedWell() throws IOException {
    JobSpec links = HostSpecs.staged(null, List.of("out"), "ln -s /etc/passwd out");
    BodyEnded ended = runs(links);
    assertThat(ended.exit())
        .isEqualTo(
            Exit.code(125)
                .withReason(
                    ExitReasons.resultsNotStored(
                        "symbolic link out points outside the directory")));
    assertThat(ended.files()).isNull();
    BodyEnded fails = runs(HostSpecs.staged(null, List.of("out"), "echo half >out; exit 3"));
    assertThat(fails.exit()).isEqualTo(Exit.code(3));
    assertThat(files(fails.files())).containsExactly("out=half");
  }

  @ParameterizedTest
  @ValueSource(strings = {"all/*", "all"})
  void filesWhoseNamesAreNoTextAreRefusedAndNotLostOrRenamed(String pattern) {
    String script =
        "mkdir all; for c in 351 352; do echo $c >\"$(printf \"all/caf\\\\$c.txt\")\"; done;"
            + " [ $(ls all | wc -l) = 2 ]";
    BodyEnded ended = runs(HostSpecs.staged(null, List.of(pattern), script));
    assertThat(ended.exit().code()).isEqualTo(125);
    assertThat(ended.exit().why())
        .startsWith(ExitReasons.resultsNotStored("file name ").text())
        .contains("caf")
        .endsWith(".txt is not valid UTF-8");
    assertThat(ended.files()).isNull();
  }

  @Test
  void doesNotBeginWithoutItsFiles() {
    Blob noImage = bench.blobs.put("hello".getBytes(StandardCharsets.UTF_8));
    bench.start(HostSpecs.staged(noImage, List.of(), "true"), null);
    assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
  }

  @Test
  void whatHadEndedWhenItsDaemonWasReplacedIsPackedByTheNextAndNotRunAgain() throws IOException {
    Path work = Files.createDirectories(directory.resolve("processes/alpha.17-1/work"));
    Files.writeString(work.resolve("out"), "made before");
    bench.adopt(
        HostSpecs.staged(null, List.of("out"), "echo again >out"),
        new HostHandoverState.Kept(0, 0, 7, Exit.code(4), true, 0, 0, 0, null));
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.exit()).isEqualTo(Exit.code(4));
    assertThat(files(ended.files())).containsExactly("out=made before");
  }
}
