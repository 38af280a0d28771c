package dev.mosey.node.store.rocks;

import dev.mosey.node.store.disk.StoreException;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;
import org.rocksdb.Options;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;
import org.rocksdb.Status;

/** Finds the table that keeps a store from opening. RocksDB may blame its manifest instead. */
@NullMarked
final class TableCheck {
  private TableCheck() {}

  /** Returns nothing if the failure is of another kind, or all tables can be opened. */
  static Optional<StoreException> findCorruption(Path directory, RocksDBException failure) {
    if (!isCorruption(failure)) {
      return Optional.empty();
    }
    try (DirectoryStream<Path> tables = Files.newDirectoryStream(directory, "*.sst");
        Options options = new Options()) {
      for (Path table : tables) {
        try (SstFileReader reader = new SstFileReader(options)) {
          reader.open(table.toString());
        } catch (RocksDBException e) {
          // A crash can also leave an incomplete table, which the store does not use.
          if (isCorruption(e) && String.valueOf(failure.getMessage()).contains(e.getMessage())) {
            return Optional.of(StoreException.corrupt(table.toString(), e.getMessage(), failure));
          }
        }
      }
    } catch (IOException e) {
      failure.addSuppressed(e);
    }
    return Optional.empty();
  }

  private static boolean isCorruption(RocksDBException e) {
    return e.getStatus() != null && e.getStatus().getCode() == Status.Code.Corruption;
  }
}
