package dev.mosey.node.store.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.RecordingDisk;
import dev.mosey.node.store.StoreFixtures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AtomicFileTest {
  @TempDir Path directory;

  @Test
  void readsLastWrittenContent() {
    AtomicFile file = new AtomicFile(directory.resolve("small"));
    assertThat(file.read()).isEmpty();
    file.writeText("one");
    file.writeText("two\nlines");
    assertThat(file.readText()).contains("two\nlines");
    file.write(new byte[0]);
    assertThat(file.read()).hasValueSatisfying(content -> assertThat(content).isEmpty());
  }

  @Test
  void reportsEveryFlippedByteWithFilePath() throws IOException {
    AtomicFile file = new AtomicFile(directory.resolve("small"));
    file.writeText("name=alpha\n");
    byte[] original = Files.readAllBytes(file.path());
    for (int offset = 0; offset < original.length; offset++) {
      Files.write(file.path(), original);
      StoreFixtures.flipBit(file.path(), offset);
      assertThatThrownBy(file::read)
          .as("byte %d", offset)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("corrupt record in " + file.path());
    }
  }

  @Test
  void reportsTruncatedFile() throws IOException {
    AtomicFile file = new AtomicFile(directory.resolve("small"));
    file.writeText("name=alpha\n");
    byte[] original = Files.readAllBytes(file.path());
    for (int length = 0; length < original.length; length++) {
      Files.write(file.path(), java.util.Arrays.copyOf(original, length));
      assertThatThrownBy(file::read).as("length %d", length).isInstanceOf(StoreException.class);
    }
  }

  @Test
  void syncsFileBeforeRenameAndDirectoryBeforeReturning() {
    RecordingDisk disk = new RecordingDisk();
    new AtomicFile(disk, directory.resolve("small")).writeText("x");
    assertThat(disk.operations)
        .containsExactly(
            "create small.new",
            "write small.new",
            "sync small.new",
            "rename small.new small",
            "sync-directory " + directory.getFileName());
  }

  @Test
  void crashAtAnyStepLeavesOldOrNewContent() throws IOException {
    for (int step = 1; step <= 5; step++) {
      Path path = directory.resolve("step" + step);
      new AtomicFile(path).writeText("old");
      RecordingDisk disk = new RecordingDisk();
      disk.failAt = step;
      AtomicFile file = new AtomicFile(disk, path);
      assertThatThrownBy(() -> file.writeText("new")).isInstanceOf(StoreException.class);
      assertThat(new AtomicFile(path).readText()).get().isIn("old", step == 5 ? "new" : "old");
      // A leftover temporary file must not block the next write.
      new AtomicFile(path).writeText("later");
      assertThat(new AtomicFile(path).readText()).contains("later");
    }
  }
}
