package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Op;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the requests of real programs, and checks the shortcuts against the real kernel. */
@Tag("extended")
class RoundTripsTest {

  private static final FaultyLink LINK = new FaultyLink();

  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mount = new TestMount(root, 1000);
    mount.wrapConnections(LINK::wrap);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  @BeforeEach
  void declareNothing() {
    mount.setStable();
  }

  @Test
  void creatingAFileNeedsNoLookup() throws IOException {
    int before = LINK.requestCount(Op.BARRIER) + LINK.requestCount(Op.CREATE);
    mount.run("beta", "mkdir made; for i in {1..200}; do echo $i >made/$i; done");
    assertThat(LINK.requestCount(Op.BARRIER) + LINK.requestCount(Op.CREATE) - before)
        .isBetween(200, 240);
    assertThat(mount.file("made/200")).hasContent("200");
  }

  @Test
  void creationSeesWhatTheHomeHasJustChanged() throws IOException {
    TestMount.Task task = mount.start("beta", "while read f; do echo x >>$f && echo ok; done");
    for (int i = 0; i < 100; i++) {
      Path run = Files.createDirectories(mount.file("run" + i + "/out"));
      assertThat(task.ask("run" + i + "/out/first")).isEqualTo("ok");
      Files.deleteIfExists(mount.file("latest"));
      Files.createSymbolicLink(mount.file("latest"), run.getParent());
      assertThat(task.ask("latest/out/" + i)).isEqualTo("ok");
      Files.createSymbolicLink(run.resolve("link"), Path.of("first"));
      assertThat(task.ask("latest/out/link")).isEqualTo("ok");
      assertThat(run.resolve("" + i)).exists();
      assertThat(run.resolve("first")).hasContent("x\nx");
    }
  }

  @Test
  void onlyTasksThatDeclareATreeSkipTheHome() throws IOException {
    mount.runAtHome("mkdir tree; echo data >tree/file");
    String script = "for i in {1..300}; do read <tree/file; [ ! -e tree/missing ]; done";
    for (boolean isStable : List.of(true, false)) {
      mount.setStable(mount.file(isStable ? "tree" : "other").toString());
      int before = LINK.requestCount(Op.OPEN) + LINK.requestCount(Op.BARRIER);
      mount.run("beta", script);
      assertThat(LINK.requestCount(Op.OPEN) + LINK.requestCount(Op.BARRIER) - before)
          .isBetween(isStable ? 0 : 600, isStable ? 150 : 700);
    }
  }

  @Test
  void stableFileThatIsReplacedReadsAsOldOrNew() throws IOException {
    mount.runAtHome("mkdir cache; seq 3000 >cache/f");
    mount.setStable(mount.file("cache").toString());
    Process writer =
        mount.startAtHome("until [ -e cache/end ]; do seq 3000 >cache/t; mv cache/t cache/f; done");
    assertThat(
            mount.run(
                "beta",
"""
set -e
                python3 -c 'print({len(open("cache/f").readlines()) for _ in range(2000)})'
touch cache/end
"""))
        .isEqualTo("{3000}");
    writer.onExit().join();
  }

  @ParameterizedTest
  @CsvSource({"lockf, a-shm", "lockf, b-lock", "flock, c.so"})
  void downgradeWritesMappedPages(String call, String lock) throws IOException {
    Files.write(mount.file(lock + ".data"), new byte[1]);
    String script =
"""
exec python3 -uc 'import mmap, sys, time; from fcntl import *
lock = %1$s; data = mmap.mmap(4, 1)
for line in sys.stdin: exec(line)' 3<>%2$s 4<>%2$s.data
"""
            .formatted(call, lock);
    TestMount.Task task = mount.start("beta", script);
    Process reader = mount.startAtHome(script);
    for (int round = 1; round <= 20; round++) {
      assertThat(task.ask("lock(3, LOCK_EX); data[0] += 1; print()")).isEmpty();
      reader.outputWriter().append("lock(3, LOCK_SH); print(data[0]); lock(3, LOCK_UN)\n").flush();
      assertThat(task.ask("time.sleep(0.01); lock(3, LOCK_SH); print()")).isEmpty();
      assertThat(reader.inputReader().readLine()).isEqualTo("" + round);
    }
  }
}
