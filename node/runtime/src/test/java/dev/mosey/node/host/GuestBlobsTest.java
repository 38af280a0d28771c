package dev.mosey.node.host;

import static dev.mosey.node.store.blob.TestImages.putIncrement;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class GuestBlobsTest {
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
  void corruptBaseFailsTheImageAndIsDeleted() throws IOException {
    GuestBlobs blobs = new GuestBlobs(store, (_, blob) -> CompletableFuture.completedFuture(blob));
    blobs.verify(second);
    Files.writeString(store.path(full.sha256()), "other");
    assertThatThrownBy(() -> blobs.verify(second)).isInstanceOf(StoreException.class);
    assertThat(store.list()).containsExactlyInAnyOrder(first, second);
  }

  @Test
  void corruptBaseOfFetchedImageIsFetchedAgain() throws IOException {
    Files.writeString(store.path(full.sha256()), "other");
    GuestBlobs blobs =
        new GuestBlobs(store, (_, _) -> CompletableFuture.completedFuture(store.put(new byte[10])));
    blobs.repairBases(NodeName.of("alpha"), second);
    assertThat(Files.readAllBytes(store.path(full.sha256()))).isEqualTo(new byte[10]);
  }
}
