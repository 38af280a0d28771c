package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.OutputStore;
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
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SlurmOutputFilesTest {
  @TempDir private Path directory;

  private static String text(Path file) {
    try {
      return Files.exists(file) ? Files.readString(file) : null;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static ProcessId run(TestHome home, FakeHost host, JobSpec spec) {
    home.awaitOpen();
    home.placeAt(host.id());
    JobId job = home.submit(spec);
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    return job.process(ProcessId.SINGLE);
  }

  /** Readers keep the file open, so its inode must not change. */
  @Test
  void theFileGrowsWithTheOutputAndIsExactInTheEndAlsoOverARestart() throws IOException {
    Path data = directory.resolve("data");
    Path file = directory.resolve("out.txt");
    Files.writeString(file, "what an earlier job has left there, and is longer");
    JobSpec spec = SpecVariants.ofSlurm(TestHome.spec("true"), file.toString());
    ProcessId process;
    Object first;
    try (TestHome home = new TestHome(data)) {
      FakeHost beta = home.host("beta", 1, false);
      process = run(home, beta, spec);
      ConditionWait.until(() -> "".equals(text(file)));
      first = Files.getAttribute(file, "unix:ino");
      beta.write(process, 1, OutputStore.STDOUT, 0, "one\n");
      ConditionWait.until(() -> "one\n".equals(text(file)));
      beta.write(process, 1, OutputStore.STDOUT, 4, "two\n");
      ConditionWait.until(() -> "one\ntwo\n".equals(text(file)));
    }
    Files.writeString(file, "somebody's own");
    try (TestHome home = new TestHome(data)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      beta.hold(process, 1, new GuestState.Running(1, null));
      ConditionWait.until(() -> "one\ntwo\n".equals(text(file)));
      beta.end(process, Exit.code(0), new OutputEnds(8, 0));
      ConditionWait.until(() -> home.history().find(process).isPresent());
      assertThat(text(file)).isEqualTo("one\ntwo\n");
      assertThat(Files.getAttribute(file, "unix:ino")).isEqualTo(first);
    }
  }

  @Test
  void whatIsInAFileStaysWhereTheJobAppendsAlsoWhatAnotherWritesMeanwhile() throws IOException {
    Path data = directory.resolve("data");
    Path file = directory.resolve("log");
    Files.writeString(file, "earlier\n");
    SlurmSpec appends = new SlurmSpec(null, null, null, true, null);
    JobSpec spec = SpecVariants.ofSlurm(TestHome.spec("true"), file.toString(), appends);
    ProcessId process;
    try (TestHome home = new TestHome(data)) {
      FakeHost beta = home.host("beta", 1, false);
      process = run(home, beta, spec);
      beta.write(process, 1, OutputStore.STDOUT, 0, "one\n");
      ConditionWait.until(() -> "earlier\none\n".equals(text(file)));
      Files.writeString(file, "another\n", StandardOpenOption.APPEND);
      beta.write(process, 1, OutputStore.STDOUT, 4, "two\n");
      ConditionWait.until(() -> "earlier\none\nanother\ntwo\n".equals(text(file)));
    }
    try (TestHome home = new TestHome(data)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      beta.hold(process, 1, new GuestState.Running(1, null));
      beta.write(process, 1, OutputStore.STDOUT, 8, "three\n");
      beta.end(process, Exit.code(0), new OutputEnds(14, 0));
      ConditionWait.until(() -> home.history().find(process).isPresent());
      assertThat(text(file)).isEqualTo("earlier\none\nanother\ntwo\nthree\n");
      // the progress file has been deleted
      ConditionWait.until(() -> directory.toFile().list().length == 2);
    }
  }

  @Test
  void namesAreMadeAsSbatchMakesThem() {
    JobSpec spec = SpecVariants.ofSlurm(TestHome.spec("true"), null);
    ProcessId task = new ProcessId(NodeName.of("alpha"), 3, 7);
    ProcessId single = task.jobId().process(ProcessId.SINGLE);
    long job = JobNumber.of(single);
    assertThat(List.of("s-%A_%a", "%j", "%4a", "%N%%%q", "\\%j"))
        .map(pattern -> SlurmOutputFiles.nameOf(pattern, task, spec, "beta"))
        .containsExactly("s-" + job + "_7", job + 8 + "", "0007", "beta%%q", "%j");
    assertThat(SlurmOutputFiles.nameOf("%A.%a", single, spec, "beta"))
        .isEqualTo(job + ".4294967294");
  }
}
