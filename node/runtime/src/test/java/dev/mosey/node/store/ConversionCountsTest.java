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

/** A conversion trusts neither side: it counts what has arrived. */
class ConversionCountsTest {
  @TempDir Path directory;

  private RocksStore books(String name) {
    return RocksStore.open(
        directory.resolve(name), settings().books(), SpaceWatch.unlimited(), true);
  }

  private Conversion.Side side(String name, BooksStore books, Disk disk) throws IOException {
    Path blobs = Files.createDirectories(directory.resolve(name + "-blobs"));
    Path output = Files.createDirectories(directory.resolve(name + "-output"));
    FileBlobStore kept =
        FileBlobStore.open(Disk.real(), blobs, settings().blobs(), SpaceWatch.unlimited());
    return new Conversion.Side(name, books, kept, disk, output);
  }

  @Test
  void whatArrivesIncompleteIsRefusedAndTheSourceStaysTheOneToOpen() throws IOException {
    RecordingDisk disk = new RecordingDisk();
    try (RocksStore old = books("old");
        RocksStore fresh = books("fresh")) {
      Conversion.Side from = side("old", old, Disk.real());
      Conversion.Side to = side("fresh", fresh, disk);
      old.commit(new Commit().put(Family.EVENTS, new byte[] {1}, new byte[7])).join();
      Files.writeString(from.outputDirectory().resolve("1"), "hello");

      disk.lost = "1";
      assertThatThrownBy(() -> Conversion.carry(from, to, ALPHA))
          .isInstanceOf(StoreException.class)
          .hasMessage(
              "incomplete copy of output of alpha: the source has 1 (5 bytes), the target has 0 (0"
                  + " bytes)");
      Conversion.check(old, ALPHA, "fresh");
      assertThatThrownBy(() -> Conversion.check(fresh, ALPHA, "old"))
          .hasMessageContaining("conversion of the job records of alpha is incomplete");

      disk.lost = null;
      assertThat(Conversion.carry(from, to, ALPHA))
          .containsEntry("events", new Conversion.Counted(1, 7))
          .containsEntry("output", new Conversion.Counted(1, 5));
      Conversion.check(fresh, ALPHA, "old");
      assertThatThrownBy(() -> Conversion.check(old, ALPHA, "fresh"))
          .hasMessageContaining("were moved to the 'fresh' store");
    }
  }
}
