package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.stream.Stream;

/** Looks up the caller's jobs by the name set with {@code --name}. */
final class JobNames {
  private static final long ENDED_MOST = 1000;
  private static final String UNFINISHED = "scope=cluster";

  private final CommandContext run;
  private final String among;
  private List<JsonValue> jobs;
  private List<JsonValue> ended;

  /**
   * Creates a lookup that fetches jobs on first use.
   *
   * @param among the {@code /jobs} query that selects the candidates, or null for all unfinished
   *     jobs
   */
  JobNames(CommandContext run, String among) {
    this.run = run;
    this.among = among == null ? UNFINISHED : among;
  }

  /**
   * Returns all candidates with this name or, if there are none, the newest finished job with it.
   */
  List<String> ids(String name) {
    if (jobs == null) {
      JsonValue page = Pages.all(run.client(), "/jobs?mine=true&" + among, Long.MAX_VALUE);
      run.notes(page);
      jobs = page.get("items").items();
    }
    List<String> found = called(name, jobs).toList();
    if (!found.isEmpty()) {
      return found;
    }
    if (ended == null) {
      ended = Pages.all(run.client(), "/history?mine=true", ENDED_MOST).get("items").items();
    }
    return called(name, ended).limit(1).toList();
  }

  /** Fails if {@link #ids} found nothing only because the job is in the wrong state. */
  void rejectIfInOtherState(String name) {
    if (among.equals(UNFINISHED)) {
      return;
    }
    JsonValue page = Pages.all(run.client(), "/jobs?mine=true&" + UNFINISHED, Long.MAX_VALUE);
    for (JsonValue job : page.get("items").items()) {
      if (name.equals(job.text("name"))) {
        throw Failure.usage(
            "'%s' does not apply to %s (%s): its state is %s"
                .formatted(run.in().command().name(), name, job.text("id"), job.text("state")),
            "run 'mosq why " + job.text("id") + "' for details");
      }
    }
  }

  private static Stream<String> called(String name, List<JsonValue> among) {
    return among.stream().filter(job -> name.equals(job.text("name"))).map(job -> job.text("id"));
  }
}
