package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TaskEntriesTest {
  private static final int LINE_COUNT = 12;

  @TempDir Path directory;

  /** The lines together exceed the cache limit for one job. */
  @Test
  void returnsCorrectLineForTasksInAnyOrder() {
    String[] lines =
        IntStream.range(0, LINE_COUNT)
            .mapToObj(i -> i + "x".repeat(1 << 20))
            .toArray(String[]::new);
    try (NodeStore store = StoreFixtures.open(directory)) {
      Blob blob = store.blobs().put(Json.bytes(lines));
      TaskEntries entries = new TaskEntries(store.blobs());
      JobSpec spec =
          SpecVariants.withEntries(TestHome.spec(new ArraySpec(1, LINE_COUNT, 1, 0), "true"), blob);
      for (int task : new int[] {1, 2, 3, 12, 7, 6, 8, 11, 1}) {
        assertThat(entries.entryOf(spec, new ProcessId(TestHome.ALPHA, 1, task)).line())
            .isEqualTo(lines[task - 1]);
      }
    }
  }
}
