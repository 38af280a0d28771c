package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Machines that change the same names at once get only the errors that a local disk can give. */
@Tag("extended")
class NameRacesTest {
  /** Each operation is followed by the one error that it may report. */
  private static final String RACER =
      """
      exec python3 -uc '
      import ctypes, os, random
      from errno import *
      def touch(name, flags=os.O_CREAT | os.O_RDWR): os.close(os.open(name, flags))
      libc = ctypes.CDLL(None, use_errno=True)
      def access(name):
          if libc.access(name.encode(), os.R_OK): raise OSError(ctypes.get_errno(), "access")
      print("ready"); me = input(); print("started"); random.seed(me); errors = set()
      operations = [line.rsplit(maxsplit=1) for line in \"""%s\""".split(";")]
      f = "%s"
      for _ in range(%d):
          code, allowed = random.choice(operations)
          try: eval(code)
          except OSError as e:
              if errorcode[e.errno] != allowed: errors.add(f"{code}: {e}")
      print(sorted(errors))'
      """;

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
  @ValueSource(
      strings = {
        "touch(f) none; os.unlink(f) ENOENT; os.truncate(f, 0) ENOENT",
        "touch(f, os.O_CREAT | os.O_TRUNC | os.O_WRONLY) none; touch(f, 0) ENOENT; os.unlink(f)"
            + " ENOENT",
        "touch(f, os.O_CREAT | os.O_EXCL) EEXIST; os.stat(f) ENOENT; os.unlink(f) ENOENT",
        "touch(me), os.rename(me, f) none; touch(f) none; os.utime(f) ENOENT; os.chmod(f, 0o644)"
            + " ENOENT",
        "touch(me), os.rename(me, f) none; touch(f) none; os.listxattr(f) ENOENT",
        "touch(f) none; os.rename(f, me) ENOENT; os.listdir() none",
        "os.truncate(f, random.randrange(99999)) ENOENT; touch(f) none; touch(f, 0) ENOENT",
        "os.mkdir(f) EEXIST; os.rmdir(f) ENOENT; os.stat(f) ENOENT",
        "os.symlink(me, f) EEXIST; os.readlink(f) ENOENT; os.unlink(f) ENOENT",
        "touch(f) none; access(f) ENOENT; os.unlink(f) ENOENT",
        "touch(me), os.link(me, f) EEXIST; os.unlink(f) ENOENT"
      })
  void racingMachinesSeeOnlyLocalErrors(String operations) throws IOException {
    int count = Integer.getInteger("mosey.operations", 500);
    String name = "f" + operations.hashCode();
    Process home = mount.startAtHome(RACER.formatted(operations, name, 10 * count));
    String script = RACER.formatted(operations, name, count);
    List<TestMount.Task> tasks = List.of(mount.start("beta", script), mount.start("gamma", script));
    assertThat(home.inputReader().readLine()).isEqualTo("ready");
    for (TestMount.Task task : tasks) {
      assertThat(task.readLine()).isEqualTo("ready");
    }

    for (TestMount.Task task : tasks) {
      assertThat(task.ask(name + "-" + tasks.indexOf(task))).isEqualTo("started");
    }
    home.outputWriter().append(name).append("-home\n").close();

    assertThat(home.inputReader().lines()).containsExactly("started", "[]");
    assertThat(tasks.stream().map(TestMount.Task::readRemainingOutput)).containsOnly("[]");
    tasks.forEach(TestMount.Task::finish);
  }

  @Test
  void twoHostsRemoveOneTree() throws IOException {
    mount.runAtHome("mkdir -p tree/{1..40}/s; touch tree/{1..40}/s/{a,b}");
    String script = "echo ready; read; rm -rf tree";
    List<TestMount.Task> tasks = List.of(mount.start("beta", script), mount.start("gamma", script));
    for (TestMount.Task task : tasks) {
      assertThat(task.readLine()).isEqualTo("ready");
    }

    for (TestMount.Task task : tasks) {
      task.proceed();
    }

    assertThat(tasks.stream().map(TestMount.Task::readRemainingOutput)).containsOnly("");
    assertThat(mount.file("tree")).doesNotExist();
    tasks.forEach(TestMount.Task::finish);
  }
}
