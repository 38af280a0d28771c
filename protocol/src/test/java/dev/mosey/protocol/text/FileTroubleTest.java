package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileTroubleTest {
  @TempDir Path directory;

  /** For these exceptions, the JDK's message is only the file name. */
  @Test
  void describesErrorAsWellAsFileName() throws IOException {
    Path file = Files.createFile(directory.resolve("a"));
    assertThatThrownBy(() -> Files.createDirectories(file))
        .isInstanceOfSatisfying(
            IOException.class,
            exception ->
                assertThat(FileTrouble.why(exception)).isEqualTo(file + " is not a directory"));
    assertThatThrownBy(() -> Files.readString(directory.resolve("b")))
        .isInstanceOfSatisfying(
            IOException.class,
            exception ->
                assertThat(FileTrouble.why(exception)).startsWith("no such file or directory: /"));
    assertThat(FileTrouble.why(new AccessDeniedException("/a")))
        .isEqualTo("permission denied for /a");
  }
}
