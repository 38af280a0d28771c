package dev.mosey.tools.client;

import dev.mosey.tools.json.JsonValue;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** Fetches paginated lists from the node API. */
public final class Pages {
  /** The size of the first page. Later pages are sized from the average row length. */
  private static final int FIRST = 500;

  /** The largest page that a node returns. */
  private static final int ROWS_MOST = 10_000;

  private static final int BYTES_MOST = 4 << 20;

  private Pages() {}

  /**
   * Fetches all pages and merges their {@code items}, {@code incomplete} and {@code notes}.
   *
   * @param path the path and query
   * @param most the maximum number of items; {@code next} is set if there are more
   */
  public static JsonValue.Members all(Client client, String path, long most) {
    List<JsonValue> items = new ArrayList<>();
    Set<String> incomplete = new LinkedHashSet<>();
    Set<String> notes = new LinkedHashSet<>();
    String next =
        each(
            client,
            path,
            most,
            page -> {
              items.addAll(page.get("items").items());
              incomplete.addAll(page.texts("incomplete"));
              notes.addAll(page.texts("notes"));
            });
    return new JsonValue.Members()
        .put("items", items)
        .put("next", next)
        .put("incomplete", incomplete.isEmpty() ? null : List.copyOf(incomplete))
        .put("notes", notes.isEmpty() ? null : List.copyOf(notes));
  }

  /**
   * Passes each page to the consumer, for lists that may not fit in memory.
   *
   * @return the cursor of the next page, or null if the list is complete
   */
  public static String each(Client client, String path, long most, Consumer<JsonValue> reader) {
    long read = 0;
    long bytes = 0;
    String next = null;
    do {
      long fitting = read == 0 ? FIRST : Math.clamp(BYTES_MOST * read / bytes, 1, ROWS_MOST);
      String query =
          path + (path.indexOf('?') < 0 ? "?" : "&") + "limit=" + Math.min(fitting, most - read);
      Response answer =
          client.ask(Request.get(next == null ? query : query + "&after=" + encode(next)));
      JsonValue page = answer.json();
      reader.accept(page);
      read += page.get("items").items().size();
      bytes += answer.body().length;
      next = page.text("next");
    } while (next != null && read < most);
    return next;
  }

  /** URL-encodes text for a query or path. */
  public static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  /** Appends {@code name=value&} to a query unless the value is null. */
  public static void add(StringBuilder query, String name, String value) {
    if (value != null) {
      query.append(name).append('=').append(encode(value)).append('&');
    }
  }
}
