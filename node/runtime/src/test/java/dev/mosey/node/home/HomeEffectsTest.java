package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.TaskNumber;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HomeEffectsTest {
  private static final HomeSettings FREQUENT_SWEEPS =
      TestSettings.with(settings -> settings.sweepAfter(Duration.ofMillis(100)));

  @TempDir Path directory;

  @Test
  void sendsEachTaskMatchingEntryLine() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(List.of("one", "zwei\n2", "trois")));
      home.placeOn(beta.id());
      home.submit(SpecVariants.withEntries(spec(ArraySpec.parse("10-30:10"), "echo", "{}"), lines));

      ConditionWait.until(() -> beta.guests().size() == 3);
      assertThat(
              beta.receivedOrders().stream()
                  .filter(Order.Start.class::isInstance)
                  .map(order -> ((Order.Start) order).entry())
                  .distinct())
          .containsExactly("one", "zwei\n2", "trois");
    }
  }

  /** Each task is sent as a single-task job, so that hosts of every version can run it. */
  @Test
  void sendsPerTaskCommandToHost() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob commands =
          home.store.blobs().put(Json.bytes(List.of(List.of("echo", "{}"), List.of("ls", "b"))));
      home.placeOn(beta.id());
      JobSpec spec = SpecVariants.withEntries(spec(ArraySpec.parse("3,7"), "x"), commands);
      JobId job = home.submit(spec);

      ConditionWait.until(() -> beta.guests().size() == 2);
      assertThat(beta.commands())
          .containsOnly(
              Map.entry(job.process(3), List.of("echo", "{}")),
              Map.entry(job.process(7), List.of("ls", "b")));
      assertThat(beta.spec(job.number()).array()).isNull();
    }
  }

  @Test
  void fetchesCheckpointAndResumesTaskOnAnotherHost() {
    AtomicInteger fetches = new AtomicInteger();
    byte[] bytes = "the state".getBytes(StandardCharsets.UTF_8);
    try (TestHome home =
        new TestHome(
            directory,
            TestHome.SETTINGS,
            dependencies ->
                TestSettings.withFetcher(
                    dependencies,
                    (sources, blob) -> {
                      fetches.incrementAndGet();
                      assertThat(sources).containsExactly(NodeName.of("beta"));
                      return CompletableFuture.completedFuture(dependencies.blobs().put(bytes));
                    }))) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> beta.guests().size() == 1);
      ProcessId processId = job.process(ProcessId.SINGLE);
      Image image = new Image(blobOf(bytes), "directory/1", NodeName.of("beta"), 0, 0, 1_000);
      beta.setState(processId, new GuestState.Running(1, null));
      beta.report();
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      long recordsBefore = home.journal.recordCount.get();
      beta.setState(processId, new GuestState.Running(1, image));
      beta.report();
      ConditionWait.until(() -> home.journal.recordCount.get() > recordsBefore);
      assertThat(fetches.get()).isEqualTo(1);

      FakeHost gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());
      // A report from a newer session proves that no task of the previous session is still running.
      assertThat(home.store.blobs().has(image.blob().sha256())).isTrue();
      ConditionWait.until(() -> {
        home.addHost("beta", 2, false);
        return gamma.guests().size() == 1;
      });

      Order.Start start =
          gamma.receivedOrders().stream()
              .filter(Order.Start.class::isInstance)
              .map(Order.Start.class::cast)
              .findFirst()
              .get();
      assertThat(start.incarnation()).isEqualTo(2);
      assertThat(start.image().blob()).isEqualTo(image.blob());
      assertThat(start.image().at()).isEqualTo(TestHome.ALPHA);
    }
  }

  @Test
  void pollsRemoteDependencyUntilJobFinishes() {
    AtomicInteger queryCount = new AtomicInteger();
    CompletableFuture<Void> seenWaiting = new CompletableFuture<>();
    JobId remoteJob = JobId.parse("beta.5");
    try (TestHome home =
        new TestHome(
            directory,
            TestHome.SETTINGS,
            dependencies ->
                TestSettings.withRemoteDependencies(
                    dependencies,
                    job -> {
                      assertThat(job).isEqualTo(remoteJob);
                      return switch (queryCount.incrementAndGet()) {
                        case 1 -> CompletableFuture.failedFuture(new RuntimeException("away"));
                        case 2 -> throw new IllegalStateException("there is no such node");
                        default ->
                            seenWaiting.thenApply(_ ->
                                Optional.of(
                                    new BooksCommand.DependencyEnded(
                                        job, null, List.of(Run.of(0)), List.of())));
                      };
                    }))) {
      FakeHost gamma = home.addHost("gamma", 1, true);
      home.awaitOpen();
      home.placeOn(gamma.id());
      JobId job =
          home.submit(
              SpecVariants.withDependency(spec("true"), new After(After.Kind.OK, remoteJob)));
      assertThat(home.stateOf(job)).isEqualTo("waiting");
      seenWaiting.complete(null);

      ConditionWait.until(() -> home.stateOf(job).equals("done"));
      assertThat(queryCount.get()).isEqualTo(3);
    }
  }

  @Test
  void opensRestoredRecordsWithNewEpoch() {
    AtomicInteger epochRaises = new AtomicInteger();
    try (TestHome home = new TestHome(directory)) {
      assertThat(home.awaitOpen().epoch()).isEqualTo(1);
    }
    try (TestHome home =
        new TestHome(
            directory,
            TestHome.SETTINGS,
            dependencies ->
                TestSettings.withRestoredStore(dependencies, epochRaises::incrementAndGet))) {
      assertThat(home.awaitOpen().epoch()).isGreaterThan(1_700_000_000L);
      assertThat(epochRaises.get()).isEqualTo(1);
    }
  }

  @Test
  void requeuesTaskWhenLeaseExpires() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      home.stopClock();
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      FakeHost gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());

      home.skewMillis.addAndGet(9_000);
      home.find(job);
      assertThat(gamma.guests()).isEmpty();
      home.skewMillis.addAndGet(2_000);
      home.startClock();

      ConditionWait.until(() -> gamma.guests().size() == 1);
      assertThat(gamma.guests().getFirst().incarnation()).isEqualTo(2);
    }
  }

  @Test
  void cancelsRunningAndPendingJobs() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId runningJob = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(runningJob).equals("running"));
      home.placeOn(null);
      JobId pendingJob = home.submit(spec("true"));

      assertThat(home.execute(new BooksCommand.Cancel(runningJob.number(), null, "ann")))
          .isInstanceOf(BooksReply.Done.class);
      assertThat(home.execute(new BooksCommand.Cancel(pendingJob.number(), null, "ann")))
          .isInstanceOf(BooksReply.Done.class);

      ConditionWait.until(() -> home.stateOf(runningJob).equals("cancelled"));
      assertThat(home.stateOf(pendingJob)).isEqualTo("cancelled");
    }
  }

  @Test
  void sweepsUnreferencedBlobsButKeepsReferencedBlobsAndOutput() {
    HomeSettings frequentSnapshots = TestSettings.with(settings -> settings.snapshotRecords(10));
    try (TestHome home = new TestHome(directory, frequentSnapshots, dependencies -> dependencies)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob referencedBlob = home.store.blobs().put(Json.bytes(List.of("line")));
      home.submit(SpecVariants.withEntries(spec("true"), referencedBlob));
      Blob unreferencedBlob = home.store.blobs().put(new byte[] {1, 2, 3});
      home.placeOn(beta.id());
      ProcessId processId = home.submit(spec("true")).process(ProcessId.SINGLE);
      ConditionWait.until(() -> beta.guests().size() == 2);
      beta.sendOutput(processId, 1, 1, 0, "hello");
      ConditionWait.until(() -> !beta.outputAcks().isEmpty());
      beta.reportExit(processId, Exit.code(0), new OutputEnds(5, 0));
      ConditionWait.until(() -> home.history().contains(processId));

      ConditionWait.until(() -> {
        home.submit(spec("true"));
        return !home.store.blobs().has(unreferencedBlob.sha256());
      });

      assertThat(home.store.blobs().has(referencedBlob.sha256())).isTrue();
      assertThat(home.store.output().state(processId, 1).size()).isEqualTo(5);
    }
  }

  /**
   * A node that mostly runs guests writes few records, so its disk would otherwise fill with
   * images.
   */
  @Test
  void sweepsBlobsWhileJournalIsIdle() {
    try (TestHome home = new TestHome(directory, FREQUENT_SWEEPS, dependencies -> dependencies)) {
      home.awaitOpen();
      Blob unreferencedBlob = home.store.blobs().put(new byte[] {1, 2, 3});
      ConditionWait.until(() -> !home.store.blobs().has(unreferencedBlob.sha256()));
    }
  }

  @Test
  void deletesUnreferencedBlobsSoonerWhenTheStoreIsNearlyFull() {
    HomeSettings settings = TestSettings.with(builder -> builder.sweepAfter(Duration.ofMinutes(3)));
    try (TestHome home =
        new TestHome(
            directory, settings, dependencies -> dependencies, "blobs.bytes-max = 1 MiB")) {
      home.awaitOpen();
      Blob superseded = home.store.blobs().put(new byte[900 << 10]);
      ConditionWait.until(() -> !home.store.blobs().has(superseded.sha256()));
    }
  }

  @Test
  void evictsOldestOutputToFreeSpaceForNewJobs() {
    String storeConfig = "output { bytes-max = 4 MiB, stream-max = 1 MiB, segment = 1 MiB }";
    try (TestHome home =
        new TestHome(directory, FREQUENT_SWEEPS, dependencies -> dependencies, storeConfig)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      List<ProcessId> processIds = new ArrayList<>();
      for (int i = 0; i < 12; i++) {
        ProcessId processId = home.submit(spec("true")).process(ProcessId.SINGLE);
        processIds.add(processId);
        ConditionWait.until(
            () -> beta.guests().stream().anyMatch(guest -> guest.id().equals(processId)));
        beta.sendOutput(processId, 1, 1, 0, "x".repeat(900_000));
        ConditionWait.until(() -> home.store.output().state(processId, 1).size() == 900_000);
        beta.reportExit(processId, Exit.code(0), new OutputEnds(900_000, 0));
        ConditionWait.until(() -> home.history().contains(processId));
        ConditionWait.until(() -> home.store.output().bytes() < 4 << 20);
      }
      assertThat(home.store.output().state(processIds.getLast(), 1).size()).isEqualTo(900_000);
      assertThat(home.store.output().state(processIds.getLast(), 1).truncated()).isFalse();
      assertThat(home.store.output().state(processIds.getFirst(), 1).size()).isZero();
      assertThat(home.history().find(processIds.getFirst()).orElseThrow().note())
          .contains("deleted to free space");
    }
  }

  private static Blob blobOf(byte[] bytes) {
    try {
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(bytes);
      return new Blob(HexFormat.of().formatHex(hash), bytes.length);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void hostCanComputeNumberOfTaskFromIndexList() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      SlurmSpec slurm = new SlurmSpec(null, null, null, null, null);
      JobId job =
          home.submit(
              spec(ArraySpec.parse("3,7%1"), "x").toBuilder()
                  .slurm(slurm)
                  .number(10_000_000)
                  .build());

      ConditionWait.until(() -> beta.guests().size() == 1);
      assertThat(TaskNumber.of(job.process(3), beta.spec(job.number()))).isEqualTo(10_000_001);
    }
  }
}
