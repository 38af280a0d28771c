package dev.mosey.tools.slurm;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Fetches jobs for the Slurm-compatible commands and expands arrays into rows as Slurm does. */
public final class SlurmJobs {
  private static final int AT_ONCE = 100;

  /**
   * Matches a job id with an optional array suffix such as {@code _3} or {@code _[1,4-9%2]}. A step
   * suffix is ignored.
   */
  private static final Pattern ID =
      Pattern.compile("([^_\\[\\]]+?)(?:_\\[?([\\d,:-]+)(?:%\\d+)?]?)?(?:\\.(?:batch|extern))?");

  private final CommandContext run;
  private final boolean wantsDetails;

  /**
   * Creates a lookup. If {@code wantsDetails} is false, only the state of array tasks is fetched.
   */
  SlurmJobs(CommandContext run, boolean wantsDetails) {
    this.run = run;
    this.wantsDetails = wantsDetails;
  }

  /** Converts Slurm-style ids to the API's form, such as {@code 17384729102.4-9}. */
  public static List<String> ids(List<String> typed) {
    List<String> ids = new ArrayList<>();
    for (String word : typed) {
      // Split at commas between ids, but not at those inside brackets.
      for (String each : word.split(",(?![^\\[]*])")) {
        Matcher id = ID.matcher(each.strip());
        if (!id.matches() || id.group(2) == null) {
          ids.add(id.matches() ? id.group(1) : each);
        } else {
          Stream.of(id.group(2).split(",")).forEach(part -> ids.add(id.group(1) + "." + part));
        }
      }
    }
    ids.removeIf(String::isEmpty);
    return ids;
  }

  /** Returns the jobs that match a {@code /jobs} query. */
  List<SlurmJob> listed(String query) {
    JsonValue page = Pages.all(run.client(), "/jobs?scope=cluster" + query, Long.MAX_VALUE);
    run.notes(page);
    return opened(page.get("items").items());
  }

  /** Returns the jobs with these Slurm-style ids, omitting unknown ones. */
  List<SlurmJob> named(List<String> typed) {
    List<JsonValue> items = new ArrayList<>();
    List<String> ids = new ArrayList<>();
    for (String id : ids(typed)) {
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
    for (int from = 0; from < ids.size(); from += AT_ONCE) {
      String part = String.join(",", ids.subList(from, Math.min(ids.size(), from + AT_ONCE)));
      JsonValue page = Pages.all(run.client(), "/jobs?ids=" + Pages.encode(part), Long.MAX_VALUE);
      items.addAll(page.get("items").items());
      page.texts("incomplete")
          .forEach(home -> run.note("node " + home + " is unreachable; its jobs are not shown"));
    }
    return opened(items);
  }

  private List<SlurmJob> opened(List<JsonValue> items) {
    List<SlurmJob> jobs = new ArrayList<>();
    for (JsonValue job : items) {
      if (job.has("tasks")) {
        open(job, jobs);
      } else {
        jobs.add(new SlurmJob(job, job.text("task"), job.text("state", "unknown")));
      }
    }
    return jobs;
  }

  private void open(JsonValue array, List<SlurmJob> to) {
    Map<Integer, String> states = new TreeMap<>();
    List<String> waiting = new ArrayList<>();
    String word = "waiting";
    String next = "";
    do {
      JsonValue page =
          run.client().ask(Request.get("/jobs/" + array.text("id") + "/elements" + next)).json();
      for (JsonValue part : page.get("items").items()) {
        String state = part.text("state");
        if (state.equals("waiting") || state.equals("held")) {
          waiting.add(part.text("tasks"));
          word = state;
        } else {
          indices(part.text("tasks")).forEach(index -> states.put(index, state));
        }
      }
      next = page.has("next") ? "?after=" + page.text("next") : null;
    } while (next != null);
    if (!waiting.isEmpty()) {
      to.add(new SlurmJob(array, String.join(",", waiting), word));
    }
    if (wantsDetails) {
      to.addAll(named(states.keySet().stream().map(i -> array.text("id") + "." + i).toList()));
    } else {
      states.forEach((i, state) -> to.add(new SlurmJob(array, Integer.toString(i), state)));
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
