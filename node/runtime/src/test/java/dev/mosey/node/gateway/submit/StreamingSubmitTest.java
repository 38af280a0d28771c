package dev.mosey.node.gateway.submit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.gateway.http.HttpServer;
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
  private static final Blob STORED_BLOB = new Blob("ab".repeat(32), 7);

  private String storedText;

  private Blob storeBlob(InputStream in) throws IOException {
    storedText = new String(in.readAllBytes(), StandardCharsets.UTF_8);
    return STORED_BLOB;
  }

  private StreamingSubmit.Result parse(String body) throws IOException {
    InputStream in = new ByteArrayInputStream(body.getBytes(StandardCharsets.UTF_8));
    try {
      return new StreamingSubmit(BODY_MAX, this::storeBlob).read(in);
    } finally {
      assertThat(in.available()).as("unread bytes").isZero();
    }
  }

  private static String lines(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> "\"line " + i + " \\\"ü\\\" \\n\"")
        .collect(Collectors.joining(",", "[", "]"));
  }

  private static String bodyWith(String field, String... extraFields) {
    return "{\"command\":[\"echo\",\"{}\"],"
        + field
        + ",\"cwd\":\"/tmp\""
        + String.join("", extraFields)
        + "}";
  }

  @Test
  void storesEntriesAsBlobAndSubstitutesArrayRange() throws IOException {
    StreamingSubmit.Result result = parse(bodyWith("\"entries\":" + lines(1000)));
    assertThat(result.taskList()).isEqualTo(STORED_BLOB);
    JsonNode body = Json.parse(result.body(), JsonNode.class);
    assertThat(body.path("array").asText()).isEqualTo("1-1000");
    assertThat(body.path("cwd").asText()).isEqualTo("/tmp");
    assertThat(body.has("entries")).isFalse();
    String[] lines = Json.parse(storedText.getBytes(StandardCharsets.UTF_8), String[].class);
    assertThat(lines).hasSize(1000).endsWith("line 999 \"ü\" \n");
  }

  @Test
  void keepsExplicitArrayAndChecksSize() throws IOException {
    String lines = "\"entries\":" + lines(100);
    JsonNode body =
        Json.parse(parse(bodyWith(lines, ",\"array\":\"0-198:2%5\"")).body(), JsonNode.class);
    assertThat(body.path("array").asText()).isEqualTo("0-198:2%5");
    assertThatThrownBy(() -> parse(bodyWith(lines, ",\"array\":\"1-99\"")))
        .hasMessage("the array has 99 tasks, but the list has 100 lines");
  }

  @Test
  void passesSmallBodyUnchanged() throws IOException {
    String smallBody = bodyWith("\"entries\":" + lines(2));
    StreamingSubmit.Result result = parse(smallBody);
    assertThat(new String(result.body(), StandardCharsets.UTF_8)).isEqualTo(smallBody);
    assertThat(result.taskList()).isNull();
  }

  @Test
  void rejectsOtherOversizedBodies() throws IOException {
    String name = "\"name\":\"" + "n".repeat(5000) + "\"";
    for (String body :
        List.of(
            bodyWith(name),
            bodyWith(name, ",\"entries\":" + lines(3)),
            bodyWith("\"entries\":{\"a\":" + lines(50) + "}"),
            "x".repeat(5000),
            "[" + lines(100) + "]",
            bodyWith("\"entries\":" + lines(100)) + "{}",
            bodyWith("\"entries\":" + lines(100)).substring(0, 1000))) {
      assertThat(parse(body)).as(body.substring(0, 60)).isNull();
    }
  }

  @Test
  void storesPerTaskCommandsAsBlob() throws IOException {
    String command = "[\"echo\",\"" + "a".repeat(300) + "\"]";
    StreamingSubmit.Result result =
        parse("{\"cwd\":\"/tmp\",\"commands\":[" + command + "," + command + "]}");
    assertThat(storedText).isEqualTo("[" + command + "," + command + "]");
    assertThat(Json.parse(result.body(), JsonNode.class).path("array").asText()).isEqualTo("1-2");
    for (String invalidCommand : List.of("7", "[]", "[7]", "\"x\"")) {
      assertThatThrownBy(() -> parse("{\"commands\":[" + command + "," + invalidCommand + "]}"))
          .hasMessage("'commands[1]' must be a non-empty array of strings");
    }
  }

  @Test
  void rejectsInvalidOrDuplicateEntries() {
    assertThatThrownBy(() -> parse(bodyWith("\"entries\":[\"" + "a".repeat(300) + "\",7]")))
        .hasMessage("'entries[1]' must be a string");
    assertThatThrownBy(() -> parse(bodyWith("\"entries\":[\"" + "a".repeat(300) + "\\u0000\"]")))
        .hasMessageContaining("NUL character");
    String entriesField = "\"entries\":" + lines(100);
    assertThatThrownBy(() -> parse(bodyWith(entriesField, "," + entriesField)))
        .hasMessageContaining("only one 'entries'");
  }

  @Test
  void rejectsEntryThatWouldRunAsCode() {
    String lines = "\"entries\":[\"" + "a".repeat(300) + "\",\"x; rm y\"]";
    assertThatThrownBy(
            () -> parse("{\"command\":[\"python3\",\"-c\",\"print({})\"]," + lines + "}"))
        .hasMessageContaining("'x; rm y' would be interpreted as code");
  }

  /** Stalled uploads are left to the connection's idle timeout, which tracks actual traffic. */
  @Test
  void uploadPauseLimitExceedsConnectionIdleTimeout() {
    assertThat(HttpServer.READ_TIMEOUT)
        .isGreaterThan(
            ConfigFactory.parseResources("mosd-pekko.conf")
                .getDuration("pekko.http.server.idle-timeout"));
  }
}
