package dev.mosey.tools.job;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.stream.Stream;

/** Looks up the caller's jobs by the name set with {@code --name}. */
final class JobNames {
  private static final long HISTORY_ROWS_MAX = 1000;
  private static final String UNFINISHED_QUERY = "scope=cluster";

  private final CommandContext context;
  private final String candidateQuery;
  private List<JsonValue> jobs;
  private List<JsonValue> finishedJobs;

  /**
   * Creates a lookup that fetches jobs on first use.
   *
   * @param candidateQuery the {@code /jobs} query that selects the candidates, or null for all
   *     unfinished jobs
   */
  JobNames(CommandContext context, String candidateQuery) {
    this.context = context;
    this.candidateQuery = candidateQuery == null ? UNFINISHED_QUERY : candidateQuery;
  }

  /**
   * Returns all candidates with this name or, if there are none, the newest finished job with it.
   *
   * @throws Failure if the name belongs to an unfinished job that is not a candidate
   */
  List<String> ids(String name) {
    if (jobs == null) {
      JsonValue page =
          Pages.fetchAll(context.client(), "/jobs?mine=true&" + candidateQuery, Long.MAX_VALUE);
      context.printNotes(page);
      jobs = page.get("items").items();
    }
    List<String> matches = idsNamed(name, jobs).toList();
    if (!matches.isEmpty()) {
      return matches;
    }
    rejectIfInOtherState(name);
    if (finishedJobs == null) {
      finishedJobs =
          Pages.fetchAll(context.client(), "/history?mine=true", HISTORY_ROWS_MAX)
              .get("items")
              .items();
    }
    return idsNamed(name, finishedJobs).limit(1).toList();
  }

  /** Fails if an unfinished job has this name, but its state excludes it from the candidates. */
  private void rejectIfInOtherState(String name) {
    if (candidateQuery.equals(UNFINISHED_QUERY)) {
      return;
    }
    JsonValue page =
        Pages.fetchAll(context.client(), "/jobs?mine=true&" + UNFINISHED_QUERY, Long.MAX_VALUE);
    for (JsonValue job : page.get("items").items()) {
      if (name.equals(job.text("name"))) {
        throw Failure.refused(
            "'%s' does not apply to %s (%s): its state is %s"
                .formatted(
                    context.arguments().command().name(), name, job.text("id"), job.text("state")),
            "run 'mosq why " + job.text("id") + "' for details");
      }
    }
  }

  private static Stream<String> idsNamed(String name, List<JsonValue> candidates) {
    return candidates.stream()
        .filter(job -> name.equals(job.text("name")))
        .map(job -> job.text("id"));
  }
}
