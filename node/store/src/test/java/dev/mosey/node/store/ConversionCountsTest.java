package dev.mosey.node.store;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a store conversion verifies the copy by comparing counts in the source and the target.
 */
class ConversionCountsTest {
  @TempDir Path directory;

  private RocksStore openStore(String name) {
    return RocksStore.open(
        directory.resolve(name), settings().books(), DiskSpaceMonitor.unlimited(), true);
  }

  private StoreConversion.Side side(String name, BooksStore books, Disk disk) throws IOException {
    Path blobs = Files.createDirectories(directory.resolve(name + "-blobs"));
    Path output = Files.createDirectories(directory.resolve(name + "-output"));
    FileBlobStore blobStore =
        FileBlobStore.open(Disk.real(), blobs, settings().blobs(), DiskSpaceMonitor.unlimited());
    return new StoreConversion.Side(name, books, blobStore, disk, output);
  }

  @Test
  void rejectsIncompleteCopyAndKeepsSourceAuthoritative() throws IOException {
    RecordingDisk disk = new RecordingDisk();
    try (RocksStore sourceStore = openStore("old");
        RocksStore targetStore = openStore("fresh")) {
      StoreConversion.Side source = side("old", sourceStore, Disk.real());
      StoreConversion.Side target = side("fresh", targetStore, disk);
      sourceStore.commit(new Commit().put(Family.EVENTS, new byte[] {1}, new byte[7])).join();
      Files.writeString(source.outputDirectory().resolve("1"), "hello");

      disk.hiddenFile = "1";
      assertThatThrownBy(() -> StoreConversion.transfer(source, target, ALPHA))
          .isInstanceOf(StoreException.class)
          .hasMessage(
              "incomplete copy of output of alpha: the source has 1 (5 bytes), the target has 0 (0"
                  + " bytes)");
      StoreConversion.checkUsable(sourceStore, ALPHA, "fresh");
      assertThatThrownBy(() -> StoreConversion.checkUsable(targetStore, ALPHA, "old"))
          .hasMessageContaining("conversion of the job records of alpha is incomplete");

      disk.hiddenFile = null;
      assertThat(StoreConversion.transfer(source, target, ALPHA))
          .containsEntry("events", new StoreConversion.Totals(1, 7))
          .containsEntry("output", new StoreConversion.Totals(1, 5));
      StoreConversion.checkUsable(targetStore, ALPHA, "old");
      assertThatThrownBy(() -> StoreConversion.checkUsable(sourceStore, ALPHA, "fresh"))
          .hasMessageContaining("were moved to the 'fresh' store");
    }
  }
}
