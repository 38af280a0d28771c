package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.SystemUsers;
import dev.mosey.testkit.Prerequisites;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Directories that lack read or search permission. The file server runs as an ordinary user. */
@Tag("extended")
class DirectoryPermissionsTest {
  @TempDir static Path root;
  private static TestUsers users;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    users = new TestUsers(TestUsers.makeTraversable(root));
    mount =
        new TestMount(root, 1000, new SystemUsers(false, Duration.ofSeconds(30)), TestUsers.ANN);
    mount.runAtHome("chown " + TestUsers.ANN + " .");
  }

  @AfterAll
  static void unmount() throws IOException {
    try (TestUsers _ = users;
        TestMount _ = mount) {
      // Closes those that exist.
    }
  }

  @Test
  void unsearchableDirectoryListsItsNames() throws IOException {
    mount.runAtHome("mkdir -p listed/sub; touch listed/file; chmod 444 listed");
    assertThat(mount.run("beta", "echo listed/*; stat listed/file || true"))
        .startsWith("listed/file listed/sub")
        .contains("Permission denied");
  }

  @Test
  void unsearchableDirectoryListsTheTypesOfItsEntries() throws IOException {
    mount.runAtHome("mkdir -p typed/sub; touch typed/file; ln -s file typed/link; chmod 444 typed");
    assertThat(mount.run("beta", "ls --file-type typed 2>&1 || true"))
        .isEqualToNormalizingWhitespace("file link@ sub/");
  }

  @Test
  void entriesReturnWithSearchPermission() throws IOException {
    String script =
        """
        set -e; mkdir restored; cd restored
        for i in $(seq 20); do
          mkdir -p $i/sub; echo data >$i/file
          chmod 0 $i/file $i/sub $i; chmod 700 $i $i/sub $i/file
          chmod 600 $i; echo $i/* >/dev/null; chmod 700 $i; cat $i/file
        done
        """;
    assertThat(mount.run("beta", script).lines()).hasSize(20).containsOnly("data");
  }

  @Test
  void cachedNamesAreDeniedWithoutSearchPermission() throws IOException {
    mount.run("beta", "mkdir -p cached/sub; touch cached/file cached/sub/file");
    String script = "stat -c %n cached/{file,sub,sub/file} || true";
    assertThat(mount.run("beta", script)).doesNotContain("Permission denied");
    mount.runAtHome("chmod 600 cached");
    assertThat(mount.run("beta", script).lines())
        .hasSize(3)
        .allMatch(line -> line.endsWith("Permission denied"));
  }

  @Test
  void ownChmodDeniesCachedNamesAtOnce() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mount.runAtHome(
        "mkdir -p own/{files,directories/{1..40}}; touch own/files/{1..40}; chown -R "
            + TestUsers.ANN
            + " own");
    String script =
        """
        cd own; /usr/bin/python3 - <<'E'
        import os
        for directory in ["files", "directories"] * 30:
            paths = [f"{directory}/{i}" for i in range(1, 41)]
            assert all(map(os.path.exists, paths))
            os.chmod(directory, 0o600)
            print(sum(map(os.path.exists, paths)))
            os.chmod(directory, 0o700)
        E
        """;
    assertThat(mount.run("beta", script).lines()).hasSize(60).containsOnly("0");
  }

  @Test
  void treeWalksReportUnsearchableDirectory() throws IOException {
    String script =
        """
        mkdir walked; cd walked
        for i in $(seq 10); do
          mkdir -p $i/{a/sub,b}; touch $i/b/file; chmod a-x $i/{a,b}
          du $i 2>&1 >/dev/null | sort; rm -rf $i/a 2>&1
        done | sed -E 's,[0-9]+/,,'
        """;
    assertThat(mount.run("beta", script).lines().distinct())
        .containsExactly(
            "du: cannot access 'a/sub': Permission denied",
            "du: cannot access 'b/file': Permission denied",
            "rm: cannot remove 'a/sub': Permission denied");
  }

  @Test
  void currentDirectoryKeepsItsPathWhenSearchPermissionReturns() throws IOException {
    TestMount.Task task =
        mount.start(
            "beta", "mkdir -p above/cwd; cd above/cwd; while read c; do eval \"$c\"; echo; done");
    task.ask("touch file");
    for (String mode : new String[] {"600", "700"}) {
      mount.runAtHome("chmod " + mode + " above");
      mount.run("beta", ":"); // A new task waits until the kernel has seen the change.
    }
    assertThat(task.ask("echo -n $(readlink /proc/self/cwd) $(ls)")).endsWith("/above/cwd file");
  }

  @Test
  void unreadableDirectoryCannotBeOpened() throws IOException {
    assertThat(mount.run("beta", "mkdir -m 300 unreadable; (: <unreadable) || echo refused"))
        .contains("Permission denied")
        .endsWith("refused");
  }
}
