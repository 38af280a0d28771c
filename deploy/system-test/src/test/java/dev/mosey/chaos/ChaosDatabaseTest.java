package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChaosDatabaseTest {
  /** A crash fault restarts the server, possibly after an interrupt has cleaned up the run. */
  @Test
  @Tag("long")
  void doesNotRestartAfterClose(@TempDir Path directory) throws IOException {
    Path pidFile = directory.resolve("database/data/postmaster.pid");
    ChaosDatabase database = new ChaosDatabase(directory.resolve("database"), "127.0.0.2");
    try {
      assertThat(pidFile).exists();
      database.close();
      assertThatThrownBy(database::start).isInstanceOf(TestbedException.class);
      assertThat(pidFile).doesNotExist();
    } finally {
      if (Files.exists(pidFile)) {
        database.crash();
      }
    }
  }
}
