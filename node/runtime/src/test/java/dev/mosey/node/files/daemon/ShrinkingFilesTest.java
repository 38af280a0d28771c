package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A task never acts on the old size of a file that another machine has truncated. */
@Tag("extended")
class ShrinkingFilesTest {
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

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {"open(name, \"rb\").read() | 3000", "os.pread(f, 1 << 20, 0) | 30000"})
  void readDuringTruncationReturnsOnlyWrittenData(String read, int size) throws IOException {
    String name = "rewritten" + size;
    Files.writeString(mount.file(name), "x".repeat(size));
    Process writer =
        mount.startAtHome(
            """
            exec python3 -c 'import random, time
            random.seed(1)
            while True:
                with open("%s", "wb") as f:
                    time.sleep(random.random() / 2000); f.write(b"x" * random.randrange(%d))
                time.sleep(random.random() / 1000)'
            """
                .formatted(name, size));
    String reader =
        """
        exec python3 -c 'import os
        name = "%s"; f = os.open(name, 0); last = None; changes = wrong = 0
        while changes < %d:
            data = %s; changes += data != last; last = data; wrong += bool(data.strip(b"x"))
        print(wrong)'
        """
            .formatted(name, Integer.getInteger("mosey.operations", 300), read);
    try {
      for (TestMount.Task task :
          List.of(mount.start("beta", reader), mount.start("beta", reader))) {
        assertThat(task.readRemainingOutput()).isEqualTo("0");
        task.finish();
      }
    } finally {
      writer.destroy();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "flock(f, 2); f.write(bytes(3)); flock(f, 8)",
        "flock(lock, 2); f.write(bytes(3)); flock(lock, 8)",
        "os.mkdir(f.name + \".d\"); f.write(bytes(3)); os.rmdir(f.name + \".d\")"
      })
  void appendUnderLockReportsItsOffsetAfterTruncation(String append) throws IOException {
    Path path = Files.createFile(mount.file("log" + append.hashCode()));
    TestMount.Task task =
        mount.start(
            "beta",
            """
            exec python3 -uc 'import os; from fcntl import flock
            f = open("%s", "ab", 0); lock = open(f.name + ".lock", "w")
            while input(): %s; print(f.tell())'
            """
                .formatted(path.getFileName(), append));
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < Integer.getInteger("mosey.operations", 200); round++) {
      int size = random.nextInt(10_000);
      Files.write(path, new byte[size]);
      assertThat(task.ask("append")).as("round %d", round).isEqualTo(Integer.toString(size + 3));
    }
    task.proceed();
    task.finish();
  }
}
