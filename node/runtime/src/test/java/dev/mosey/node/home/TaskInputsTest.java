package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TaskInputsTest {
  @TempDir Path directory;

  @Test
  void omitsCorruptInputButReportsUnavailableDatabase() {
    FakeBlobStore blobs = new FakeBlobStore(directory);
    JobSpec spec =
        SpecVariants.withEntries(
            TestHome.spec(new ArraySpec(1, 1, 1, 0), "true"),
            blobs.put(Json.bytes(List.of("sample.csv"))));
    JobView task =
        JobViewBuilder.builder()
            .id(new ProcessId(TestHome.ALPHA, 1, 1).toString())
            .task(1)
            .options(JobOptions.NONE)
            .build();
    TaskInputs inputs = new TaskInputs(blobs);

    blobs.openFailure = StoreException.corrupt("the list", "checksum mismatch");
    assertThat(inputs.addTo(task, spec)).isSameAs(task);

    blobs.openFailure =
        new StoreException(StoreException.Kind.UNAVAILABLE, "no response", /* hint= */ null);
    assertThatThrownBy(() -> inputs.addTo(task, spec)).isSameAs(blobs.openFailure);

    blobs.openFailure = null;
    assertThat(inputs.addTo(task, spec).options())
        .isEqualTo(JobOptions.NONE.withInput("sample.csv"));
  }
}
