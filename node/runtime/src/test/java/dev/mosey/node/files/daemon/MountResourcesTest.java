package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.testkit.Prerequisites;
import java.io.FilterInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The processes and traffic that a home's tasks cost a host. */
class MountResourcesTest {
  @TempDir Path root;

  @Test
  void fiftyWorkingDirectoriesShareOneMount() throws IOException {
    try (TestMount mount = new TestMount(root, 1000)) {
      Set<String> mountIds = new HashSet<>();
      for (int i = 0; i < 50; i++) {
        mount.submitFrom(Files.createDirectory(mount.file("run-" + i)), List.of());
        TestMount.Task task = mount.start("beta", ":");
        assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
        mountIds.add(task.taskMount.mount().id());
        assertThat(mountIds).hasSize(1);
      }
    }
  }

  @Test
  @Tag("extended")
  void keepsFourIdleMountsAndEveryBusyOne() throws IOException {
    try (TestMount mount = new TestMount(root, 1000)) {
      TestMount.Task busy = mount.start("beta", "read; ls -d .");
      for (int i = 0; i < 6; i++) {
        mount.submitFrom(
            mount.directory, List.of(Files.createDirectory(root.resolve("set-" + i)).toString()));
        mount.run("beta", ":");
      }
      TestMount.await(() -> mount.helpersOf("beta").size() == 5);
      assertThat(busy.ask("")).isEqualTo(".");
    }
  }

  @Test
  void randomReadsFetchLittleMoreThanTheyRead() throws IOException {
    Prerequisites.assumeInstalled("perl");
    AtomicLong receivedBytes = new AtomicLong();
    try (TestMount mount = new TestMount(root, 1000)) {
      mount.wrapConnections(link ->
          new Duplex(
              link.socket(),
              new FilterInputStream(link.in()) {
                @Override
                public int read(byte[] buffer, int offset, int length) throws IOException {
                  int count = super.read(buffer, offset, length);
                  receivedBytes.addAndGet(count);
                  return count;
                }
              },
              link.out()));
      mount.runAtHome("truncate -s 600M big");
      mount.run(
          "beta",
          "perl -e 'srand 1; sysseek STDIN, 4096 * int rand 150000, 0 and sysread STDIN, $b, 4096"
              + " for 1..3000' <big");
      assertThat(receivedBytes.get()).isBetween(11L << 20, 20L << 20);
    }
  }
}
