package dev.mosey.node.store.rocks;

import dev.mosey.node.store.disk.StoreException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;
import org.rocksdb.NativeLibraryLoader;
import org.rocksdb.RocksDB;

/**
 * Loads the RocksDB native library. If {@code librocksdbjni-linux64.so} or its equivalent is on
 * {@code java.library.path}, as in the distribution, nothing is extracted; this is faster and works
 * with a noexec temporary directory. Otherwise the library is extracted, loaded and deleted
 * immediately. RocksDB would leave the deletion to JVM shutdown hooks, which a killed daemon never
 * runs.
 */
final class NativeLibrary {
  private static boolean loaded;

  private NativeLibrary() {}

  static synchronized void load() {
    if (loaded) {
      return;
    }
    try {
      Path directory = Files.createTempDirectory("mosey-rocksdb-");
      try {
        NativeLibraryLoader.getInstance().loadLibrary(directory.toString());
      } finally {
        delete(directory);
      }
      RocksDB.loadLibrary();
      loaded = true;
    } catch (IOException | UnsatisfiedLinkError | RuntimeException e) {
      throw new StoreException(
          StoreException.Kind.UNSUITABLE,
          "cannot load the RocksDB native library: " + e.getMessage(),
          "check that the temporary directory is not full or mounted noexec, or choose another with"
              + " -Djava.io.tmpdir",
          e);
    }
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
