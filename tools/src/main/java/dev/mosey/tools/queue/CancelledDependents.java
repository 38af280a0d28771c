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

/** Jobs that were cancelled because one before them had not done well. */
final class CancelledDependents {
  private static final long LOOKED_AT_MOST = 10_000;

  private CancelledDependents() {}

  /** Says which there are, and how to take them along. */
  static void say(CommandContext run, List<String> ids) {
    List<String> followers;
    try {
      followers = of(run, ids);
    } catch (Failure unknown) {
      return; // what was asked for is done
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

  /** Those of these jobs, and those of the followers, in the order in which they were submitted. */
  static List<String> of(CommandContext run, List<String> ids) {
    Set<String> before = new HashSet<>();
    // An element is a part of what others wait for.
    ids.forEach(id -> before.add(id.replaceFirst("^([^.]*\\.[^.]*)\\..*", "$1")));
    JsonValue page = Pages.all(run.client(), "/history?mine=true&state=cancelled", LOOKED_AT_MOST);
    List<JsonValue> cancelled = new ArrayList<>(page.get("items").items());
    // Only what was there can be waited for, so that one look at each is enough.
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
