package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Updates of one file from several machines are all kept, or a task fails and names the file. */
class SharedUpdatesTest {
  /** Maps a file as {@code m}, and executes one statement per line. */
  private static final String MAPPER =
      """
      exec python3 -uc 'import mmap, os, sys
      m = mmap.mmap(3, 0)
      for line in sys.stdin:
          try: exec(line); print("ok")
          except OSError: print("failed")' 3<>\
      """;

  private static final String INCREMENT = "sh -c 'read n <counter; echo $((n + 1)) 1<>counter'";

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

  private static TaskMount.Result stop(TestMount.Task task) {
    task.kill();
    return task.finish();
  }

  private static void assertFailsFor(TestMount.Task task, String file) {
    task.lost.orTimeout(20, TimeUnit.SECONDS).join();
    TaskMount.Result result = stop(task);
    assertThat(result.outcome()).isEqualTo(Outcome.CONFLICT);
    assertThat(result.reason()).contains(mount.file(file).toString());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 800, 5000})
  void machinesFillTheirOwnPartsOfOneMapping(int width) throws IOException {
    String name = "rows-" + width;
    Files.writeString(mount.file(name), "012345".repeat(width * 50));
    List<TestMount.Task> tasks =
        List.of(mount.start("beta", MAPPER + name), mount.start("gamma", MAPPER + name));
    String fill =
        "w = "
            + width
            + "; [(m.seek(i), m.write(b'%d' * w)) for i in range(%d * w, len(m), 3 * w)]";
    assertThat(tasks.get(0).ask(fill.formatted(7, 0))).isEqualTo("ok");
    assertThat(tasks.get(1).ask(fill.formatted(8, 1))).isEqualTo("ok");
    mount.runAtHome(MAPPER + name + " <<<\"" + fill.formatted(9, 2) + "\"");
    for (TestMount.Task task : tasks) {
      assertThat(task.ask("m.flush()")).isEqualTo("ok");
      assertThat(stop(task).outcome()).isEqualTo(Outcome.DELIVERED);
    }
    String expected = ("7".repeat(width) + "8".repeat(width) + "9".repeat(width)).repeat(100);
    assertThat(Files.readString(mount.file(name)).equals(expected)).isTrue();
  }

  /** No program flushes its mapping, and only the first store changes the file's time. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "flock(f, 2); m[0] += 1; flock(f, 8)",
        "flock(f, 2); m[0] += 1; f.close()",
        "lockf(f, 2); m[0] += 1; f.close()",
        "flock(3, LOCK_SH); flock(f, 2); m[0] += 1; flock(f, 8)",
        "flock(f, 2); m[0] += 1; os.unlink(f.name)",
        "flock(f, 2); m[0] += 1; f.close(); f = open(f.name); flock(f, 2 | LOCK_NB); f.close()"
      })
  void separateLockFileProtectsMapping(String increment) throws IOException {
    String name = "guarded" + increment.hashCode();
    Files.write(mount.file(name), new byte[2 << 20]);
    List<TestMount.Task> tasks =
        List.of(mount.start("beta", MAPPER + name), mount.start("gamma", MAPPER + name));
    tasks.forEach(task -> task.lost.thenRun(task::kill));
    Process home = mount.startAtHome(MAPPER + name);
    String turn = "from fcntl import *; f = open('" + name + ".lock', 'a'); " + increment;
    for (int round = 0; round < 20; round++) {
      for (TestMount.Task task : tasks) {
        assertThat(task.ask(turn + "; m[0]")).isEqualTo("ok");
        home.outputWriter().append(turn).append('\n').flush();
        assertThat(home.inputReader().readLine()).isEqualTo("ok");
      }
    }
    home.destroy();
    tasks.forEach(task -> assertThat(stop(task).outcome()).isEqualTo(Outcome.DELIVERED));
    assertThat(Files.readAllBytes(mount.file(name))[0]).isEqualTo((byte) 80);
  }

  @Test
  void recordLockAtTheOffsetOfSqlitesLocksProtectsMapping() throws IOException {
    mount.runAtHome("truncate -s 1025M records");
    String turn =
        "from fcntl import *; i = 1 << 30; lockf(3, LOCK_EX, 8, i); m[i] += 1; lockf(3, LOCK_UN, 8,"
            + " i)";
    TestMount.Task task = mount.start("beta", MAPPER + "records");
    assertThat(task.ask(turn)).isEqualTo("ok");

    assertThat(mount.runAtHome("od -An -tu1 -j 1G -N 1 records")).isEqualTo("1");
    stop(task);
  }

  @Test
  void machinesThatChangeTheSameMappedBytesFail() throws IOException {
    Files.writeString(mount.file("same"), "0");
    TestMount.Task task = mount.start("beta", MAPPER + "same");
    task.ask("m[0] += 1");
    mount.runAtHome(MAPPER + "same <<<'m[0] += 2'");
    task.lost.thenRun(task::kill);
    task.ask("m.flush()");
    assertFailsFor(task, "same");
  }

  @Test
  void mappingThatExceedsTheKeptPagesLosesNothingSilently() throws IOException {
    mount.runAtHome("seq 3000000 >large");
    TestMount.Task task = mount.start("beta", MAPPER + "large");
    assertThat(
            task.ask("m[0] = 97; m[:]; os.pwrite(3, b'b', 1); m[2] = 99; m[8192] = 100; m.flush()"))
        .isEqualTo("ok");
    assertThat(mount.runAtHome("head -c 3 large; head -c 8193 large | tail -c 1"))
        .isEqualTo("abcd");
    task.ask("m[65536] = 97");
    mount.runAtHome("printf z | dd of=large bs=1 seek=65537 conv=notrunc");
    task.lost.thenRun(task::kill);
    task.ask("m.flush()");
    assertFailsFor(task, "large");
    assertThat(Files.readString(mount.file("large")).charAt(65537)).isEqualTo('z');
  }

  @Test
  void directoryLockExcludesOtherMachines() throws Exception {
    Files.writeString(mount.file("counter"), "0\n");
    String turns = "echo ready; read; for i in {1..25}; do ";
    List<TestMount.Task> tasks =
        List.of(
            mount.start("beta", turns + "flock . " + INCREMENT + "; done"),
            mount.start(
                "gamma", "exec 9<.; " + turns + "flock 9; " + INCREMENT + "; flock -u 9; done"));
    for (TestMount.Task task : tasks) {
      task.readLine();
    }
    for (TestMount.Task task : tasks) {
      task.proceed();
    }
    mount.runAtHome("for i in {1..25}; do flock . " + INCREMENT + "; done");
    for (TestMount.Task task : tasks) {
      assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    }
    assertThat(mount.file("counter")).hasContent("75");
  }

  @Test
  void directoryLockIsReleasedWhileTheDirectoryStaysOpen() throws IOException {
    TestMount.Task task =
        mount.start(
            "beta", "mkdir held; exec 9<held; flock 9; >held/f; echo; read; flock -u 9; read");
    task.readLine();
    assertThat(mount.runAtHome("flock -n held true || echo taken")).isEqualTo("taken");
    task.proceed();
    mount.runAtHome("flock -w 20 held true");
    stop(task);
  }

  @Test
  void sharedFileThatWasOpenedBeforeTheDirectoryLockFails() throws IOException {
    TestMount.Task task =
        mount.start("beta", "exec 8<>early 9<.; echo; read; flock 9; echo 1 >&8; read");
    task.readLine();
    mount.runAtHome("flock . echo 1 >early");
    task.proceed();
    assertFailsFor(task, "early");
  }

  @Test
  @Tag("extended")
  void lmdbWritersOnSeveralMachinesTakeTurns() throws IOException {
    String open =
        "timeout 40 /usr/bin/python3 -c 'import lmdb, os, time; db = lmdb.open(\"lmdb\")\n";
    String write =
        """
        for i in range(30):
            with db.begin(write=True) as t: t.put(os.urandom(8), b"x"); time.sleep(0.005)'
        """;
    Files.createDirectory(mount.file("lmdb"));
    for (TestMount.Task task :
        List.of(
            mount.start("beta", open + write),
            mount.start("gamma", open + write),
            mount.start("beta", open + write))) {
      assertThat(task.readRemainingOutput()).isEmpty();
      assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    }
    assertThat(mount.runAtHome(open + "print(db.stat()[\"entries\"])'")).isEqualTo("90");
  }

  @Test
  void overwritingRunningProgramFailsTheTask() throws IOException {
    mount.runAtHome("cp /bin/cat overwritten");
    TestMount.Task task = mount.start("beta", "./overwritten");
    task.ask("running");
    mount.runAtHome("dd if=/bin/cat of=overwritten conv=notrunc");
    assertFailsFor(task, "overwritten");
  }

  @Test
  void touchingOrReplacingRunningProgramIsHarmless() throws IOException {
    TestMount.Task task = mount.start("beta", "cp /bin/cat rebuilt; ./rebuilt");
    task.ask("running");
    for (String change :
        List.of("touch rebuilt; chmod 700 rebuilt", "rm rebuilt; cp /bin/ls rebuilt")) {
      mount.runAtHome(change);
      mount.run("beta", ":");
      assertThat(task.ask("running")).isEqualTo("running");
    }
    assertThat(stop(task).outcome()).isEqualTo(Outcome.DELIVERED);
  }

  /** A kernel thread writes the pages. Like an exiting process, it has no memory of its own. */
  @Test
  void slowBackgroundWritebackIsNotInterrupted() throws IOException {
    mount.runAtHome("truncate -s 24M slow");
    TestMount.Task task = mount.start("beta", MAPPER + "slow");
    task.ask("import ctypes, threading; m[:]");
    mount.dropConnections(false);
    try {
      task.ask(
          "t = threading.Thread(target=lambda: [ctypes.memset((ctypes.c_char * 1).from_buffer(m),"
              + " 1, len(m)), ctypes.CDLL(None).syncfs(3)]); t.start()");
      task.awaitBlocked();
    } finally {
      mount.dropConnections(true);
    }
    assertThat(task.ask("t.join(); m.flush()")).isEqualTo("ok");
    assertThat(stop(task).outcome()).isEqualTo(Outcome.DELIVERED);
  }
}
