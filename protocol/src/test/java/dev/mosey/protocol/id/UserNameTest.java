package dev.mosey.protocol.id;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class UserNameTest {
  /** Otherwise all users without a name would count as one user for fair share. */
  @Test
  void fallsBackToUidWhenUserHasNoName() throws IOException {
    Object uid = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    assertThat(UserName.of("?")).isEqualTo(uid.toString());
    assertThat(UserName.of("ann")).isEqualTo("ann");
  }
}
