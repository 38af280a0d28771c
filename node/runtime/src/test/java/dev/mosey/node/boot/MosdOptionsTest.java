package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Parser;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MosdOptionsTest {
  private static Map<String, Object> flags(String... arguments) {
    return new MosdOptions(Parser.parse(MosdOptions.command(), ArgumentFiles.expand(arguments)))
        .flags();
  }

  @Test
  void acceptsEmptyValueAndLastOptionWins() {
    assertThat(flags("--resource=", "--slots", "2", "--slots", "3"))
        .isEqualTo(Map.of("resource", "", "slots", "3"));
  }

  @Test
  void readsArgumentFileInUtf8AndUtf16(@TempDir Path directory) throws IOException {
    String arguments = "--name beta # ours\r\n--label 'two words'\r\n";
    Path file = directory.resolve("words");
    for (Charset encoding : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
      Files.write(file, ("\ufeff" + arguments).getBytes(encoding));
      assertThat(flags("@" + file, "--port", "0"))
          .isEqualTo(Map.of("name", "beta", "label", List.of("two words"), "port", "0"));
    }
    assertThat(ArgumentFiles.expand("@@a", "@nowhere")).containsExactly("@a", "@nowhere");
  }
}
