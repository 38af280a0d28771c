package dev.mosey.node.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.policy.host.HostInput.WorkloadStartFailed;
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
  void refetchesCorruptOrMissingInput() throws IOException {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 1, 0, HostSettings.defaults())) {
      Blob input = cluster.blobs.get(cluster.home.books.home()).put("as it was".getBytes(UTF_8));
      JobSpec spec = HostSpecs.commandWith(null, input, 0, "cat");
      for (int job = 1; job <= 3; job++) {
        FakeHome.TaskRecord task =
            cluster.home.place(ProcessId.parse("alpha." + job), spec, null, TwoHostCluster.BETA);
        cluster.await("the task finishes", () -> cluster.home.isFinished(task));
        assertThat(cluster.home.log(task, 1)).isEqualTo("as it was");
        Path copy = cluster.blobs.get(TwoHostCluster.BETA.node()).path(input.sha256());
        if (job == 1) {
          Files.writeString(copy, "as it is!");
        } else {
          Files.delete(copy);
        }
      }
    }
  }

  @Test
  void refusesStartWhenOnlyCopyIsCorrupt() throws IOException {
    try (ProcessFixture fixture = new ProcessFixture(directory, HostSettings.defaults())) {
      Blob input = fixture.blobs.put("as it was".getBytes(UTF_8));
      Files.writeString(fixture.blobs.path(input.sha256()), "as it is!");
      fixture.start(HostSpecs.commandWith(null, input, 0, "cat"), null);
      assertThat(fixture.await(WorkloadStartFailed.class).code()).isEqualTo(RefusalCode.NO_IMAGE);
    }
  }

  @Test
  void keepsTaskOnSourceWhenTargetCannotFetchInputs() throws IOException {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 2, 0, HostSettings.defaults())) {
      FakeBlobStore homeBlobs = cluster.blobs.get(cluster.home.books.home());
      Blob script = homeBlobs.put("sleep 60".getBytes(UTF_8));
      JobSpec spec = HostSpecs.script(MoveMode.RESTART, script, "job.sh");
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.BETA);
      cluster.await("the task is running", () -> cluster.home.isRunning(task));
      Files.delete(homeBlobs.path(script.sha256()));
      assertThat(cluster.migrate(task.id, TwoHostCluster.BETA))
          .contains("cannot fetch the job's input files");
      assertThat(cluster.home.isRunning(task)).isTrue();
      assertThat(cluster.home.hostOf(task)).isEqualTo(TwoHostCluster.BETA);
    }
  }
}
