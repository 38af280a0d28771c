package dev.mosey.tools.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class ChunkedInputTest {
  private static ChunkedInput decode(String body) {
    return new ChunkedInput(
        new ByteArrayInputStream(body.getBytes(US_ASCII)), /* connection= */ null);
  }

  @Test
  void joinsChunksAndStaysAtEnd() throws IOException {
    ChunkedInput input = decode("2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
    assertThat(input.readAllBytes()).asString(US_ASCII).isEqualTo("abc");
    assertThat(input.read()).isEqualTo(-1);
  }

  @Test
  void acceptsEmptyBody() throws IOException {
    assertThat(decode("0\r\n\r\n").read()).isEqualTo(-1);
  }

  @Test
  void rejectsChunkLongerThanItsHeader() {
    assertThatThrownBy(decode("1\r\nab\r\n0\r\n\r\n")::readAllBytes)
        .isExactlyInstanceOf(IOException.class);
  }

  @Test
  void rejectsBodyWithoutLastChunk() {
    assertThatThrownBy(decode("1\r\na\r\n")::readAllBytes).isInstanceOf(EOFException.class);
  }
}
