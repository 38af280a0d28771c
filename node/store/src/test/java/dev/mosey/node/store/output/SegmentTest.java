package dev.mosey.node.store.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.disk.Disk;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentTest {
  @Test
  void fullSegmentNeedsSyncUntilIndexedAndStaysIndexed(@TempDir Path directory) throws IOException {
    try (Segment segment = Segment.create(Disk.real(), directory, 1)) {
      segment.markSynced(segment.size());
      assertThat(segment.needsSync()).isFalse();
      segment.markFull();
      assertThat(segment.needsSync()).isTrue();

      segment.writeSidecar();
      segment.markFull();

      assertThat(segment.isFull()).isTrue();
      assertThat(segment.isIndexed()).isTrue();
      assertThat(segment.needsSync()).isFalse();
    }
  }
}
