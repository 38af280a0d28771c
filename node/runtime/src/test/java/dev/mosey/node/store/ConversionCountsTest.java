package dev.mosey.node.store;

import static dev.mosey.node.store.Fixtures.ALPHA;
import static dev.mosey.node.store.Fixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.Commit.Family;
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

  private RocksStore books(String name) {
    return RocksStore.open(
        directory.resolve(name), settings().books(), DiskSpaceMonitor.unlimited(), true);
  }

  private StoreConversion.Side side(String name, BooksStore books, Disk disk) throws IOException {
    Path blobs = Files.createDirectories(directory.resolve(name + "-blobs"));
    Path output = Files.createDirectories(directory.resolve(name + "-output"));
    FileBlobStore kept =
        FileBlobStore.open(Disk.real(), blobs, settings().blobs(), DiskSpaceMonitor.unlimited());
    return new StoreConversion.Side(name, books, kept, disk, output);
  }

  @Test
  void whatArrivesIncompleteIsRefusedAndTheSourceStaysTheOneToOpen() throws IOException {
    RecordingDisk disk = new RecordingDisk();
    try (RocksStore old = books("old");
        RocksStore fresh = books("fresh")) {
      StoreConversion.Side from = side("old", old, Disk.real());
      StoreConversion.Side to = side("fresh", fresh, disk);
      old.commit(new Commit().put(Family.EVENTS, new byte[] {1}, new byte[7])).join();
      Files.writeString(from.outputDirectory().resolve("1"), "hello");

      disk.lost = "1";
      assertThatThrownBy(() -> StoreConversion.carry(from, to, ALPHA))
          .isInstanceOf(StoreException.class)
          .hasMessage(
              "incomplete copy of output of alpha: the source has 1 (5 bytes), the target has 0 (0"
                  + " bytes)");
      StoreConversion.check(old, ALPHA, "fresh");
      assertThatThrownBy(() -> StoreConversion.check(fresh, ALPHA, "old"))
          .hasMessageContaining("conversion of the job records of alpha is incomplete");

      disk.lost = null;
      assertThat(StoreConversion.carry(from, to, ALPHA))
          .containsEntry("events", new StoreConversion.Counted(1, 7))
          .containsEntry("output", new StoreConversion.Counted(1, 5));
      StoreConversion.check(fresh, ALPHA, "old");
      assertThatThrownBy(() -> StoreConversion.check(old, ALPHA, "fresh"))
          .hasMessageContaining("were moved to the 'fresh' store");
    }
  }
}
