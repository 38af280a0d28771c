package dev.mosey.node.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.stream.FileBlobs;
import dev.mosey.policy.host.HostInput.BodyFailedToStart;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a program either receives its input blobs intact or does not start. */
class ProgramInputsTest {
  @TempDir Path directory;

  @Test
  void aHostWhoseCopyIsDamagedGetsItAnew() throws IOException {
    try (TwoHosts two = new TwoHosts(directory, 1, 0, HostSettings.defaults())) {
      Blob input = two.blobs.get(two.home.books.home()).put("as it was".getBytes(UTF_8));
      JobSpec spec = HostSpecs.with(null, input, 0, "cat");
      for (int job = 1; job <= 3; job++) {
        FakeHome.Kept kept =
            two.home.place(ProcessId.parse("alpha." + job), spec, null, TwoHosts.BETA);
        two.await("the task finishes", () -> two.home.over(kept));
        assertThat(two.home.log(kept, 1)).isEqualTo("as it was");
        Path copy = two.blobs.get(TwoHosts.BETA.node()).path(input.sha256());
        if (job == 1) {
          Files.writeString(copy, "as it is!");
        } else {
          Files.delete(copy);
        }
      }
    }
  }

  @Test
  void whatIsDamagedAtItsOnlyPlaceIsReadByNoProgram() throws IOException {
    try (ProcessFixture bench = new ProcessFixture(directory, HostSettings.defaults())) {
      Blob input = bench.blobs.put("as it was".getBytes(UTF_8));
      Files.writeString(bench.blobs.path(input.sha256()), "as it is!");
      bench.start(HostSpecs.with(null, input, 0, "cat"), null);
      assertThat(bench.await(BodyFailedToStart.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
    }
  }

  @Test
  void whoRunsStaysWhereNoOtherHostCanGetWhatItNeeds() throws IOException {
    try (TwoHosts two = new TwoHosts(directory, 2, 0, HostSettings.defaults())) {
      FileBlobs atHome = two.blobs.get(two.home.books.home());
      Blob script = atHome.put("sleep 60".getBytes(UTF_8));
      JobSpec spec = HostSpecs.script(MoveMode.RESTART, script, "job.sh");
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.BETA);
      two.await("the task is running", () -> two.home.runs(kept));
      Files.delete(atHome.path(script.sha256()));
      assertThat(two.move(kept.id, TwoHosts.BETA)).contains("cannot fetch the job's input files");
      assertThat(two.home.runs(kept)).isTrue();
      assertThat(two.home.hostOf(kept)).isEqualTo(TwoHosts.BETA);
    }
  }
}
