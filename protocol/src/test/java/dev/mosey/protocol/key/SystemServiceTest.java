package dev.mosey.protocol.key;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemServiceTest {
  @Test
  void personalKeyOrDirectoriesKeepRootAwayFromService(@TempDir Path directory) throws IOException {
    String home = directory.toString();
    assertThat(SystemService.hasPersonalSetup(Map.of("HOME", home), home)).isFalse();
    for (String name : List.of("HOME", "XDG_CONFIG_HOME", "MOSEY_KEY_DIR", "MOSD_CONFIG")) {
      assertThat(SystemService.hasPersonalSetup(Map.of(name, home + "/other"), home))
          .as(name)
          .isTrue();
    }
    Files.createFile(Files.createDirectories(directory.resolve(".config/mosey")).resolve("token"));
    assertThat(SystemService.hasPersonalSetup(Map.of("HOME", home), home)).isTrue();
  }
}
