package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the demo in a copy of the source that does not compile. */
class BuildFailureIT {
  /**
   * Keeps only two modules without their Java code and generators, so that the build fails within
   * seconds.
   */
  private static final String COPY_SOURCE =
      """
      tar -C "$0" -c .ci .mvn pom.xml deploy/demo node/keeper/build-if-possible \
        protocol/pom.xml tools/pom.xml tools/src/main/c | tar -x
      echo -Dexec.skip >>.mvn/maven.config
      sed -i -E '/<module>/{/protocol|tools/!d}' pom.xml
      """;

  private static String failureOf(String file, String text, String variable) throws IOException {
    try (Installation mosey = new Installation()) {
      mosey.run("sh", "-ec", COPY_SOURCE, mosey.root().toString()).ok();
      Path source = mosey.folder().resolve(file);
      Files.createDirectories(source.getParent());
      Files.writeString(source, text);
      CommandResult result =
          mosey.run(
              Duration.ofMinutes(4),
              "env",
              "HOME=" + System.getProperty("user.home"),
              variable,
              "deploy/demo");
      assertThat(result.status()).as(result.err()).isEqualTo(1);
      return result.err().replaceFirst("(?s).*demo: the build failed:\n", "");
    }
  }

  @Test
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void showsFirstErrorOfCCompiler() throws IOException {
    String program = "#warning harmless\nint a = first;\nint b = second;\n";
    assertThat(failureOf("tools/src/main/c/front.c", program, "CFLAGS=-O2").lines())
        .satisfiesExactly(
            error -> assertThat(error).matches("  src/main/c/front.c:2:\\d+: error: .*first.*"),
            hint -> assertThat(hint).contains("target/demo-build.log"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "CFLAGS=-Wl,--no-such-flag | --no-such-flag",
        "CFLAGS=-O2 | undefined reference to `missing'",
        "CC=gcc-99 | CC='gcc-99'"
      })
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void namesCauseOfOtherFailures(String variable, String cause) throws IOException {
    String program = "int missing(void);\nint main(void) { return missing(); }\n";
    assertThat(failureOf("tools/src/main/c/front.c", program, variable)).contains(cause);
  }

  @Test
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void showsFirstErrorOfJavac() throws IOException {
    String program = "class Broken {\n  First a;\n  Second b;\n}\n";
    assertThat(failureOf("protocol/src/main/java/Broken.java", program, "CFLAGS=-O2").lines())
        .satisfiesExactly(
            error -> assertThat(error).contains("Broken.java:[2,", "cannot find symbol"),
            hint -> assertThat(hint).contains("target/demo-build.log"));
  }
}
