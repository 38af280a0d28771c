package dev.mosey.node.home.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.ConditionWait;
import dev.mosey.node.home.FakeHost;
import dev.mosey.node.home.SpecVariants;
import dev.mosey.node.home.TestHome;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.Users;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SlurmOutputFilesTest {
  @TempDir private Path directory;

  private static String readIfExists(Path file) {
    try {
      return Files.exists(file) ? Files.readString(file) : null;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static ProcessId startJob(TestHome home, FakeHost host, JobSpec spec) {
    home.awaitOpen();
    home.placeOn(host.id());
    JobId job = home.submit(spec);
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    return job.process(ProcessId.SINGLE);
  }

  /** Readers keep the file open, so its inode must not change. */
  @Test
  void updatesOutputFileInPlaceAcrossRestart() throws IOException {
    Path dataDirectory = directory.resolve("data");
    Path file = directory.resolve("out.txt");
    Files.writeString(file, "what an earlier job has left there, and is longer");
    JobSpec spec = SpecVariants.asSlurmJob(TestHome.spec("true"), file.toString());
    ProcessId processId;
    Object inode;
    try (TestHome home = new TestHome(dataDirectory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      processId = startJob(home, beta, spec);
      ConditionWait.until(() -> "".equals(readIfExists(file)));
      inode = Files.getAttribute(file, "unix:ino");
      beta.sendOutput(processId, 1, OutputStore.STDOUT, 0, "one\n");
      ConditionWait.until(() -> "one\n".equals(readIfExists(file)));
      beta.sendOutput(processId, 1, OutputStore.STDOUT, 4, "two\n");
      ConditionWait.until(() -> "one\ntwo\n".equals(readIfExists(file)));
    }
    Files.writeString(file, "somebody's own");
    try (TestHome home = new TestHome(dataDirectory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      beta.addGuest(processId, 1, new GuestState.Running(1, null));
      ConditionWait.until(() -> "one\ntwo\n".equals(readIfExists(file)));
      beta.reportExit(processId, Exit.code(0), new OutputEnds(8, 0));
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(readIfExists(file)).isEqualTo("one\ntwo\n");
      assertThat(Files.getAttribute(file, "unix:ino")).isEqualTo(inode);
    }
  }

  @Test
  void appendModePreservesExistingAndConcurrentWrites() throws IOException {
    Path dataDirectory = directory.resolve("data");
    Path file = directory.resolve("log");
    Files.writeString(file, "earlier\n");
    SlurmSpec appendMode = new SlurmSpec(null, null, null, true, null);
    JobSpec spec = SpecVariants.asSlurmJob(TestHome.spec("true"), file.toString(), appendMode);
    ProcessId processId;
    try (TestHome home = new TestHome(dataDirectory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      processId = startJob(home, beta, spec);
      beta.sendOutput(processId, 1, OutputStore.STDOUT, 0, "one\n");
      ConditionWait.until(() -> "earlier\none\n".equals(readIfExists(file)));
      Files.writeString(file, "another\n", StandardOpenOption.APPEND);
      beta.sendOutput(processId, 1, OutputStore.STDOUT, 4, "two\n");
      ConditionWait.until(() -> "earlier\none\nanother\ntwo\n".equals(readIfExists(file)));
    }
    try (TestHome home = new TestHome(dataDirectory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      beta.addGuest(processId, 1, new GuestState.Running(1, null));
      beta.sendOutput(processId, 1, OutputStore.STDOUT, 8, "three\n");
      beta.reportExit(processId, Exit.code(0), new OutputEnds(14, 0));
      ConditionWait.until(() -> home.history().find(processId).isPresent());
      assertThat(readIfExists(file)).isEqualTo("earlier\none\nanother\ntwo\nthree\n");
      // the progress file has been deleted
      ConditionWait.until(() -> directory.toFile().list().length == 2);
    }
  }

  @Test
  void expandsFilenamePatternsLikeSbatch() {
    JobSpec spec = SpecVariants.asSlurmJob(TestHome.spec("true"), null);
    ProcessId task = new ProcessId(NodeName.of("alpha"), 3, 7);
    ProcessId singleTask = task.jobId().process(ProcessId.SINGLE);
    long job = JobNumber.of(singleTask);
    assertThat(List.of("s-%A_%a", "%j", "%4a", "%N%%%q", "\\%j"))
        .map(pattern -> SlurmOutputFiles.expandFileName(pattern, task, spec, "beta"))
        .containsExactly("s-" + job + "_7", job + 8 + "", "0007", "beta%%q", "%j");
    assertThat(SlurmOutputFiles.expandFileName("%A.%a", singleTask, spec, "beta"))
        .isEqualTo(job + ".4294967294");
  }

  @Test
  void keepsLinesAppendedByNameAcrossRestartsAndLogsTheKill() throws IOException {
    Path dataDirectory = directory.resolve("data");
    Path file = Files.writeString(directory.resolve("log"), "earlier\n");
    ProcessId id;
    try (TestHome home = new TestHome(dataDirectory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      id = startJob(home, beta, SpecVariants.asSlurmJob(TestHome.spec("true"), file.toString()));
      beta.sendOutput(id, 1, OutputStore.STDOUT, 0, "one\n");
      ConditionWait.until(() -> "one\n".equals(readIfExists(file)));
      assertThat(directory.toFile().list()).containsOnly("data", "log");
    }
    Files.writeString(file, "by name\n", StandardOpenOption.APPEND);
    try (TestHome home = new TestHome(dataDirectory)) {
      rejoin(home, id).sendOutput(id, 1, OutputStore.STDOUT, 4, "two\n");
      ConditionWait.until(() -> readIfExists(file).endsWith("two\n"));
    }
    try (TestHome home = new TestHome(dataDirectory)) {
      rejoin(home, id)
          .reportExit(id, Exit.signal(15).withReason(ExitReasons.TIME_LIMIT), new OutputEnds(8, 0));
      ConditionWait.until(() -> home.history().find(id).isPresent());
      assertThat(readIfExists(file))
          .matches("one\nby name\ntwo\n.* JOB \\d+ ON beta CANCELLED AT .* DUE TO TIME LIMIT .*\n");
      ConditionWait.until(() -> directory.toFile().list().length == 2);
    }
  }

  @Test
  void rewindsWithTheStreamToACheckpointOrTheBeginning() throws IOException {
    Path file = directory.resolve("log");
    ProcessId id = ProcessId.parse("alpha.1");
    try (TestHome home = new TestHome(directory.resolve("data"));
        FileChannel channel =
            FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      OutputStore store = home.store.output();
      AppendedFile log =
          new AppendedFile(store, Users.SINGLE_USER, "ann", id, OutputStore.STDOUT, file);
      log.restart(1);
      store.append(id, 1, OutputStore.STDOUT, 0, "one\nlost\n".getBytes(StandardCharsets.UTF_8));
      log.appendNewOutput(channel);
      store.cut(id, OutputStore.STDOUT, 4, 2);
      store.append(id, 2, OutputStore.STDOUT, 4, "two\n".getBytes(StandardCharsets.UTF_8));
      log.appendNewOutput(channel);
      assertThat(file).hasContent("one\ntwo\n");

      log.restart(3);
      log.appendNewOutput(channel.truncate(0));
      assertThat(file).as("before the store has been rewound").isEmptyFile();
    }
  }

  private static FakeHost rejoin(TestHome home, ProcessId id) {
    FakeHost beta = home.addHost("beta", 1, false);
    home.awaitOpen();
    beta.addGuest(id, 1, new GuestState.Running(1, null));
    return beta;
  }
}
