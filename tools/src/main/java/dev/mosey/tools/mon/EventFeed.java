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
  private static final Duration SILENCE = Duration.ofSeconds(25);

  private EventFeed() {}

  /**
   * Blocks until the connection is lost or the node rejects the request.
   *
   * @param news receives each event, starting with an empty one that stands for any missed events
   */
  static void follow(Client client, Consumer<JsonValue> news) {
    try (InputStream stream = client.receive(Request.get("/events"), SILENCE)) {
      news.accept(new JsonValue.Members());
      read(stream, news);
    } catch (IOException | Failure gone) {
      // The caller reconnects. Until then, polling shows the same changes with a delay.
    }
  }

  /** Parses server-sent events and passes on their JSON data. */
  static void read(InputStream stream, Consumer<JsonValue> news) throws IOException {
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      if (line.startsWith("data:")) {
        try {
          news.accept(JsonText.parse(line.substring("data:".length()).strip()));
        } catch (IllegalArgumentException noJson) {
          // Ignored: the format may be from a newer release.
        }
      }
    }
  }

  /** Converts a migration event to a ledger entry. Returns null for other events. */
  static JsonValue move(JsonValue event) {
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
