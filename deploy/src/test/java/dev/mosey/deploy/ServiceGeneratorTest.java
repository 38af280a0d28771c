package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.text.EnvironmentFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ServiceGeneratorTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {"@=on", "#@=on", "@ = 'on'\r\n", "A=1\r@=on\r", "@=on\n@=off\n", "@=off\n@=on\n"})
  void runsServiceAsRootExactlyInMultiUserMode(String template) throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("mosd"), template.replace("@", SystemService.SHARED_VARIABLE));
    String script =
        Files.readString(Path.of("src/dist/share/service/generator"))
            .replace(SystemService.VARIABLES_FILE.toString(), file.toString());

    assertThat(new ProcessBuilder("sh", "-c", script, "sh", directory.toString()).start().waitFor())
        .isZero();

    assertThat(Files.exists(directory.resolve("mosd.service.d/shared.conf")))
        .isEqualTo("on".equals(EnvironmentFile.read(file).get(SystemService.SHARED_VARIABLE)));
  }
}
