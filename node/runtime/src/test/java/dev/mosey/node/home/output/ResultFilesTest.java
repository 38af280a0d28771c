package dev.mosey.node.home.output;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.ConditionWait;
import dev.mosey.node.home.FakeHost;
import dev.mosey.node.home.HomeDependencies;
import dev.mosey.node.home.SpecVariants;
import dev.mosey.node.home.TestHome;
import dev.mosey.node.home.TestSettings;
import dev.mosey.node.stream.FakeBlobStore;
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
  private static final Staging STAGING = new Staging(null, List.of("result"));

  @TempDir Path directory;
  private Path submitDirectory;
  private FakeBlobStore hostBlobs;
  private Image resultImage;

  @BeforeEach
  void createResultsOnHost() throws IOException {
    submitDirectory = Files.createDirectory(directory.resolve("from"));
    hostBlobs = new FakeBlobStore(directory.resolve("host"));
    Path taskDirectory = Files.createDirectory(directory.resolve("left"));
    Files.writeString(taskDirectory.resolve("result"), "42");
    try (InputStream image = DirectoryImage.pack(taskDirectory, DirectoryImage.Bounds.ANY)) {
      Blob blob = hostBlobs.put(image);
      resultImage = new Image(blob, DirectoryImage.FORMAT, NodeName.of("beta"), 0, 0, 1);
    }
  }

  private static GuestState exitedState(Image resultImage) {
    return new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 1, 2, resultImage);
  }

  /** Starts a home whose blob fetches block until {@code fetchGate} completes. */
  private TestHome startHome(CompletableFuture<Void> fetchGate) {
    return startHome(fetchGate, UnaryOperator.identity());
  }

  private TestHome startHome(
      CompletableFuture<Void> fetchGate, UnaryOperator<HomeDependencies> customizer) {
    return new TestHome(
        directory.resolve("data"),
        TestSettings.with(settings -> settings.snapshotRecords(10).shortExitDeferral()),
        dependencies ->
            TestSettings.withFetcher(
                customizer.apply(dependencies),
                (sources, blob) ->
                    fetchGate.thenApply(ignored -> {
                      try (InputStream bytes = hostBlobs.open(blob.sha256())) {
                        return dependencies.blobs().put(bytes);
                      } catch (IOException e) {
                        throw new AssertionError(e);
                      }
                    })));
  }

  private static ProcessId startJob(TestHome home, FakeHost host, JobSpec spec) {
    home.awaitOpen();
    home.placeOn(host.id());
    JobId job = home.submit(spec);
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    return job.process(ProcessId.SINGLE);
  }

  private static JobView awaitHistoryRow(TestHome home, ProcessId processId) {
    ConditionWait.until(() -> home.history().find(processId).isPresent());
    return home.history().find(processId).get();
  }

  @Test
  void defersExitUntilResultFilesArriveWithoutBlockingOtherTasks() {
    CompletableFuture<Void> fetchGate = new CompletableFuture<>();
    try (TestHome home = startHome(fetchGate)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId deferredTask =
          startJob(
              home,
              beta,
              SpecVariants.withStagingAndNotify(spec("x"), submitDirectory, STAGING, null));
      ProcessId otherTask = startJob(home, beta, spec("true"));
      beta.setState(deferredTask, exitedState(resultImage));
      beta.reportExit(otherTask, Exit.code(3), OutputEnds.NONE);
      ConditionWait.until(() -> home.stateOf(otherTask.jobId()).equals("failed"));
      assertThat(home.stateOf(deferredTask.jobId())).isEqualTo("running");
      assertThat(submitDirectory).isEmptyDirectory();

      fetchGate.complete(null);
      ConditionWait.until(() -> {
        beta.report();
        return home.stateOf(deferredTask.jobId()).equals("done");
      });
      assertThat(awaitHistoryRow(home, deferredTask))
          .returns(null, JobView::note)
          .returns(null, JobView::files);
      assertThat(submitDirectory.resolve("result")).hasContent("42");
    }
  }

  @Test
  void retainsResultFilesAtHomeWhenDestinationIsMissing() throws IOException {
    Files.delete(submitDirectory);
    try (TestHome home = startHome(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId =
          startJob(
              home,
              beta,
              SpecVariants.withStagingAndNotify(spec("x"), submitDirectory, STAGING, null));
      beta.setState(processId, exitedState(resultImage));
      beta.report();
      assertThat(awaitHistoryRow(home, processId))
          .returns("failed", JobView::state)
          .returns(resultImage.blob(), JobView::files)
          .returns(
              "cannot copy the result files to "
                  + submitDirectory
                  + ": no such directory; run 'mosq logs alpha.1 --to DIR' to fetch them",
              JobView::note);

      Blob unreferencedBlob = home.store.blobs().put(new byte[] {1, 2, 3});
      ConditionWait.until(() -> {
        home.submit(spec("true"));
        return !home.store.blobs().has(unreferencedBlob.sha256());
      });
      assertThat(home.store.blobs().has(resultImage.blob().sha256())).isTrue();
    }
  }

  @Test
  void missingDestinationIsNotFailureWhenClientCollectsFiles() throws IOException {
    Files.delete(submitDirectory);
    Staging clientCollectedStaging = new Staging(null, List.of("result"), null, true);
    try (TestHome home = startHome(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId =
          startJob(
              home,
              beta,
              SpecVariants.withStagingAndNotify(
                  spec("x"), submitDirectory, clientCollectedStaging, null));
      beta.setState(processId, exitedState(resultImage));
      beta.report();
      assertThat(awaitHistoryRow(home, processId))
          .returns("done", JobView::state)
          .returns(resultImage.blob(), JobView::files)
          .returns(null, JobView::note);
    }
  }

  @Test
  void deliversFinishedFilesEarlyAndRemovesFilesDeletedLater() throws IOException {
    Path taskDirectory = Files.createDirectory(directory.resolve("made"));
    Files.writeString(taskDirectory.resolve("result"), "4");
    Files.writeString(taskDirectory.resolve("result.draft"), "?");
    Blob earlyBlob;
    try (InputStream image = DirectoryImage.pack(taskDirectory, DirectoryImage.Bounds.ANY)) {
      earlyBlob = hostBlobs.put(image);
    }
    FinishedResults.ResultImage earlyResults =
        new FinishedResults.ResultImage(NodeName.of("beta"), earlyBlob);
    UnaryOperator<HomeDependencies> withEarlyResults =
        dependencies ->
            TestSettings.withResults(
                dependencies,
                (processId, user, after) ->
                    CompletableFuture.completedFuture(
                        after == null ? Optional.of(earlyResults) : Optional.empty()));
    try (TestHome home = startHome(CompletableFuture.completedFuture(null), withEarlyResults)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId =
          startJob(
              home,
              beta,
              SpecVariants.withStagingAndNotify(spec("x"), submitDirectory, STAGING, null));
      home.skewMillis.addAndGet(5_000);
      ConditionWait.until(() -> Files.exists(submitDirectory.resolve("result.draft")));
      ConditionWait.until(() -> Files.exists(submitDirectory.resolve("result")));
      assertThat(submitDirectory.resolve("result")).hasContent("4");
      assertThat(home.stateOf(processId.jobId())).isEqualTo("running");
      beta.setState(processId, exitedState(resultImage));
      beta.report();
      assertThat(awaitHistoryRow(home, processId)).returns("done", JobView::state);
      assertThat(submitDirectory.resolve("result")).hasContent("42");
      assertThat(submitDirectory.toFile().list()).containsExactly("result");
    }
  }

  @Test
  void arrayRowNamesTaskWhoseResultFilesCouldNotBeCopied() throws IOException {
    try (TestHome home = startHome(CompletableFuture.completedFuture(null))) {
      FakeHost beta = home.addHost("beta", 1, false);
      JobSpec spec = spec(ArraySpec.parse("1-2"), "x");
      ProcessId array =
          startJob(
              home, beta, SpecVariants.withStagingAndNotify(spec, submitDirectory, STAGING, null));
      Files.createDirectories(submitDirectory.resolve("result/in/the/way"));
      for (int task = 1; task <= 2; task++) {
        beta.setState(
            new ProcessId(TestHome.ALPHA, 1, task), exitedState(task == 1 ? resultImage : null));
      }
      beta.report();
      assertThat(awaitHistoryRow(home, array).note())
          .startsWith(
              "task alpha.1.1: cannot copy the result files to " + submitDirectory + ": result: ");
      assertThat(awaitHistoryRow(home, new ProcessId(TestHome.ALPHA, 1, 1)).files())
          .isEqualTo(resultImage.blob());
      assertThat(awaitHistoryRow(home, new ProcessId(TestHome.ALPHA, 1, 2)).note()).isNull();
    }
  }
}
