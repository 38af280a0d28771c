package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A task reaches the data that another machine has appended, although the file keeps changing. */
@Tag("extended")
class GrowingFilesTest {
  /** Like LMDB, it maps the file without asking for the size. */
  private static String reader(String name, String barrier, String access) {
    return """
    exec python3 -uc 'import fcntl, os; from ctypes import *
    name = "%s"; f = os.open(name, os.O_RDWR); os.read(f, 1)
    mmap = CDLL(None).mmap; mmap.restype = c_void_p
    def mapped(): return string_at(mmap(None, c_size_t(offset + 3), 1, 1, f, None) + offset, 3)
    def read(): return os.pread(f, 3, offset)
    def sent():
        copy = os.memfd_create("copy"); os.sendfile(copy, f, offset, 3)
        with open(copy, "rb"): return os.pread(copy, 3, 0)
    lock = open(name + ".lock", "w")
    def await_size():
        while os.fstat(f).st_size <= offset: os.pread(f, 1, 0)
    print("open")
    while offset := int(input() or 0): %s; print(%s())'
    """
        .formatted(name, barrier, access);
  }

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
      value = {
        "f = os.open(name, 0)          | mapped",
        "f = os.open(name, 0)          | read",
        "fcntl.flock(f, fcntl.LOCK_SH) | mapped",
        "fcntl.flock(f, fcntl.LOCK_SH) | read",
        "fcntl.flock(lock, 1)          | mapped",
        "fcntl.flock(lock, 1)          | sent",
        "os.fsync(f)                   | read",
        "await_size()                  | mapped"
      })
  void appendedDataIsVisibleAfter(String barrier, String access) throws IOException {
    String name = access + barrier.hashCode();
    Path path = Files.writeString(mount.file(name), "old");
    TestMount.Task task = mount.start("beta", reader(name, barrier, access));
    assertThat(task.readLine()).isEqualTo("open");
    // Each of these changes invalidates the attributes that the kernel may be fetching.
    Process toucher =
        mount.startAtHome(
            "exec perl -e 'select(undef, undef, undef, 0.0002) while chmod 0644, @ARGV' " + name);
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      for (int round = 1; round <= Integer.getInteger("mosey.operations", 200); round++) {
        file.seek(1500L * round);
        file.writeBytes("new");
        assertThat(task.ask(Long.toString(1500L * round))).isEqualTo("b'new'");
      }
    } finally {
      toucher.destroy();
    }
    task.proceed();
    task.finish();
  }

  /** The child's fstat makes the mount push each new size while the parent fills the last page. */
  @Test
  void newSizeDoesNotOverwriteTheTasksOwnData() throws IOException {
    Path path = Files.createFile(mount.file("filled"));
    TestMount.Task task =
        mount.start(
            "beta",
            """
            exec python3 -uc 'import os, random, time; from ctypes import *
            f = os.open("filled", os.O_RDWR); random.seed(1)
            mmap = CDLL(None).mmap; mmap.restype = c_void_p
            base = mmap(None, c_size_t(1 << 30), 3, 1, f, None)
            child = os.fork()
            while not child: os.fstat(f)
            while size := int(input() or 0):
                time.sleep(random.random() / 2000)
                os.pwrite(f, b"w" * 4096, size - 4096); memset(base + size - 1, ord("m"), 1)
                time.sleep(0.002); print(os.pread(f, 2, size - 2))
            os.kill(child, 9); os.wait()'
            """);
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      for (int round = 1; round <= Integer.getInteger("mosey.operations", 1000); round++) {
        file.setLength(4096L * round);
        assertThat(task.ask(Long.toString(file.length()))).as("page %d", round).isEqualTo("b'wm'");
      }
    }
    task.proceed();
    task.finish();
    assertThat(Files.readString(path).replace("w".repeat(4095) + "m", "")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"fcntl.flock(f, 1)", "fcntl.flock(lock, 1)", "os.fsync(f)"})
  void seekFindsTheEndOfResizedFileAfter(String barrier) throws IOException {
    Path path = Files.createFile(mount.file("resized" + barrier.hashCode()));
    TestMount.Task task = startLoop(path, "r+b", barrier + "; print(f.seek(0, 2))");
    SplittableRandom random = new SplittableRandom(1);
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      for (int round = 0; round < Integer.getInteger("mosey.operations", 300); round++) {
        file.setLength(random.nextInt(50_000));
        LockSupport.parkNanos(1_000_000); // Lets the mount hear of both sizes.
        file.setLength(random.nextInt(50_000));
        assertThat(task.ask("seek")).isEqualTo(Long.toString(file.length()));
      }
    }
    task.proceed();
    task.finish();
  }

  @Test
  void unrelatedLockDoesNotHideThatFileHasShrunk() throws IOException {
    Path path = Files.createFile(mount.file("shrunk"));
    TestMount.Task task =
        mount.start(
            "beta",
            """
            exec python3 -uc 'import fcntl, os
            f = os.open("shrunk", os.O_RDWR); child = os.fork(); lock = open(f"lock{child}", "w")
            while not child: fcntl.flock(lock, 2); fcntl.flock(lock, 8)
            while input(): fcntl.flock(lock, 2); print(len(os.pread(f, 1 << 20, 0)))
            os.kill(child, 9); os.wait()'
            """);
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      for (int size = Integer.getInteger("mosey.operations", 2000); size > 0; size--) {
        file.setLength(size);
        assertThat(task.ask("read")).isEqualTo(Integer.toString(size));
      }
    }
    task.proceed();
    task.finish();
  }

  @ParameterizedTest
  @ValueSource(strings = {"f", "lock"})
  void appendUnderLockReportsItsOffset(String locked) throws IOException {
    Path path = Files.createFile(mount.file("indexed-" + locked));
    String append = "fcntl.flock(L, 2); f.write(bytes(3)); fcntl.flock(L, 8); print(f.tell())";
    TestMount.Task task = startLoop(path, "ab", append.replace("L", locked));
    for (int round = 1; round <= 100; round++) {
      Files.writeString(path, "home", StandardOpenOption.APPEND);
      assertThat(task.ask("append")).isEqualTo(Integer.toString(7 * round));
    }
    task.proceed();
    task.finish();
  }

  private static TestMount.Task startLoop(Path path, String mode, String body) throws IOException {
    return mount.start(
        "beta",
        """
        exec python3 -uc 'import fcntl, os
        f = open("%s", "%s", 0); lock = open(f.name + ".lock", "w")
        while input(): %s'
        """
            .formatted(path.getFileName(), mode, body));
  }
}
