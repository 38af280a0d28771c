package dev.mosey.tools.queue;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Finds jobs that were cancelled because a job they depend on did not succeed. */
final class CancelledDependents {
  private static final long LOOKED_AT_MOST = 10_000;

  private CancelledDependents() {}

  /** Prints the dependents that remain cancelled, with a hint on how to retry them. */
  static void say(CommandContext run, List<String> ids) {
    List<String> followers;
    try {
      followers = of(run, ids);
    } catch (Failure unknown) {
      return; // the retry itself has succeeded
    }
    if (!followers.isEmpty()) {
      String them = String.join(" ", followers);
      boolean one = followers.size() == 1;
      run.note(
          (one ? "dependent job " : "dependent jobs ")
              + them
              + (one ? " remains" : " remain")
              + " cancelled");
      run.caller()
          .err()
          .println("hint: run 'mosq retry " + them + "', or add --followers next time");
    }
  }

  /** Returns the direct and transitive cancelled dependents of the jobs, in submission order. */
  static List<String> of(CommandContext run, List<String> ids) {
    Set<String> before = new HashSet<>();
    // Dependencies refer to whole jobs, so strip the task index.
    ids.forEach(id -> before.add(id.replaceFirst("^([^.]*\\.[^.]*)\\..*", "$1")));
    JsonValue page = Pages.all(run.client(), "/history?mine=true&state=cancelled", LOOKED_AT_MOST);
    List<JsonValue> cancelled = new ArrayList<>(page.get("items").items());
    // A job can only depend on earlier jobs, so one pass in submission order is enough.
    cancelled.sort(Comparator.comparing(job -> job.text("submitted", "")));
    List<String> followers = new ArrayList<>();
    for (JsonValue job : cancelled) {
      boolean inVain = new JobText(job).cause() == Cause.DEPENDENCY_FAILED || job.has("tasks");
      boolean follows = job.texts("after").stream().anyMatch(before::contains);
      if (inVain && follows && before.add(job.text("id"))) {
        followers.add(job.text("id"));
      }
    }
    return followers;
  }
}
