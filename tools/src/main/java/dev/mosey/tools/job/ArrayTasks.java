package dev.mosey.tools.job;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Expands job arrays into their tasks. */
public final class ArrayTasks {
  private static final int IDS_PER_REQUEST = 100;

  private ArrayTasks() {}

  /** Returns the ids of an array's tasks, or the job's own id if it is not an array. */
  public static List<String> taskIds(JsonValue job) {
    String id = job.text(JobKey.ID);
    String range = job.text(JobKey.ARRAY);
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
  public static JsonValue.Members fetchByIds(CommandContext context, List<String> ids) {
    List<JsonValue> items = new ArrayList<>();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    for (int start = 0; start < ids.size(); start += IDS_PER_REQUEST) {
      List<String> batch = ids.subList(start, Math.min(ids.size(), start + IDS_PER_REQUEST));
      JsonValue page =
          Pages.fetchAll(
              context.client(),
              "/jobs?ids=" + Pages.encode(String.join(",", batch)),
              Long.MAX_VALUE);
      items.addAll(page.get("items").items());
      page.texts("incomplete").stream()
          .filter(home -> !incomplete.contains(home))
          .forEach(incomplete::add);
      page.texts("notes").stream().filter(note -> !notes.contains(note)).forEach(notes::add);
    }
    return new JsonValue.Members()
        .put("items", items)
        .put("incomplete", incomplete.isEmpty() ? null : incomplete)
        .put("notes", notes.isEmpty() ? null : notes);
  }

  /** Returns the ids of an array's first tasks in the given states, without reading every task. */
  public static List<String> taskIdsInStates(
      CommandContext context, String id, List<String> states, long limit) {
    List<String> ids = new ArrayList<>();
    String cursor = null;
    do {
      String query = cursor == null ? "" : "?after=" + Pages.encode(cursor);
      JsonValue page =
          context.client().execute(Request.get("/jobs/" + id + "/elements" + query)).json();
      for (JsonValue group : page.get("items").items()) {
        if (states.contains(group.text(JobKey.STATE, ""))) {
          ArraySpec tasks = ArraySpec.parse(group.text(JobKey.TASKS));
          for (int i = 0; i < tasks.size() && ids.size() < limit; i++) {
            ids.add(id + "." + tasks.indexAt(i));
          }
        }
      }
      cursor = page.text("next");
    } while (cursor != null && ids.size() < limit);
    return ids;
  }

  /**
   * Returns a copy of the page in which each array is replaced by its first tasks.
   *
   * @param states the states of the tasks to include; empty for all
   */
  public static JsonValue.Members expandArrays(
      CommandContext context, JsonValue.Members page, List<String> states, long limit) {
    List<String> ids = new ArrayList<>();
    for (JsonValue job : page.get("items").items()) {
      ids.addAll(
          states.isEmpty() || !job.has(JobKey.ARRAY)
              ? taskIds(job).stream().limit(limit).toList()
              : taskIdsInStates(context, job.text(JobKey.ID), states, limit));
    }
    JsonValue.Members expandedPage = fetchByIds(context, ids);
    for (String field : List.of("incomplete", "notes")) {
      Set<String> merged = new LinkedHashSet<>(page.texts(field));
      merged.addAll(expandedPage.texts(field));
      expandedPage.put(field, merged.isEmpty() ? null : List.copyOf(merged));
    }
    return expandedPage;
  }
}
