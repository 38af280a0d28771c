package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.Libc;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.user.ClassLocation;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The mount behaves like a local disk. All tests share two hosts, so caches are warm. */
class MountSemanticsTest {
  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    mount = new TestMount(root, 1000);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  static void compareRandomOperations(TestMount mount, Path local, long seed, int count)
      throws IOException {
    Path mounted = Files.createDirectory(mount.file("random-" + seed));
    Files.createFile(mount.file(mounted.getFileName() + ".lock"));
    TestMount.Task probe = mount.start("beta", ":");
    Path real = probe.taskMount.mount().visiblePath(mounted);
    probe.finish();
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String output =
        mount.run(
            "beta",
            ("%s -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED -cp %s:%s"
                    + " %s %s %s %s %d %d")
                .formatted(
                    java,
                    ClassLocation.of(RandomFileOperations.class),
                    ClassLocation.of(Libc.class),
                    RandomFileOperations.class.getName(),
                    mounted,
                    real,
                    local,
                    seed,
                    count));
    assertThat(Integer.parseInt(output.replace("succeeded ", ""))).isGreaterThan(count / 5);
  }

  @Test
  @Tag("extended")
  void randomOperationsMatchLocalDirectory(@TempDir Path local) throws IOException {
    compareRandomOperations(
        mount, local, Long.getLong("mosey.seed", 1), Integer.getInteger("mosey.operations", 5_000));
  }

  @Test
  void taskSeesAllWritesFromBeforeStart() throws IOException {
    Files.createDirectory(mount.file("fresh"));
    for (int round = 0; round < 10; round++) {
      Files.writeString(mount.file("fresh/same-size"), "v" + round);
      Files.writeString(mount.file("fresh/new-" + round), "n");
      String script =
          "cd fresh; cat same-size new-%d; [ ! -e new-%d ]; ls | wc -l".formatted(round, round + 1);
      assertThat(mount.run("beta", script)).isEqualTo("v" + round + "n" + (round + 2));
    }
  }

  @Test
  void nextTaskSeesWriteThroughUnwatchedHardLink() throws IOException {
    Path outside = Files.writeString(root.resolve("outside"), "old");
    Files.createLink(mount.file("linked"), outside);
    assertThat(mount.run("beta", "cat linked")).isEqualTo("old");
    Files.writeString(outside, "newer");
    assertThat(mount.run("beta", "cat linked")).isEqualTo("newer");
  }

  @Test
  void appendsLocksAndDirectoryRacesAreAtomicAcrossMachines() throws Exception {
    Files.writeString(mount.file("counter"), "0\n");
    // The shell's printf would use two writes, and the dd of uutils loses concurrent appends.
    String script =
        """
        set -e; for i in $(seq 40); do
          mkdir -p races/$i/deep; [ -d races/$i/deep ]
          perl -e 'syswrite STDOUT, "0" x 5000 . $/' >>log
          flock counter sh -c 'read n <counter; echo $((n + 1)) 1<>counter'
        done
        """;
    List<TestMount.Task> tasks = List.of(mount.start("beta", script), mount.start("gamma", script));
    Process homeProcess =
        new ProcessBuilder("bash", "-c", script).directory(mount.directory.toFile()).start();
    for (TestMount.Task task : tasks) {
      assertThat(task.readRemainingOutput()).isEmpty();
      assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    }
    assertThat(homeProcess.waitFor()).isZero();
    assertThat(mount.file("counter")).hasContent("120");
    assertThat(Files.readAllLines(mount.file("log"))).hasSize(120).containsOnly("0".repeat(5000));
  }

  @Test
  void sqliteKeepsUpdatesFromTwoHostsAndNeverSharesWal() throws IOException {
    Prerequisites.assumeInstalled("python3");
    String update =
        """
        python3 - <<'E'
        import sqlite3
        db = sqlite3.connect("plain.db", timeout=60, isolation_level=None)
        db.execute("pragma synchronous = off")
        db.execute("create table if not exists t(x)")
        for _ in range(25): db.execute("insert into t values (1)")
        E
        """;
    for (TestMount.Task task : List.of(mount.start("beta", update), mount.start("gamma", update))) {
      assertThat(task.readRemainingOutput()).isEmpty();
      task.finish();
    }
    String open =
        "python3 -uc \"import sqlite3; db = sqlite3.connect('%s.db', timeout=0,"
            + " isolation_level=None)\n";
    String count = "print(db.execute('select count(*) from t').fetchone()[0])\"";
    assertThat(mount.run("beta", open.formatted("plain") + count)).isEqualTo("50");

    String hold =
        "db.executescript('pragma journal_mode=wal; create table t(x); insert into t values"
            + " (1)')\n";
    TestMount.Task holder =
        mount.start("beta", open.formatted("wal") + hold + "print('open'); input()\"");
    assertThat(holder.readLine()).isEqualTo("open");
    assertThat(mount.run("beta", open.formatted("wal") + count)).isEqualTo("1");
    // SQLite itself would retry this lock for ten seconds before it reports an error.
    String connect = "python3 -c 'from fcntl import *; lockf(3, LOCK_SH | LOCK_NB, 1, 128)'";
    assertThat(mount.start("gamma", connect + " 3<>wal.db-shm").readRemainingOutput())
        .contains("BlockingIOError");
    holder.proceed();
    holder.finish();
    assertThat(mount.run("gamma", open.formatted("wal") + count)).isEqualTo("1");
  }

  @Test
  void executableAndMmapWritesReachHome() throws Exception {
    Prerequisites.assumeInstalled("python3");
    mount.run(
        "beta",
        """
        set -e; cp /bin/echo built; ./built; head -c 8192 /dev/zero >mapped
        python3 -c "import mmap; m = mmap.mmap(3, 0); m[5000:5002] = b'ok'" 3<>mapped
        """);
    assertThat(new ProcessBuilder(mount.file("built").toString()).start().waitFor()).isZero();
    assertThat(Files.readString(mount.file("mapped")).indexOf("ok")).isEqualTo(5000);
  }

  @Test
  void listsHugeDirectoryCompletelyInHomeOrder() throws IOException {
    Path huge = Files.createDirectory(mount.file("huge"));
    for (int i = 0; i < 4_500; i++) {
      Files.createLink(
          huge.resolve("f" + i),
          i == 0 ? Files.createFile(root.resolve("empty")) : huge.resolve("f0"));
    }
    assertThat(mount.run("beta", "[ -e huge/f4499 ] && [ ! -e huge/late ] && ls -U huge").lines())
        .containsExactly(huge.toFile().list());
    Files.createFile(huge.resolve("late"));
    assertThat(mount.run("beta", "ls huge/late; ls huge | wc -l")).isEqualTo("huge/late\n4501");
  }

  @Test
  void hiddenPathIsNotServedUnderAnyName(@TempDir Path otherRoot) throws IOException {
    Path key = Files.createDirectories(otherRoot.resolve("home/.ssh")).resolve("key");
    Files.createLink(otherRoot.resolve("home/copy"), Files.writeString(key, "private"));
    Files.createDirectories(otherRoot.resolve("home/.config/secret"));
    try (TestMount separateMount = new TestMount(otherRoot, 1000)) {
      String rename = "perl -e 'rename qw(.config), qw(moved) or print qq(moved: $!\\n)'";
      assertThat(
              separateMount.run("beta", "ls -AR; cat copy; " + rename + "; rm .ssh; readlink .ssh"))
          .contains("copy: No such file", "moved: Permission denied", "'.ssh': Permission denied")
          .containsPattern("/tmp/mosey-mount-\\w+/0/.ssh")
          .doesNotContain("private", "secret", "key");
    }
  }

  @Test
  void nextTaskSeesChangesWithoutWatches(@TempDir Path otherRoot) throws IOException {
    try (TestMount unwatched = new TestMount(otherRoot, 0)) {
      for (int round = 0; round < 3; round++) {
        Files.writeString(unwatched.file("value"), "v" + round);
        Files.createFile(unwatched.file("new-" + round));
        assertThat(unwatched.run("beta", "cat value; ls | wc -l"))
            .isEqualTo("v" + round + (round + 2));
      }
    }
  }

  @Test
  void targetsOfLinksInHiddenDirectoryAreHidden(@TempDir Path otherRoot) throws IOException {
    try (TestMount separateMount = new TestMount(otherRoot, 1000)) {
      separateMount.runAtHome(
          "mkdir -p .ssh dotfiles/keys; cd dotfiles; touch key keys/other vimrc; ln -s"
              + " ../dotfiles/key* ../.ssh; ln -s .. ../.ssh/home");
      assertThat(separateMount.run("beta", "find dotfiles -type f")).isEqualTo("dotfiles/vimrc");
    }
  }

  @Test
  void taskCreatesHiddenPathThatTheHostLacks() throws IOException {
    assertThat(
            mount.run(
                "beta",
                "set -e; mkdir .ssh; mkdir -p .ssh/a .config; echo 1 >.ssh/a/f;"
                    + " echo 2 >.config/secret; cat .ssh/a/f .config/secret"))
        .isEqualTo("1\n2");
    assertThat(mount.file(".ssh")).doesNotExist();
  }

  @Test
  @Tag("extended")
  void editingInPlaceKeepsGroupAndAcl() throws IOException {
    Prerequisites.assumeInstalled("setfacl");
    String acl =
        mount.runAtHome(
            "echo old >edited; chgrp 100 edited; setfacl -m u:1:r edited; getfacl edited");
    mount.run("beta", "sed -i s/old/new/ edited");
    assertThat(mount.file("edited")).hasContent("new");
    assertThat(mount.runAtHome("getfacl edited")).isEqualTo(acl);
  }

  @Test
  @Tag("extended")
  void extendedAttributesBehaveAsOnTheHome() throws IOException {
    Prerequisites.assumeInstalled("python3");
    String script =
        """
        mkdir %1$s; cd %1$s; mkdir d; touch f; ln -s f link; python3 - <<'E'
        import shutil
        from os import *
        def show(call, *arguments, **options):
            try: print(call(*arguments, **options))
            except OSError as e: print(e.strerror)
        for name in "f", "d", "link":
            for call, *arguments in (
                (listxattr,), (getxattr, "user.a"), (setxattr, "user.a", b"", XATTR_REPLACE),
                (setxattr, "user.a", bytes(range(256))), (setxattr, b"user.\\xff", b""),
                (setxattr, "user.a", b"", XATTR_CREATE), (getxattr, "user.a"), (listxattr,),
                (removexattr, b"user.\\xff"), (removexattr, "user.b"), (listxattr,)):
                show(call, name, *arguments, follow_symlinks=False)
        shutil.copy2("f", "copy"); print(listxattr("copy"))
        E\
        """;
    assertThat(mount.run("beta", script.formatted("mounted")))
        .isEqualTo(mount.runAtHome(script.formatted("direct")))
        .endsWith("['user.a']");

    String list = "python3 -c 'import os; print(os.listxattr(\"mounted\"))'";
    assertThat(mount.run("beta", list)).isEqualTo("[]");
    mount.runAtHome("python3 -c 'import os; os.setxattr(\"mounted\", \"user.new\", b\"\")'");
    assertThat(mount.run("beta", list)).isEqualTo("['user.new']");
  }

  @Test
  void changingTheOwnerClearsSetuid() throws IOException {
    assertThat(mount.run("beta", ": >setid; chmod 6755 setid; chown $UID setid; stat -c %a setid"))
        .isEqualTo("755");
  }

  @Test
  void unnamedFileAppearsOnlyWhenLinked() throws IOException {
    Prerequisites.assumeInstalled("python3");
    Prerequisites.assumeKernel(6, 1);
    String script =
        """
        mkdir unnamed; cd unnamed; umask 027; python3 - <<'E'
        import os
        file = os.open(".", os.O_TMPFILE | os.O_RDWR, 0o666)
        assert os.fstat(file).st_nlink == 0
        os.write(file, b"one ")
        print(os.listdir(), os.fstat(file).st_nlink, os.pread(file, 3, 0), end=" ")
        os.link(str(file), "named", src_dir_fd=os.open("/proc/self/fd", 0))
        os.write(file, b"two")
        print(os.fstat(file).st_nlink, oct(os.stat("named").st_mode), open("named").read())
        E\
        """;
    assertThat(mount.run("beta", script)).isEqualTo("[] 0 b'one' 1 0o100640 one two");
    assertThat(mount.file("unnamed/named")).hasContent("one two");
  }

  @Test
  void reportsTheHomesBirthTime() throws IOException {
    Prerequisites.assumeKernel(6, 6);
    Files.setLastModifiedTime(
        Files.writeString(mount.file("born"), "text"), FileTime.fromMillis(1_234));
    String script = "stat -c '%.9W %.9Y %.9Z %s %b %h %f %i' born";
    Process local =
        new ProcessBuilder("sh", "-c", script).directory(mount.directory.toFile()).start();
    assertThat(mount.run("beta", script)).isEqualTo(local.inputReader().readLine());
  }
}
