package dev.mosey.tools.queue;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Finds jobs that were cancelled because a job they depend on did not succeed. */
final class CancelledDependents {
  private static final long HISTORY_ROWS_MAX = 10_000;

  private CancelledDependents() {}

  /** Prints the dependents that remain cancelled, with a hint on how to retry them. */
  static void printHint(CommandContext context, List<String> ids) {
    List<String> dependents;
    try {
      dependents = find(context, ids);
    } catch (Failure e) {
      return; // the retry itself has succeeded
    }
    if (!dependents.isEmpty()) {
      String idList = String.join(" ", dependents);
      boolean isSingle = dependents.size() == 1;
      context.printNote(
          (isSingle ? "dependent job " : "dependent jobs ")
              + idList
              + (isSingle ? " remains" : " remain")
              + " cancelled");
      context
          .caller()
          .err()
          .println("hint: run 'mosq retry " + idList + "', or add --dependents next time");
    }
  }

  /** Returns the direct and transitive cancelled dependents of the jobs, in submission order. */
  static List<String> find(CommandContext context, List<String> ids) {
    Set<String> upstreamIds = new HashSet<>();
    // Dependencies refer to whole jobs, so strip the task index.
    ids.forEach(id -> upstreamIds.add(id.replaceFirst("^([^.]*\\.[^.]*)\\..*", "$1")));
    JsonValue page =
        Pages.fetchAll(context.client(), "/history?mine=true&state=cancelled", HISTORY_ROWS_MAX);
    List<JsonValue> cancelledJobs = new ArrayList<>(page.get("items").items());
    // A job can only depend on earlier jobs, so one pass in submission order is enough.
    cancelledJobs.sort(Comparator.comparing(job -> job.text(JobKey.SUBMITTED, "")));
    List<String> dependents = new ArrayList<>();
    for (JsonValue job : cancelledJobs) {
      boolean mayHaveFailedDependency =
          new JobText(job).cause() == Cause.DEPENDENCY_FAILED || job.has(JobKey.TASKS);
      boolean isDependent = job.texts(JobKey.AFTER).stream().anyMatch(upstreamIds::contains);
      if (mayHaveFailedDependency && isDependent && upstreamIds.add(job.text(JobKey.ID))) {
        dependents.add(job.text(JobKey.ID));
      }
    }
    return dependents;
  }
}
