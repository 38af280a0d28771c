package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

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
    return readWhile(
        client,
        path,
        limit,
        page -> {
          consumer.accept(page);
          return true;
        });
  }

  /**
   * Reads a job list until the reader returns false. The reader must check the names, because older
   * nodes cannot filter by them.
   *
   * @param path a path with a query
   * @param name the job name, or null for all jobs
   */
  public static void readNamed(
      Client client, String path, String name, Predicate<JsonValue> reader) {
    if (name != null) {
      try {
        readWhile(client, path + "&name=" + encode(name), Long.MAX_VALUE, reader);
        return;
      } catch (Failure failure) {
        if (!failure.code().equals("bad_request")) {
          throw failure;
        }
      }
    }
    readWhile(client, path, Long.MAX_VALUE, reader);
  }

  private static String readWhile(
      Client client, String path, long limit, Predicate<JsonValue> reader) {
    boolean wantsMore;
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
      wantsMore = reader.test(page);
      rowsRead += page.get("items").items().size();
      bytesRead += response.body().length;
      cursor = page.text("next");
    } while (wantsMore && cursor != null && rowsRead < limit);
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

  /** Returns the error for the homes that a page lists as {@code oversized}. */
  public static Failure oversized(Set<String> homes) {
    return new Failure(
        Failure.REFUSED,
        "too_large",
        "some jobs of "
            + String.join(", ", homes)
            + " are left out, because one is too large to forward",
        "upgrade that node, or run the command there");
  }
}
