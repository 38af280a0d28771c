package dev.mosey.tools.queue;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Expands job arrays into their tasks. */
final class ArrayTasks {
  private static final int AT_ONCE = 100;

  private ArrayTasks() {}

  /** Returns the ids of an array's tasks, or the job's own id if it is not an array. */
  static List<String> ids(JsonValue job) {
    String id = job.text("id");
    String range = job.text("array");
    if (range == null) {
      return List.of(id);
    }
    ArraySpec array = ArraySpec.parse(range);
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < array.size(); i++) {
      ids.add(id + "." + array.indexAt(i));
    }
    return ids;
  }

  /**
   * Fetches jobs and tasks by id, as a page with {@code items}, {@code incomplete} and {@code
   * notes}.
   */
  static JsonValue.Members named(CommandContext run, List<String> ids) {
    List<JsonValue> items = new ArrayList<>();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    for (int from = 0; from < ids.size(); from += AT_ONCE) {
      List<String> part = ids.subList(from, Math.min(ids.size(), from + AT_ONCE));
      JsonValue page =
          Pages.all(
              run.client(), "/jobs?ids=" + Pages.encode(String.join(",", part)), Long.MAX_VALUE);
      items.addAll(page.get("items").items());
      page.texts("incomplete").stream()
          .filter(h -> !incomplete.contains(h))
          .forEach(incomplete::add);
      page.texts("notes").stream().filter(n -> !notes.contains(n)).forEach(notes::add);
    }
    return new JsonValue.Members()
        .put("items", items)
        .put("incomplete", incomplete.isEmpty() ? null : incomplete)
        .put("notes", notes.isEmpty() ? null : notes);
  }

  /** Returns a copy of the page in which each array is replaced by its tasks. */
  static JsonValue.Members opened(CommandContext run, JsonValue.Members page) {
    List<String> ids = new ArrayList<>();
    page.get("items").items().forEach(job -> ids.addAll(ids(job)));
    JsonValue.Members all = named(run, ids);
    for (String kind : List.of("incomplete", "notes")) {
      Set<String> both = new LinkedHashSet<>(page.texts(kind));
      both.addAll(all.texts(kind));
      all.put(kind, both.isEmpty() ? null : List.copyOf(both));
    }
    return all;
  }
}
