package dev.mosey.node.store.rocks;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDB;

/**
 * Tests that the extracted RocksDB native library (17 MB) is not left on disk, however the daemon
 * exits.
 */
class NativeLibraryTest {
  @TempDir Path directory;

  /** Loads the library and halts without running shutdown hooks, like a killed daemon. */
  static final class Main {
    public static void main(String[] arguments) {
      NativeLibrary.load();
      System.out.println(RocksDB.rocksdbVersion());
      Runtime.getRuntime().halt(0);
    }
  }

  @Test
  void deletesExtractedLibraryAfterLoading() throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djava.io.tmpdir=" + directory,
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                Main.class.getName())
            .redirectErrorStream(true)
            .start();
    String output =
        new String(
            process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(process.exitValue()).as(output).isZero();
    assertThat(output).containsPattern("\\d+\\.\\d+\\.\\d+");
    assertThat(directory).isEmptyDirectory();
  }
}
