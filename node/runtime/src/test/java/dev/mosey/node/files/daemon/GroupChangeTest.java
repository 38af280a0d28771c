package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.mosey.node.user.SystemUsers;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In a multi-user cluster, the file server has the groups with which a job was submitted. */
@Tag("extended")
class GroupChangeTest {
  @TempDir Path root;

  @Test
  void newJobLosesRevokedGroupWhileOlderTaskContinues() throws IOException {
    TestUsers.assumeAvailable();
    SystemUsers users = new SystemUsers(false, Duration.ofSeconds(30));
    try (TestUsers _ = new TestUsers(TestUsers.makeTraversable(root));
        TestMount mount = new TestMount(root, 1000, users, TestUsers.ANN)) {
      mount.runAtHome("echo data >lab; chmod 640 lab; chgrp " + TestUsers.GROUP + " lab");
      TestMount.Task older = mount.start("beta", "while read; do cat lab; done");
      assertThat(older.ask("")).isEqualTo("data");

      mount.runAtHome("gpasswd -d " + TestUsers.ANN + " " + TestUsers.GROUP);
      TestMount.await(
          () -> assertDoesNotThrow(() -> users.account(TestUsers.ANN)).groups().size() == 1);
      mount.submitFrom(mount.directory, List.of());

      assertThat(mount.run("beta", "cat lab || true")).contains("Permission denied");
      assertThat(older.ask("")).isEqualTo("data");
    }
  }
}
