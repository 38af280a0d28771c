package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A name that programs create and remove as a lock protects their files, even open ones. */
@Tag("extended")
class NameLocksTest {
  private static String counter(
      String name, String increment, int count, String lock, String unlock) {
    return """
    exec python3 -uc 'import mmap, os, time
    name = "%s"; lock = name + ".lock"; own = f"{name}.{os.getpid()}"; open(own, "w").close()
    r, w, f = (os.open(name, mode) for mode in (os.O_RDONLY, os.O_WRONLY, os.O_RDWR))
    def following(data): return (int.from_bytes(data, "big") + 1).to_bytes(4, "big")
    def written(): os.pwrite(f, following(os.pread(f, 4, 0)), 0)
    def separately(): os.pwrite(w, following(os.pread(r, 4, 0)), 0)
    def mapped(): m[:4] = following(m[:4])
    def store(count): os.pwrite(w, count.to_bytes(4, "big"), 0)
    def linked():
        count = int(os.readlink(name + ".link")) + 1; store(count)
        os.symlink(str(count), own + ".new"); os.rename(own + ".new", name + ".link")
    def sized():
        count = os.stat(name + ".token").st_size + 1; store(count)
        os.truncate(name + ".token", count)
    def marked():
        if os.path.exists(name + ".mark"): os.unlink(name + ".mark")
        else: open(name + ".mark", "x").close()
        written()
    increment = %s
    if increment == separately: os.close(f)
    else: m = mmap.mmap(f, 0)
    print("ready"); input(); count = 0
    while count < %d:
        try: %s
        except (FileExistsError, FileNotFoundError): time.sleep(0.0002); continue
        increment(); count += 1; %s; time.sleep(0.001)'
    """
        .formatted(name, increment, count, lock, unlock);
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
        "os.mkdir(lock)                                  | os.rmdir(lock)       | written",
        "os.mkdir(lock)                                  | os.rmdir(lock)       | mapped",
        "os.mkdir(lock)                                  | os.rmdir(lock)       | separately",
        "os.mkdir(lock)                                  | os.rmdir(lock)       | linked",
        "os.mkdir(lock)                                  | os.rmdir(lock)       | sized",
        "os.mkdir(lock)                                  | os.rmdir(lock)       | marked",
        "os.close(os.open(lock, os.O_CREAT + os.O_EXCL)) | os.unlink(lock)      | mapped",
        "os.symlink(own, lock)                           | os.unlink(lock)      | written",
        "os.link(own, lock)                              | os.unlink(lock)      | mapped",
        "os.rename(name + \".token\", own)     | os.rename(own, name + \".token\") | mapped"
      })
  void keepsEveryUpdate(String lock, String unlock, String increment) throws IOException {
    int count = Integer.getInteger("mosey.operations", 100);
    String name = increment + lock.hashCode();
    Files.write(mount.file(name), new byte[2 << 20]);
    Files.createFile(mount.file(name + ".token"));
    Files.createSymbolicLink(mount.file(name + ".link"), Path.of("0"));
    String script = counter(name, increment, count, lock, unlock);
    Process home = mount.startAtHome(script);
    List<TestMount.Task> tasks = List.of(mount.start("beta", script), mount.start("gamma", script));
    assertThat(home.inputReader().readLine()).isEqualTo("ready");
    for (TestMount.Task task : tasks) {
      task.lost.thenRun(task::kill);
      assertThat(task.readLine()).isEqualTo("ready");
    }
    for (TestMount.Task task : tasks) {
      task.proceed();
    }
    home.outputWriter().append('\n').close();
    for (TestMount.Task task : tasks) {
      assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    }
    assertThat(home.inputReader().lines()).isEmpty();
    assertThat(ByteBuffer.wrap(Files.readAllBytes(mount.file(name))).getInt()).isEqualTo(3 * count);
  }
}
