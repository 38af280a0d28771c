package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Other file systems below the home directory affect only the tasks that use them. Needs root. */
@Tag("extended")
class NestedMountsTest {

  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    Prerequisites.assumeInstalled("sshfs");
    mount = new TestMount(root, 1000);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  @AfterEach
  void unmountNested() throws IOException {
    mount.runAtHome("umount -lf campus 'new disk' || true");
  }

  /** Connects sshfs to an SFTP server through pipes, and returns the server's process id. */
  private static long mountSshfs(Path source) throws IOException {
    mount.runAtHome("mkdir -p campus; rm -f ../up ../down; mkfifo ../up ../down");
    Process server = mount.startAtHome("exec /usr/lib/openssh/sftp-server <../up >../down");
    mount.startAtHome(
        "exec sshfs -f -o passive,dir_cache=no,attr_timeout=0 :"
            + source
            + " campus >../up <../down");
    mount.runAtHome("timeout 30 sh -c 'until mountpoint -q campus; do sleep 0.02; done'");
    return server.pid();
  }

  @Test
  void nextTaskSeesMountAndUnmount() throws IOException {
    mount.runAtHome("mkdir 'new disk'; touch 'new disk/covered'");
    assertThat(mount.run("beta", "ls new*")).isEqualTo("covered");
    mount.runAtHome("mount -t tmpfs tmpfs 'new disk'; touch 'new disk/input'");
    assertThat(mount.run("beta", "cd new*; touch result; ls")).isEqualTo("input\nresult");
    mount.runAtHome("umount -l 'new disk'");
    assertThat(mount.run("beta", "ls new*")).isEqualTo("covered");
  }

  @Test
  void listsLargeSshfsDirectory(@TempDir Path source) throws IOException {
    mount.runAtHome("cd " + source + "; seq 4200 | xargs touch");
    mountSshfs(source);
    assertThat(mount.run("beta", "ls campus | wc -l")).isEqualTo("4200");
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void stalledMountBlocksOnlyItsUsers(@TempDir Path source) throws IOException {
    long server = mountSshfs(source);
    TestMount.Task user =
        mount.start(
            "beta",
            "ls campus; exec 8>campus/out; echo; read; head -c 12M /dev/zero >&8 & mkdir campus/d;"
                + " wait");
    user.readLine();
    mount.runAtHome("kill -STOP " + server);
    user.proceed();
    user.awaitBlocked();
    for (String host : List.of("beta", "gamma")) {
      assertThat(mount.run(host, "echo works >f; cat f; rm f; ls")).contains("works", "campus");
    }
    mount.runAtHome("kill -CONT " + server);
    assertThat(user.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(source.resolve("out")).hasSize(12 << 20);
    assertThat(source.resolve("d")).isDirectory();
  }
}
