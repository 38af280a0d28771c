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
 * What happens, as it happens. What is missed while nobody listens is not asked for: the lists are
 * read again and again, too.
 */
final class EventFeed {
  /** A node gives a sign of life every 10 s, unless it is told otherwise. */
  private static final Duration SILENCE = Duration.ofSeconds(25);

  private EventFeed() {}

  /**
   * Listens until the node has gone, or won't tell.
   *
   * @param news is given each event; first an empty one, for whatever has happened until then
   */
  static void follow(Client client, Consumer<JsonValue> news) {
    try (InputStream stream = client.receive(Request.get("/events"), SILENCE)) {
      news.accept(new JsonValue.Members());
      read(stream, news);
    } catch (IOException | Failure gone) {
      // Whoever calls comes back; meanwhile the lists tell the same, later.
    }
  }

  /** Server-sent events: of each the data, if it is JSON. */
  static void read(InputStream stream, Consumer<JsonValue> news) throws IOException {
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      if (line.startsWith("data:")) {
        try {
          news.accept(JsonText.parse(line.substring("data:".length()).strip()));
        } catch (IllegalArgumentException noJson) {
          // Of a later release, then.
        }
      }
    }
  }

  /** The line of the ledger that an event is; null when it is none. */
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
