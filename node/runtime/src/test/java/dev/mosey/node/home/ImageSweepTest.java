package dev.mosey.node.home;

import static dev.mosey.node.store.blob.TestImages.putIncrement;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ImageSweepTest {
  @TempDir private Path directory;
  private FileBlobStore store;
  private Blob full;
  private Blob first;
  private Blob second;

  @BeforeEach
  void storeChain() throws IOException {
    store =
        FileBlobStore.open(
            Disk.real(),
            directory.resolve("blobs"),
            new StoreSettings.Blobs(1 << 20),
            DiskSpaceMonitor.unlimited());
    full = store.put(new byte[10]);
    first = putIncrement(store, directory, full);
    second = putIncrement(store, directory, first);
  }

  @Test
  void deletesOnlyImagesThatWereReferencedAndHaveBeenMissedTwice() {
    ImageSweep sweep = new ImageSweep(store);
    Blob upload = store.put(new byte[11]);
    sweep.run(Set.of(second.sha256()), Set.of());
    sweep.run(Set.of(), Set.of());
    sweep.run(Set.of(first.sha256()), Set.of());
    assertThat(store.list()).containsExactlyInAnyOrder(upload, full, first);
    sweep.run(Set.of(), Set.of());
    sweep.run(Set.of(), Set.of());
    assertThat(store.list()).containsExactly(upload);
  }

  @Test
  void deletesImageThatWasSupersededBetweenTwoPasses() {
    ImageSweep sweep = new ImageSweep(store);
    store.checkpointSpace().onReferenced(second);
    sweep.run(Set.of(), Set.of());
    assertThat(store.list()).hasSize(3);
    sweep.run(Set.of(), Set.of());
    assertThat(store.list()).isEmpty();
  }

  @Test
  void keepsImageThatWasStoredAgain() {
    ImageSweep sweep = new ImageSweep(store);
    sweep.run(Set.of(full.sha256()), Set.of());
    sweep.run(Set.of(), Set.of());
    store.put(new byte[10]);
    sweep.run(Set.of(), Set.of());
    assertThat(store.has(full.sha256())).isTrue();
  }
}
