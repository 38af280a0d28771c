package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class NoexecMountsTest {
  private static final String MOUNTS =
      """
      /dev/vda / ext4 rw 0 0
      /dev/vdb /var ext4 rw,noexec 0 0
      /dev/vdc /var/opt ext4 rw 0 0
      /dev/vdd /my\\040disk ext4 rw 0 0
      tmpfs /my\\040disk tmpfs rw,noexec,nosuid 0 0
      """;

  @Test
  void innermostAndLatestMountDecides() {
    assertThat(NoexecMounts.containing(Path.of("/var/lib/./sim"), MOUNTS)).contains("/var");
    assertThat(NoexecMounts.containing(Path.of("/my disk/sim"), MOUNTS)).contains("/my disk");
    assertThat(NoexecMounts.containing(Path.of("/var/opt/sim"), MOUNTS)).isEmpty();
    assertThat(NoexecMounts.containing(Path.of("/various/sim"), MOUNTS)).isEmpty();
  }
}
