package dev.mosey.tools.wording;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Loads files from {@code wording/answers} into a {@link FakeNode}, for a single command. */
final class CannedAnswers {
  private static final Pattern REFERENCE = Pattern.compile("\"(@[\\w.-]+)\"");
  private static final int OK = 200;

  private final Map<String, JsonValue> entries = new HashMap<>();
  private final List<String> servedRequests = new ArrayList<>();
  private final FakeNode node;
  private final ShiftedClock clock;

  CannedAnswers(FakeNode node, ShiftedClock clock) {
    this.node = node;
    this.clock = clock;
  }

  /** Reads an answer file, whose entries replace earlier ones with the same key. */
  void load(Path file) throws IOException {
    entries.putAll(JsonText.parse(clock.shift(Files.readString(file))).members());
  }

  /** Returns the output of the stub that replaces {@code libexec/configure}. */
  String configuration() {
    return entries.get("@configuration").toString();
  }

  /** Registers the loaded answers with the node. */
  void serve() throws IOException {
    for (Map.Entry<String, JsonValue> entry : entries.entrySet()) {
      String request = entry.getKey();
      if (request.startsWith("@")) {
        continue;
      }
      String json = resolveReferences(entry.getValue().toString());
      JsonValue response = JsonText.parse(json);
      if (response.has("$log")) {
        serveLog(request, response.text("$log"), response.text("state"));
      } else if (response.has("$exit")) {
        servedRequests.add(request);
        node.streamOn(request, attachedStream(response));
      } else {
        boolean isProblem = response.has("title") && response.has("status");
        serve(request, isProblem ? (int) response.number("status") : OK, Map.of(), json);
      }
    }
  }

  private void serve(String request, int status, Map<String, String> headers, String body) {
    Map<String, String> responseHeaders = new HashMap<>(headers);
    // The tools pool connections per JVM, and a later command's node may get the same port.
    responseHeaders.put("Connection", "close");
    servedRequests.add(request);
    node.on(request, status, responseHeaders, body);
  }

  /** Answers reads of an ASCII log from the start of any line and from its end. */
  private void serveLog(String request, String log, String state) {
    Map<String, String> headers =
        Map.of("Mosey-Size", Integer.toString(log.length()), "Mosey-State", state);
    for (int offset = 0; offset <= log.length(); offset++) {
      if (offset == 0 || offset == log.length() || log.charAt(offset - 1) == '\n') {
        serve(request + "&offset=" + offset, OK, headers, log.substring(offset));
        serve(request + "&offset=" + offset + "&*", OK, headers, log.substring(offset));
      }
    }
  }

  private static byte[] attachedStream(JsonValue response) throws IOException {
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    frame(AttachFrame.STDOUT, response.text("stdout", "")).writeTo(stream);
    frame(AttachFrame.STDERR, response.text("stderr", "")).writeTo(stream);
    frame(AttachFrame.EXIT, response.get("$exit").toString()).writeTo(stream);
    return stream.toByteArray();
  }

  private static AttachFrame frame(int kind, String text) {
    return new AttachFrame(kind, 0, text.getBytes(StandardCharsets.UTF_8));
  }

  private String resolveReferences(String json) {
    return REFERENCE
        .matcher(json)
        .replaceAll(reference -> {
          JsonValue value = entries.get(reference.group(1));
          assertThat(value).as("definition of %s", reference.group(1)).isNotNull();
          return Matcher.quoteReplacement(value.toString());
        });
  }

  /** Returns the requests that the node received and that have no answer, or an ambiguous one. */
  List<String> unansweredRequests() {
    return node.requestLines().stream().filter(line -> !hasOneAnswer(line)).toList();
  }

  private boolean hasOneAnswer(String line) {
    long prefixMatches =
        servedRequests.stream()
            .filter(request -> request.endsWith("*") && line.startsWith(request.replace("*", "")))
            .count();
    return servedRequests.contains(line) || prefixMatches == 1;
  }
}
