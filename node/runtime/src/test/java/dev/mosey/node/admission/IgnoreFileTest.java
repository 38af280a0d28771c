package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IgnoreFileTest {
  @TempDir Path directory;

  private List<String> read(String text, Charset encoding) throws IOException {
    Files.writeString(directory.resolve(".moseyignore"), text, encoding);
    return IgnoreFile.linesIn(directory.toString());
  }

  @Test
  void readsWhatWindowsEditorsSave() throws IOException {
    assertThat(read("\uFEFFdata/\r\n*.h5", StandardCharsets.UTF_8))
        .containsExactly("data/", "*.h5");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "UTF-16LE"})
  void refusesOtherEncodings(String encoding) {
    assertThatThrownBy(() -> read("data", Charset.forName(encoding)))
        .hasMessageContaining("not UTF-8");
  }

  @Test
  void refusesAFileThatItWouldCutShort() {
    assertThatThrownBy(() -> read("data\n".repeat(20_000), StandardCharsets.UTF_8))
        .hasMessageContaining("64 KiB");
  }
}
