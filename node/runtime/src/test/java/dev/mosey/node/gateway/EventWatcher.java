package dev.mosey.node.gateway;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.protocol.json.Json;
import dev.mosey.testkit.Await;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;

/** Subscribes to a node's server-sent events, as a browser does. */
final class EventWatcher implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final InputStream stream;
  private final List<JsonNode> events = new CopyOnWriteArrayList<>();
  private volatile String lastId;

  private EventWatcher(TestHttp node, String lastId) {
    this.lastId = lastId;
    this.stream =
        node.stream("/events", lastId == null ? Map.of() : Map.of("Last-Event-ID", lastId));
    Thread.ofVirtual().start(this::read);
    Await.until(TIMEOUT, "the first event id arrives", () -> this.lastId != null);
  }

  static EventWatcher of(TestHttp node) {
    return new EventWatcher(node, null);
  }

  /** Resumes the stream after the event with the given id. */
  static EventWatcher of(TestHttp node, String lastId) {
    return new EventWatcher(node, lastId);
  }

  private void read() {
    String id = null;
    JsonNode event = null;
    try (BufferedReader reader =
        new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8))) {
      for (String line = reader.readLine(); line != null; line = reader.readLine()) {
        if (line.startsWith("id: ")) {
          id = line.substring(4);
        } else if (line.startsWith("data: ")) {
          event = Json.parse(line.substring(6).getBytes(StandardCharsets.UTF_8), JsonNode.class);
        } else if (line.isEmpty()) {
          lastId = id == null ? lastId : id;
          if (event != null) {
            events.add(event);
          }
          event = null;
        }
      }
    } catch (IOException e) {
      // The test closed the stream, or the node exited.
    }
  }

  String lastId() {
    return lastId;
  }

  List<JsonNode> events() {
    return events;
  }

  /** Returns the types of the job's events, in order. */
  List<String> eventTypesOf(String jobId) {
    return events.stream()
        .filter(event -> jobId.equals(event.path("job").asText()))
        .map(event -> event.get("event").asText())
        .toList();
  }

  void await(String description, Predicate<JsonNode> predicate) {
    Await.until(TIMEOUT, description, () -> events.stream().anyMatch(predicate), events::toString);
  }

  void awaitJobExit(String jobId) {
    await(jobId + " ends", event -> hasType(event, "job-ended") && hasField(event, "job", jobId));
  }

  static boolean hasType(JsonNode event, String type) {
    return hasField(event, "event", type);
  }

  static boolean hasField(JsonNode event, String field, String value) {
    return value.equals(event.path(field).asText());
  }

  @Override
  public void close() {
    try {
      stream.close();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
