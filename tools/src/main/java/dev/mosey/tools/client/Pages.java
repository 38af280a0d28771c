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
  private static final int FIRST_PAGE_ROWS = 500;

  /** The largest page that a node returns. */
  private static final int PAGE_ROWS_MAX = 10_000;

  private static final int PAGE_BYTES_MAX = 4 << 20;

  private Pages() {}

  /**
   * Fetches all pages and merges their {@code items}, {@code incomplete} and {@code notes}.
   *
   * @param path the path and query
   * @param limit the maximum number of items; {@code next} is set if there are more
   */
  public static JsonValue.Members fetchAll(Client client, String path, long limit) {
    List<JsonValue> items = new ArrayList<>();
    Set<String> incomplete = new LinkedHashSet<>();
    Set<String> notes = new LinkedHashSet<>();
    String cursor =
        forEachPage(
            client,
            path,
            limit,
            page -> {
              items.addAll(page.get("items").items());
              incomplete.addAll(page.texts("incomplete"));
              notes.addAll(page.texts("notes"));
            });
    return new JsonValue.Members()
        .put("items", items)
        .put("next", cursor)
        .put("incomplete", incomplete.isEmpty() ? null : List.copyOf(incomplete))
        .put("notes", notes.isEmpty() ? null : List.copyOf(notes));
  }

  /**
   * Passes each page to the consumer, for lists that may not fit in memory.
   *
   * @return the cursor of the next page, or null if the list is complete
   */
  public static String forEachPage(
      Client client, String path, long limit, Consumer<JsonValue> consumer) {
    long rowsRead = 0;
    long bytesRead = 0;
    String cursor = null;
    do {
      long pageRows =
          rowsRead == 0
              ? FIRST_PAGE_ROWS
              : Math.clamp(PAGE_BYTES_MAX * rowsRead / bytesRead, 1, PAGE_ROWS_MAX);
      String query =
          path
              + (path.indexOf('?') < 0 ? "?" : "&")
              + "limit="
              + Math.min(pageRows, limit - rowsRead);
      Response response =
          client.execute(Request.get(cursor == null ? query : query + "&after=" + encode(cursor)));
      JsonValue page = response.json();
      consumer.accept(page);
      rowsRead += page.get("items").items().size();
      bytesRead += response.body().length;
      cursor = page.text("next");
    } while (cursor != null && rowsRead < limit);
    return cursor;
  }

  /** URL-encodes text for a query or path. */
  public static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  /** Appends {@code name=value&} to a query unless the value is null. */
  public static void addParameter(StringBuilder query, String name, String value) {
    if (value != null) {
      query.append(name).append('=').append(encode(value)).append('&');
    }
  }
}
