package dev.mosey.tools.slurm;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.SlurmIds;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Fetches jobs for the Slurm-compatible commands and expands arrays into rows as Slurm does. */
final class SlurmJobs {
  private static final int IDS_PER_REQUEST = 100;

  private final CommandContext context;
  private final boolean needsTaskDetails;

  /**
   * Creates a lookup. If {@code needsTaskDetails} is false, only the state of array tasks is
   * fetched.
   */
  SlurmJobs(CommandContext context, boolean needsTaskDetails) {
    this.context = context;
    this.needsTaskDetails = needsTaskDetails;
  }

  /** Returns the jobs that match a {@code /jobs} query. */
  List<SlurmJob> fetchByQuery(String query) {
    JsonValue page =
        Pages.fetchAll(context.client(), "/jobs?scope=cluster" + query, Long.MAX_VALUE);
    context.printNotes(page);
    return toRows(page.get("items").items());
  }

  /** Returns the jobs with these Slurm-style ids, omitting unknown ones. */
  List<SlurmJob> fetchByIds(List<String> arguments) {
    List<JsonValue> items = new ArrayList<>();
    List<String> ids = new ArrayList<>();
    for (String id : SlurmIds.toApiIds(arguments)) {
      int dash = id.indexOf('.') < 0 ? -1 : id.indexOf('-', id.lastIndexOf('.'));
      if (dash < 0) {
        ids.add(id);
      } else {
        int dot = id.lastIndexOf('.');
        ArraySpec range = ArraySpec.parse(id.substring(dot + 1));
        for (int i = 0; i < range.size(); i++) {
          ids.add(id.substring(0, dot + 1) + range.indexAt(i));
        }
      }
    }
    for (int start = 0; start < ids.size(); start += IDS_PER_REQUEST) {
      String batch =
          String.join(",", ids.subList(start, Math.min(ids.size(), start + IDS_PER_REQUEST)));
      JsonValue page =
          Pages.fetchAll(context.client(), "/jobs?ids=" + Pages.encode(batch), Long.MAX_VALUE);
      items.addAll(page.get("items").items());
      page.texts("incomplete")
          .forEach(
              home ->
                  context.printNote("node " + home + " is unreachable; its jobs are not shown"));
    }
    return toRows(items);
  }

  private List<SlurmJob> toRows(List<JsonValue> items) {
    List<SlurmJob> jobs = new ArrayList<>();
    for (JsonValue job : items) {
      if (job.has("tasks")) {
        addArrayRows(job, jobs);
      } else {
        jobs.add(new SlurmJob(job, job.text("task"), job.text("state", "unknown")));
      }
    }
    return jobs;
  }

  private void addArrayRows(JsonValue array, List<SlurmJob> rows) {
    Map<Integer, String> states = new TreeMap<>();
    List<String> pendingRanges = new ArrayList<>();
    String pendingState = "waiting";
    String nextPageQuery = "";
    do {
      JsonValue page =
          context
              .client()
              .execute(Request.get("/jobs/" + array.text("id") + "/elements" + nextPageQuery))
              .json();
      for (JsonValue taskRange : page.get("items").items()) {
        String state = taskRange.text("state");
        if (state.equals("waiting") || state.equals("held")) {
          pendingRanges.add(taskRange.text("tasks"));
          pendingState = state;
        } else {
          indices(taskRange.text("tasks")).forEach(index -> states.put(index, state));
        }
      }
      nextPageQuery = page.has("next") ? "?after=" + page.text("next") : null;
    } while (nextPageQuery != null);
    if (!pendingRanges.isEmpty()) {
      rows.add(new SlurmJob(array, String.join(",", pendingRanges), pendingState));
    }
    if (needsTaskDetails) {
      rows.addAll(
          fetchByIds(states.keySet().stream().map(i -> array.text("id") + "." + i).toList()));
    } else {
      states.forEach((i, state) -> rows.add(new SlurmJob(array, Integer.toString(i), state)));
    }
  }

  private static List<Integer> indices(String range) {
    if (range.indexOf('-') < 0) {
      return List.of(Integer.parseInt(range));
    }
    ArraySpec array = ArraySpec.parse(range);
    List<Integer> indices = new ArrayList<>();
    for (int i = 0; i < array.size(); i++) {
      indices.add(array.indexAt(i));
    }
    return indices;
  }
}
