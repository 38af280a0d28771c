package dev.mosey.node.host.live;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads a directory while another thread creates and deletes files in it, as dpkg does. */
class ChangingTreeTest {
  private static final int STABLE_FILES = 50;
  private static final int TEMPORARY_FILES = 5;
  private static final int ROUNDS = 300;

  @TempDir private Path directory;

  @Test
  void libraryFingerprintIgnoresVanishingFiles() throws Exception {
    assertUnaffected(() -> CompatibilityProbe.libraryFingerprint(directory));
  }

  @Test
  void directorySizeCountsFilesAfterVanishedOne() throws Exception {
    DirectorySize size = new DirectorySize(() -> Stream.of(directory), Runnable::run);
    assertUnaffected(() -> {
      size.refresh();
      return size.bytes();
    });
    assertThat(size.bytes()).isEqualTo(STABLE_FILES);
  }

  private void assertUnaffected(Callable<Object> measurement) throws Exception {
    for (int i = 0; i < STABLE_FILES; i++) {
      Files.writeString(directory.resolve("lib" + i + ".so"), "x");
    }
    Object expected = measurement.call();
    AtomicBoolean isDone = new AtomicBoolean();
    FutureTask<Object> changes =
        new FutureTask<>(() -> {
          while (!isDone.get()) {
            createAndDeleteFiles();
          }
          return true;
        });
    Thread.ofPlatform().start(changes);
    try {
      for (int round = 0; round < ROUNDS; round++) {
        assertThat(measurement.call()).isEqualTo(expected);
      }
    } finally {
      isDone.set(true);
      changes.get();
    }
  }

  private void createAndDeleteFiles() throws IOException {
    for (int i = 0; i < TEMPORARY_FILES; i++) {
      Files.createFile(directory.resolve(i + ".dpkg-new"));
    }
    for (int i = 0; i < TEMPORARY_FILES; i++) {
      Files.delete(directory.resolve(i + ".dpkg-new"));
    }
  }
}
