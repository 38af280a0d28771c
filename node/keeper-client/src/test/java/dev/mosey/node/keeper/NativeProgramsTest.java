package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class NativeProgramsTest {
  private static final Pattern SYMBOL_VERSION = Pattern.compile("\\bGLIBC_2\\.([0-9]+)");

  @Test
  void dynamicallyLinkedProgramsNeedAtMostGlibc217() throws IOException {
    boolean hasSpread = Files.exists(Path.of("target/native/mosd-spread"));
    for (String name :
        List.of("mosd-session", "mosd-pmix", hasSpread ? "mosd-spread" : "mosd-pmix")) {
      String binary = Files.readString(Path.of("target/native", name), StandardCharsets.ISO_8859_1);
      assertThat(
              SYMBOL_VERSION
                  .matcher(binary)
                  .results()
                  .map(match -> Integer.valueOf(match.group(1))))
          .as("glibc versions of %s; add the functions that objdump -T shows to old-glibc.c", name)
          .isNotEmpty()
          .allMatch(minor -> minor <= 17);
    }
  }
}
