package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class ByteTextTest {
  @Property(seed = "1")
  void arbitraryBytesRoundTripThroughJson(@ForAll @Size(max = 40) byte[] bytes) throws Exception {
    String text = ByteText.of(bytes);
    assertThat(ByteText.bytes(text)).isEqualTo(bytes);
    byte[] json = Json.MAPPER.writeValueAsBytes(Map.of("X", text));
    assertThat(ByteText.bytes(Json.MAPPER.readTree(json).path("X").asText())).isEqualTo(bytes);
  }

  @Test
  void validUtf8IsUnchanged() {
    String text = "Größe 😀 \ufffd";
    assertThat(ByteText.of(text.getBytes(StandardCharsets.UTF_8))).isEqualTo(text);
    assertThat(ByteText.isText(text)).isTrue();
    assertThat(ByteText.isText(ByteText.of(new byte[] {'a', (byte) 0xe9}))).isFalse();
  }
}
