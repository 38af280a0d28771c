package dev.mosey.node.login;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.TestUsers;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class GroupsTest {
  @Test
  void findsMembershipDespiteAGroupWithoutAName(@TempDir Path directory) throws Exception {
    try (TestUsers _ = new TestUsers(directory)) {
      assertThat(new ProcessBuilder("groupdel", "--force", TestUsers.ANN).start().waitFor())
          .isZero();
      assertThat(Groups.hasMember(TestUsers.GROUP, TestUsers.ANN)).isTrue();
      assertThat(Groups.hasMember(TestUsers.BOB, TestUsers.ANN)).isFalse();
    }
  }
}
