package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.stream.FileBlobs;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Staging;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the delivery of a task's result files from the host to the submit directory. */
class ResultFilesTest {
  private static final Staging RESULT = new Staging(null, List.of("result"));

  @TempDir Path directory;
  private Path from;
  private FileBlobs atHost;
  private Image files;

  @BeforeEach
  void aHostHasThem() throws IOException {
    from = Files.createDirectory(directory.resolve("from"));
    atHost = new FileBlobs(directory.resolve("host"));
    Path left = Files.createDirectory(directory.resolve("left"));
    Files.writeString(left.resolve("result"), "42");
    try (InputStream image = DirectoryImage.pack(left, DirectoryImage.Bounds.ANY)) {
      Blob blob = atHost.put(image);
      files = new Image(blob, DirectoryImage.FORMAT, NodeName.of("beta"), 0, 0, 1);
    }
  }

  private static GuestState ended(Image files) {
    return new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 1, 2, files);
  }

  /** Starts a home whose blob fetches block until {@code arrival} completes. */
  private TestHome home(CompletableFuture<Void> arrival) {
    return home(arrival, UnaryOperator.identity());
  }

  private TestHome home(CompletableFuture<Void> arrival, UnaryOperator<HomeDependencies> change) {
    return new TestHome(
        directory.resolve("data"),
        TestSettings.with(settings -> settings.snapshotRecords(10).impatient()),
        parts ->
            TestSettings.withFetcher(
                change.apply(parts),
                (at, blob) ->
                    arrival.thenApply(
                        now -> {
                          try (InputStream bytes = atHost.open(blob.sha256())) {
                            return parts.blobs().put(bytes);
                          } catch (IOException e) {
                            throw new AssertionError(e);
                          }
                        })));
  }

  private static ProcessId run(TestHome home, FakeHost host, JobSpec spec) {
    home.awaitOpen();
    home.placeAt(host.id());
    JobId job = home.submit(spec);
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    return job.process(ProcessId.SINGLE);
  }

  private static JobView row(TestHome home, ProcessId process) {
    ConditionWait.until(() -> home.history().find(process).isPresent());
    return home.history().find(process).get();
  }

  @Test
  void anEndIsRecordedOnlyWhenItsFilesAreHereAndHoldsUpNoOther() {
    CompletableFuture<Void> arrival = new CompletableFuture<>();
    try (TestHome home = home(arrival)) {
      FakeHost beta = home.host("beta", 1, false);
      ProcessId waits = run(home, beta, SpecVariants.withAfterwards(spec("x"), from, RESULT, null));
      ProcessId other = run(home, beta, spec("true"));
      beta.set(waits, ended(files));
      beta.end(other, Exit.code(3), OutputEnds.NONE);
      ConditionWait.until(() -> home.stateOf(other.jobId()).equals("failed"));
      assertThat(home.stateOf(waits.jobId())).isEqualTo("running");
      assertThat(from).isEmptyDirectory();

      arrival.complete(null);
      ConditionWait.until(
          () -> {
            beta.report();
            return home.stateOf(waits.jobId()).equals("done");
          });
      assertThat(row(home, waits)).returns(null, JobView::note).returns(null, JobView::files);
      assertThat(from.resolve("result")).hasContent("42");
    }
  }

  @Test
  void whatHasNoPlaceWaitsAtItsHomeAndIsSweptAwayByNobody() throws IOException {
    Files.delete(from);
    try (TestHome home = home(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.host("beta", 1, false);
      ProcessId process =
          run(home, beta, SpecVariants.withAfterwards(spec("x"), from, RESULT, null));
      beta.set(process, ended(files));
      beta.report();
      assertThat(row(home, process))
          .returns("failed", JobView::state)
          .returns(files.blob(), JobView::files)
          .returns(
              "cannot copy the result files to "
                  + from
                  + ": no such directory; run 'mosq logs alpha.1 --to DIR' to fetch them",
              JobView::note);

      Blob unnamed = home.store.blobs().put(new byte[] {1, 2, 3});
      ConditionWait.until(
          () -> {
            home.submit(spec("true"));
            return !home.store.blobs().has(unnamed.sha256());
          });
      assertThat(home.store.blobs().has(files.blob().sha256())).isTrue();
    }
  }

  @Test
  void whereSomebodyComesForThemItIsNoFailureThatTheyHaveNoPlace() throws IOException {
    Files.delete(from);
    Staging collected = new Staging(null, List.of("result"), null, true);
    try (TestHome home = home(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.host("beta", 1, false);
      ProcessId process =
          run(home, beta, SpecVariants.withAfterwards(spec("x"), from, collected, null));
      beta.set(process, ended(files));
      beta.report();
      assertThat(row(home, process))
          .returns("done", JobView::state)
          .returns(files.blob(), JobView::files)
          .returns(null, JobView::note);
    }
  }

  @Test
  void whatIsFinishedComesEarlyAndGoesAgainIfTheProgramDeletesIt() throws IOException {
    Path made = Files.createDirectory(directory.resolve("made"));
    Files.writeString(made.resolve("result"), "4");
    Files.writeString(made.resolve("result.draft"), "?");
    Blob early;
    try (InputStream image = DirectoryImage.pack(made, DirectoryImage.Bounds.ANY)) {
      early = atHost.put(image);
    }
    FinishedResults.Found found = new FinishedResults.Found(NodeName.of("beta"), early);
    UnaryOperator<HomeDependencies> finished =
        parts ->
            TestSettings.withResults(
                parts,
                (process, user, after) ->
                    CompletableFuture.completedFuture(
                        after == null ? Optional.of(found) : Optional.empty()));
    try (TestHome home = home(CompletableFuture.completedFuture(null), finished)) {
      FakeHost beta = home.host("beta", 1, false);
      ProcessId process =
          run(home, beta, SpecVariants.withAfterwards(spec("x"), from, RESULT, null));
      home.skewMillis.addAndGet(5_000);
      ConditionWait.until(() -> Files.exists(from.resolve("result.draft")));
      ConditionWait.until(() -> Files.exists(from.resolve("result")));
      assertThat(from.resolve("result")).hasContent("4");
      assertThat(home.stateOf(process.jobId())).isEqualTo("running");
      beta.set(process, ended(files));
      beta.report();
      assertThat(row(home, process)).returns("done", JobView::state);
      assertThat(from.resolve("result")).hasContent("42");
      assertThat(from.toFile().list()).containsExactly("result");
    }
  }

  @Test
  void theFilesOfAnArrayComeTogetherInOneDirectoryAndItsRowSaysWhichDidNot() throws IOException {
    try (TestHome home = home(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.host("beta", 1, false);
      JobSpec spec = spec(ArraySpec.parse("1-2"), "x");
      ProcessId array = run(home, beta, SpecVariants.withAfterwards(spec, from, RESULT, null));
      Files.createDirectories(from.resolve("result/in/the/way"));
      for (int task = 1; task <= 2; task++) {
        beta.set(new ProcessId(TestHome.ALPHA, 1, task), ended(task == 1 ? files : null));
      }
      beta.report();
      assertThat(row(home, array).note())
          .startsWith("task alpha.1.1: cannot copy the result files to " + from + ": result: ");
      assertThat(row(home, new ProcessId(TestHome.ALPHA, 1, 1)).files()).isEqualTo(files.blob());
      assertThat(row(home, new ProcessId(TestHome.ALPHA, 1, 2)).note()).isNull();
    }
  }
}
