package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.home.output.OutputCopies;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HomeOutputTest {
  private static final NodeName ALPHA = TestHome.ALPHA;

  @TempDir Path directory;

  @Test
  void storesOutputByOffsetAndAcknowledgesProgress() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId = startJob(home, beta, spec("true"));

      beta.sendOutput(processId, 1, 1, 0, "hello ");
      beta.sendOutput(processId, 1, 1, 6, "world");
      beta.sendOutput(processId, 1, 1, 6, "world");
      beta.sendOutput(processId, 1, 2, 0, "oops");

      ConditionWait.until(() -> ackedOffset(beta, 1) == 11 && ackedOffset(beta, 2) == 4);
      assertThat(readOutput(home, processId, 1)).isEqualTo("hello world");
      assertThat(readOutput(home, processId, 2)).isEqualTo("oops");
    }
  }

  @Test
  void recordsExitOnlyAfterOutputArrives() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId = startJob(home, beta, spec("true"));

      beta.reportExit(processId, Exit.code(0), new OutputEnds(5, 0));
      home.submit(spec("something else"));
      assertThat(home.stateOf(processId.jobId())).isEqualTo("running");
      beta.sendOutput(processId, 1, 1, 0, "hello");

      ConditionWait.until(() -> home.stateOf(processId.jobId()).equals("done"));
      assertThat(readOutput(home, processId, 1)).isEqualTo("hello");
    }
  }

  @Test
  void processesRestOfReportWhenOneExitIsDeferredTooLong() {
    try (TestHome home =
        new TestHome(
            directory,
            TestSettings.with(TestSettings::shortExitDeferral),
            dependencies -> dependencies)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId deferredTask = startJob(home, beta, spec("true"));
      ProcessId failingTask = startJob(home, beta, spec("true"));

      beta.setState(deferredTask, new GuestState.Ended(Exit.code(0), new OutputEnds(5, 0), 1, 2));
      beta.reportExit(failingTask, Exit.code(3), OutputEnds.NONE);

      ConditionWait.until(() -> home.stateOf(failingTask.jobId()).equals("failed"));
      assertThat(home.stateOf(deferredTask.jobId())).isEqualTo("running");
    }
  }

  @Test
  void truncatesOutputToCheckpointBeforeNextAttempt() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId = startJob(home, beta, spec("true"));
      Image image = storeImage(home, beta, "state", 6);
      beta.sendOutput(processId, 1, 1, 0, "first lost");
      ConditionWait.until(() -> ackedOffset(beta, 1) == 10);
      beta.setState(processId, new GuestState.Left(image, OutputEnds.NONE, "lease lapsed"));
      FakeHost gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());
      beta.report();

      ConditionWait.until(() -> gamma.guests().size() == 1);
      assertThat(gamma.guests().getFirst().incarnation()).isEqualTo(2);
      beta.sendOutput(processId, 1, 1, 10, " too late");
      gamma.sendOutput(processId, 2, 1, 6, "second");

      ConditionWait.until(() -> ackedOffset(gamma, 1) == 12);
      assertThat(readOutput(home, processId, 1)).isEqualTo("first second");
      assertThat(home.store.output().readAttempt(processId, 1, 1, 0, 100).bytes())
          .asString(StandardCharsets.UTF_8)
          .isEqualTo("first lost");
      ConditionWait.until(() -> beta.outputAcks().stream().anyMatch(ack -> ack.refused() != null));
    }
  }

  @Test
  void outputIsTruncatedForNewAttemptAfterHomeRestart() {
    ProcessId processId;
    FakeHost gamma;
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      processId = startJob(home, beta, spec("true"));
      beta.sendOutput(processId, 1, 1, 0, "first lost");
      ConditionWait.until(() -> ackedOffset(beta, 1) == 10);
      beta.setState(processId, new GuestState.Left(null, OutputEnds.NONE, "lease lapsed"));
      gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());
      beta.report();
      FakeHost newHost = gamma;
      ConditionWait.until(() -> newHost.guests().size() == 1);
    }
    // The restarted home repeats the truncation, which must be idempotent.
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      ConditionWait.until(() -> home.store.output().state(processId, 1).incarnation() == 2);
      assertThat(readOutput(home, processId, 1)).isEmpty();
    }
  }

  @Test
  void acceptsOutputFromBeforeLeaseExpiryAfterRestart() {
    ProcessId processId;
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      processId = startJob(home, beta, spec("true"));
      beta.sendOutput(processId, 1, 1, 0, "before ");
      ConditionWait.until(() -> ackedOffset(beta, 1) == 7);
      expireLease(home, processId);
    }
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, false);
      Image image = storeImage(home, beta, "state", 12);
      beta.addGuest(
          processId, 1, new GuestState.Left(image, new OutputEnds(12, 0), "lease lapsed"));
      beta.report();
      beta.sendOutput(processId, 1, 1, 7, "lapse");
      ConditionWait.until(() -> home.find(processId.jobId()).get().checkpoint() != null);
      FakeHost gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());

      ConditionWait.until(() -> gamma.guests().size() == 1);
      assertThat(readOutput(home, processId, 1)).isEqualTo("before lapse");
    }
  }

  @Test
  void doesNotWaitForOutputOfReassignedOrCancelledTasks() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId reassignedTask = startJob(home, beta, spec("true"));
      ProcessId cancelledTask = startJob(home, beta, spec("true"));
      expireLease(home, reassignedTask);
      expireLease(home, cancelledTask);
      home.execute(new BooksCommand.Cancel(cancelledTask.job(), null, "ann", false));
      FakeHost gamma = home.addHost("gamma", 1, false);
      home.placeOn(gamma.id());
      ConditionWait.until(() -> gamma.guests().size() == 1);

      beta.setState(
          reassignedTask, new GuestState.Left(null, new OutputEnds(5, 0), "lease lapsed"));
      beta.setState(cancelledTask, new GuestState.Left(null, new OutputEnds(5, 0), "lease lapsed"));
      beta.report();

      ConditionWait.until(() -> beta.guests().isEmpty());
    }
  }

  @Test
  void historyShowsOneRunIfExitArrivesAfterLeaseExpiry() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId = startJob(home, beta, spec("true"));
      expireLease(home, processId);
      beta.reportExit(processId, Exit.code(0), OutputEnds.NONE);
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      JobView row = home.history().find(processId).get();
      assertThat(row.restarts()).isZero();
      assertThat(row.attempts()).isNullOrEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void historyShowsRealTimesIfExitArrivesLate(boolean isRequeued) {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.stopClock();
      ProcessId processId = startJob(home, beta, spec("true"));
      home.wallSkewMillis.set(3_600_000);
      if (isRequeued) {
        expireLease(home, processId);
        home.skewMillis.addAndGet(3_600_000);
      }
      beta.reportExit(processId, Exit.code(0), OutputEnds.NONE);
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      JobView row = home.history().find(processId).get();
      assertThat(row.started()).isBetween(row.submitted(), row.ended());
      assertThat(row.ended()).isBefore(row.submitted().plusSeconds(600));
      assertThat(row.runSeconds()).isLessThan(0.01);
    }
  }

  /** Advances the clock past the lease and waits until the task is requeued. */
  private static void expireLease(TestHome home, ProcessId processId) {
    home.placeOn(null);
    home.skewMillis.addAndGet(60_000);
    ConditionWait.until(() -> home.stateOf(processId.jobId()).equals("waiting"));
  }

  @Test
  void preservesOutputAcrossMigration() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      FakeHost gamma = home.addHost("gamma", 7, false);
      ProcessId processId = startJob(home, beta, spec("true"));
      beta.sendOutput(processId, 1, 1, 0, "before ");
      Image image = storeImage(home, beta, "state", 7);

      beta.requestMigration(processId, 1, gamma.id(), image, new OutputEnds(7, 0));
      ConditionWait.until(() -> gamma.guests().size() == 1);
      gamma.report();
      gamma.sendOutput(processId, 2, 1, 7, "after");
      ConditionWait.until(() -> ackedOffset(gamma, 1) == 12);
      gamma.reportExit(processId, Exit.code(0), new OutputEnds(12, 0));

      ConditionWait.until(() -> home.stateOf(processId.jobId()).equals("done"));
      assertThat(readOutput(home, processId, 1)).isEqualTo("before after");
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      JobView row = home.history().find(processId).get();
      assertThat(row.host()).isEqualTo("gamma");
      assertThat(row.incarnation()).isEqualTo(2);
      assertThat(row.moves()).hasSize(1);
      assertThat(row.moves().getFirst())
          .returns("beta", move -> move.from())
          .returns("gamma", move -> move.to())
          .returns("balance", move -> move.reason())
          .returns(12.5, move -> move.predictedGainSeconds());
      assertThat(row.moves().getFirst().pauseSeconds()).isPositive();
    }
  }

  @Test
  void copiesOutputToRequestedFiles() throws IOException {
    Path outputDirectory = directory.resolve("files");
    Files.createDirectories(outputDirectory);
    JobSpec spec =
        SpecVariants.withOutputFiles(
            spec("true"), outputDirectory + "/%j.out", outputDirectory + "/err");
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId = startJob(home, beta, spec);
      beta.sendOutput(processId, 1, 1, 0, "hello");
      beta.reportExit(processId, Exit.code(0), new OutputEnds(5, 0));

      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(outputDirectory.resolve("alpha.1.out")).hasContent("hello");
      assertThat(outputDirectory.resolve("err")).isEmptyFile();
    }
  }

  @Test
  void keepsExistingModeAndAppliesSubmitterUmaskThroughSymlinks() throws IOException {
    Path existingFile = Files.writeString(directory.resolve("private"), "longer than what comes");
    Files.setPosixFilePermissions(existingFile, PosixFilePermissions.fromString("rw-------"));
    Path linkToExisting =
        Files.createSymbolicLink(directory.resolve("to-private"), Path.of("private"));
    Path linkToNew = Files.createSymbolicLink(directory.resolve("to-new"), Path.of("new"));
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      home.awaitOpen();
      // A more permissive umask than any daemon's.
      Blob env =
          home.store.blobs().put("{\"MOSEY_UMASK\":\"0007\"}".getBytes(StandardCharsets.UTF_8));
      FakeHost beta = home.addHost("beta", 1, false);
      JobSpec spec =
          SpecVariants.withOutputFiles(
              spec("true"), linkToExisting.toString(), linkToNew.toString(), env);
      ProcessId processId = startJob(home, beta, spec);
      beta.sendOutput(processId, 1, 1, 0, "hello");
      beta.reportExit(processId, Exit.code(0), new OutputEnds(5, 0));

      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(home.history().find(processId).get().note()).isNull();
    }
    assertThat(existingFile).hasContent("hello");
    assertThat(List.of(linkToExisting, linkToNew)).allMatch(Files::isSymbolicLink);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(existingFile)))
        .isEqualTo("rw-------");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(linkToNew)))
        .isEqualTo("rw-rw----");
  }

  /** The kernel would not follow such a symlink for a shell redirection either. */
  @Test
  void refusesToWriteThroughAnotherUsersSymlink() throws IOException {
    assumeTrue(
        "root".equals(System.getProperty("user.name")), "changing a file's owner requires root");
    Path victimFile = Files.writeString(directory.resolve("mine"), "as it was");
    Path stickyDirectory = Files.createDirectory(directory.resolve("tmp"));
    Files.setAttribute(stickyDirectory, "unix:mode", 01777);
    Path link = Files.createSymbolicLink(stickyDirectory.resolve("out"), victimFile);
    Files.setAttribute(link, "unix:uid", 12_345, LinkOption.NOFOLLOW_LINKS);
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId =
          startJob(home, beta, SpecVariants.withOutputFiles(spec("true"), link.toString(), null));
      beta.reportExit(processId, Exit.code(0), OutputEnds.NONE);
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(home.history().find(processId).get().note())
          .contains("another user's symbolic link");
    }
    assertThat(victimFile).hasContent("as it was");
  }

  @Test
  void reportsWhyOutputCopyFailed() {
    Path missingPath = directory.resolve("nowhere/out");
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId processId =
          startJob(
              home, beta, SpecVariants.withOutputFiles(spec("true"), missingPath.toString(), null));
      beta.reportExit(processId, Exit.code(0), new OutputEnds(0, 0));

      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(home.history().find(processId).get())
          .returns("failed", JobView::state)
          .returns(
              "cannot copy the output to " + missingPath + ": no such directory", JobView::note);
    }
  }

  @Test
  void rejectsDirectoryOrDeviceAsOutputFileExceptDevNull() {
    try (TestHome home = new TestHome(directory.resolve("data"))) {
      FakeHost beta = home.addHost("beta", 1, false);
      Map<String, String> notes = new LinkedHashMap<>();
      for (String target : List.of(directory.toString(), "/dev/zero", "/dev/null")) {
        ProcessId processId =
            startJob(home, beta, SpecVariants.withOutputFiles(spec("true"), target, null));
        beta.reportExit(processId, Exit.code(0), new OutputEnds(0, 0));
        ConditionWait.until(() -> home.history().find(processId).isPresent());
        notes.put(target, home.history().find(processId).get().note());
      }
      assertThat(notes)
          .containsEntry(
              directory.toString(), "cannot copy the output to " + directory + ": is a directory")
          .containsEntry("/dev/zero", "cannot copy the output to /dev/zero: not a regular file")
          .containsEntry("/dev/null", null);
    }
  }

  private static ProcessId startJob(TestHome home, FakeHost host, JobSpec spec) {
    home.awaitOpen();
    home.placeOn(host.id());
    JobId job = home.submit(spec);
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    return job.process(ProcessId.SINGLE);
  }

  private static Image storeImage(TestHome home, FakeHost host, String content, long stdoutOffset) {
    Blob blob = home.store.blobs().put(content.getBytes(StandardCharsets.UTF_8));
    HostId hostId = host.id();
    return new Image(blob, "directory/1", hostId.node(), stdoutOffset, 0, 1);
  }

  private static long ackedOffset(FakeHost host, int stream) {
    return host.outputAcks().stream()
        .filter(ack -> ack.stream() == stream && ack.refused() == null)
        .mapToLong(OutputTaken::upTo)
        .max()
        .orElse(0);
  }

  private static String readOutput(TestHome home, ProcessId processId, int stream) {
    OutputStore.Chunk chunk = home.store.output().read(processId, stream, 0, 1000);
    return new String(chunk.bytes(), StandardCharsets.UTF_8);
  }

  @Test
  void namesArrayOutputFilesByTaskIndex() {
    ProcessId arrayTask = new ProcessId(ALPHA, 3, 7);
    ProcessId singleTask = new ProcessId(ALPHA, 3, ProcessId.SINGLE);

    assertThat(List.of("o", "o.%t", "%j-%t.log"))
        .map(pattern -> OutputCopies.expandFileName(pattern, arrayTask))
        .containsExactly("o.7", "o.7", "alpha.3-7.log");
    assertThat(OutputCopies.expandFileName("o", singleTask)).isEqualTo("o");
    assertThat(OutputCopies.expandFileName(null, singleTask)).isNull();
  }
}
