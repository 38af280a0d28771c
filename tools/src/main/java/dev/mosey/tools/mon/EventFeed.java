package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Follows a node's event stream. Events missed while disconnected are not replayed, because the
 * monitor also polls the lists.
 */
final class EventFeed {
  /** By default, a node sends a heartbeat every 10 s. */
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(25);

  private EventFeed() {}

  /**
   * Blocks until the connection is lost or the node rejects the request.
   *
   * @param listener receives each event, starting with an empty one that stands for any missed
   *     events
   */
  static void follow(Client client, Consumer<JsonValue> listener) {
    try (InputStream stream = client.openResponseStream(Request.get("/events"), READ_TIMEOUT)) {
      listener.accept(new JsonValue.Members());
      read(stream, listener);
    } catch (IOException | Failure e) {
      // The caller reconnects. Until then, polling shows the same changes with a delay.
    }
  }

  /** Parses server-sent events and passes on their JSON data. */
  static void read(InputStream stream, Consumer<JsonValue> listener) throws IOException {
    BufferedReader reader =
        new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8));
    for (String line = reader.readLine(); line != null; line = reader.readLine()) {
      if (line.startsWith("data:")) {
        try {
          listener.accept(JsonText.parse(line.substring("data:".length()).strip()));
        } catch (IllegalArgumentException e) {
          // Ignored: the format may be from a newer release.
        }
      }
    }
  }

  /**
   * Converts a migration event to the format of the {@code GET /moves} items. Returns null for
   * other events.
   */
  static JsonValue toMigration(JsonValue event) {
    return "move".equals(event.text("event"))
        ? new JsonValue.Members()
            .put("id", event.text("job"))
            .put("at", event.text("at"))
            .put("from", event.text("from"))
            .put("to", event.text("to"))
            .put("pause_seconds", event.get("pause_seconds"))
            .put("reason", event.text("reason"))
            .put("outcome", event.text("state"))
        : null;
  }
}
