package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A task that only reads a file sees the changes for which the home gets no inotify event. */
@Tag("extended")
class UnreportedChangesTest {
  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mount = new TestMount(root, 1000);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  /** Returns a task that executes the barrier for each line, and prints the file's last byte. */
  private static TestMount.Task startReader(Path path, String barrier) throws IOException {
    TestMount.Task task =
        mount.start(
            "beta",
            """
            exec python3 -uc 'import os, time; from fcntl import flock
            name = "%s"; f = os.open(name, 0); lock = open(name + ".lock", "w")
            print(os.pread(f, 99, 0)[-1])
            while expected := input():
                %s
                print(os.pread(f, 99, 0)[-1])'
            """
                .formatted(path.getFileName(), barrier));
    assertThat(task.readLine()).isEqualTo("0");
    return task;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "f = os.open(name, 0)",
        "flock(lock, 1)",
        "os.mkdir(name + expected)",
        "open(name + expected, \"x\")"
      })
  void storeToMappingOnTheHomeIsVisibleAfter(String barrier) throws IOException {
    Path path = Files.write(mount.file("mapped" + barrier.hashCode()), new byte[1]);
    TestMount.Task task = startReader(path, barrier);
    try (Arena arena = Arena.ofConfined();
        RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      MemorySegment mapping = file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, 1, arena);
      for (byte value = 1; value <= 20; value++) {
        mapping.set(ValueLayout.JAVA_BYTE, 0, value);
        assertThat(task.ask(Byte.toString(value))).isEqualTo(Byte.toString(value));
      }
    }
  }

  @Test
  void appendThroughUnwatchedHardLinkIsVisibleAfterLock() throws IOException {
    Path path = Files.write(mount.file("linked"), new byte[1]);
    Path outside = Files.createLink(root.resolve("outside"), path);
    TestMount.Task task = startReader(path, "flock(lock, 1)");
    try (RandomAccessFile file = new RandomAccessFile(outside.toFile(), "rw")) {
      for (int value = 1; value <= 20; value++) {
        file.seek(value);
        file.write(value);
        assertThat(task.ask("read")).isEqualTo(Integer.toString(value));
      }
    }
  }

  @Test
  void writeToDeletedFileArrivesWithoutLock() throws IOException {
    Path path = Files.write(mount.file("deleted"), new byte[1]);
    TestMount.Task task =
        startReader(path, "while os.pread(f, 99, 0)[-1] != int(expected): time.sleep(0.01)");
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      Files.delete(path);
      for (int value = 1; value <= 2; value++) {
        file.seek(value);
        file.write(value);
        assertThat(task.ask(Integer.toString(value))).isEqualTo(Integer.toString(value));
      }
    }
  }
}
