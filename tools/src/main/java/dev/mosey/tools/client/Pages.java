package dev.mosey.tools.client;

import dev.mosey.tools.json.JsonValue;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** Lists that come in parts. */
public final class Pages {
  /** Rows of the first page; how long they are says how many the next ones may have. */
  private static final int FIRST = 500;

  /** What a node gives at most. */
  private static final int ROWS_MOST = 10_000;

  private static final int BYTES_MOST = 4 << 20;

  private Pages() {}

  /**
   * A whole list as one value with {@code items}, {@code incomplete} and {@code notes}.
   *
   * @param path with a query
   * @param most how many items at most; when there are more, {@code next} says so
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
   * Gives the pages of a list as they come, for what is too long for memory.
   *
   * @return where the next would begin, or null when that was all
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

  /** For a query or a path. */
  public static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  /** Adds {@code name=value&} to a query; nothing for null. */
  public static void add(StringBuilder query, String name, String value) {
    if (value != null) {
      query.append(name).append('=').append(encode(value)).append('&');
    }
  }
}
