package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.typesafe.config.ConfigFactory;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class StreamingSubmitTest {
  private static final int BODY_MAX = 200;
  private static final Blob KEPT = new Blob("ab".repeat(32), 7);

  private String kept;

  private Blob keep(InputStream bytes) throws IOException {
    kept = new String(bytes.readAllBytes(), StandardCharsets.UTF_8);
    return KEPT;
  }

  private StreamingSubmit.Taken take(String body) throws IOException {
    InputStream in = new ByteArrayInputStream(body.getBytes(StandardCharsets.UTF_8));
    try {
      return new StreamingSubmit(BODY_MAX, this::keep).read(in);
    } finally {
      assertThat(in.available()).as("unread bytes").isZero();
    }
  }

  private static String lines(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> "\"line " + i + " \\\"ü\\\" \\n\"")
        .collect(Collectors.joining(",", "[", "]"));
  }

  private static String with(String field, String... more) {
    return "{\"command\":[\"echo\",\"{}\"],"
        + field
        + ",\"cwd\":\"/tmp\""
        + String.join("", more)
        + "}";
  }

  @Test
  void theLinesAreKeptAndAnArrayTakesTheirPlace() throws IOException {
    StreamingSubmit.Taken taken = take(with("\"entries\":" + lines(1000)));
    assertThat(taken.lines()).isEqualTo(KEPT);
    JsonNode body = Json.parse(taken.body(), JsonNode.class);
    assertThat(body.path("array").asText()).isEqualTo("1-1000");
    assertThat(body.path("cwd").asText()).isEqualTo("/tmp");
    assertThat(body.has("entries")).isFalse();
    String[] lines = Json.parse(kept.getBytes(StandardCharsets.UTF_8), String[].class);
    assertThat(lines).hasSize(1000).endsWith("line 999 \"ü\" \n");
  }

  @Test
  void anArrayThatWasAskedForStaysAndMustFit() throws IOException {
    String lines = "\"entries\":" + lines(100);
    JsonNode body =
        Json.parse(take(with(lines, ",\"array\":\"0-198:2%5\"")).body(), JsonNode.class);
    assertThat(body.path("array").asText()).isEqualTo("0-198:2%5");
    assertThatThrownBy(() -> take(with(lines, ",\"array\":\"1-99\"")))
        .hasMessage("the array has 99 tasks, but the list has 100 lines");
  }

  @Test
  void whatIsNoLargerThanOthersIsLeftAsItIs() throws IOException {
    String small = with("\"entries\":" + lines(2));
    StreamingSubmit.Taken taken = take(small);
    assertThat(new String(taken.body(), StandardCharsets.UTF_8)).isEqualTo(small);
    assertThat(taken.lines()).isNull();
  }

  @Test
  void whatIsTooLargeForOtherReasonsIsRefusedWhole() throws IOException {
    String name = "\"name\":\"" + "n".repeat(5000) + "\"";
    for (String body :
        List.of(
            with(name),
            with(name, ",\"entries\":" + lines(3)),
            with("\"entries\":{\"a\":" + lines(50) + "}"),
            "x".repeat(5000),
            "[" + lines(100) + "]",
            with("\"entries\":" + lines(100)) + "{}",
            with("\"entries\":" + lines(100)).substring(0, 1000))) {
      assertThat(take(body)).as(body.substring(0, 60)).isNull();
    }
  }

  @Test
  void soAreCommandsOfEachTask() throws IOException {
    String each = "[\"echo\",\"" + "a".repeat(300) + "\"]";
    StreamingSubmit.Taken taken =
        take("{\"cwd\":\"/tmp\",\"commands\":[" + each + "," + each + "]}");
    assertThat(kept).isEqualTo("[" + each + "," + each + "]");
    assertThat(Json.parse(taken.body(), JsonNode.class).path("array").asText()).isEqualTo("1-2");
    for (String wrong : List.of("7", "[]", "[7]", "\"x\"")) {
      assertThatThrownBy(() -> take("{\"commands\":[" + each + "," + wrong + "]}"))
          .hasMessage("'commands[1]' must be a non-empty array of strings");
    }
  }

  @Test
  void aLineThatIsNoneIsNamed() {
    assertThatThrownBy(() -> take(with("\"entries\":[\"" + "a".repeat(300) + "\",7]")))
        .hasMessage("'entries[1]' must be a string");
    assertThatThrownBy(() -> take(with("\"entries\":[\"" + "a".repeat(300) + "\\u0000\"]")))
        .hasMessageContaining("NUL character");
    String twice = "\"entries\":" + lines(100);
    assertThatThrownBy(() -> take(with(twice, "," + twice)))
        .hasMessageContaining("only one 'entries'");
  }

  @Test
  void aLineIsNoCommandHoweverManyThereAre() {
    String lines = "\"entries\":[\"" + "a".repeat(300) + "\",\"x; rm y\"]";
    assertThatThrownBy(() -> take("{\"command\":[\"python3\",\"-c\",\"print({})\"]," + lines + "}"))
        .hasMessageContaining("'x; rm y' would be interpreted as code");
  }

  /** Stalled uploads are left to the connection's idle timeout, which tracks actual traffic. */
  @Test
  void anUploadMayPauseForAsLongAsItsConnectionIsKept() {
    assertThat(HttpServer.PAUSE_MAX)
        .isGreaterThan(
            ConfigFactory.parseResources("mosd-pekko.conf")
                .getDuration("pekko.http.server.idle-timeout"));
  }
}
