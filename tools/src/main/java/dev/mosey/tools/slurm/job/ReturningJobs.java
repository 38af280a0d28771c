package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Finds the finished jobs whose results have yet to reach this machine, which a script must not
 * take for complete. Asking the node makes it fetch those results.
 */
@NullMarked
final class ReturningJobs {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final int NOT_FOUND = 404;

  private final CommandContext context;
  private final Map<String, Boolean> byArray = new HashMap<>();
  private @Nullable JsonValue answer;

  ReturningJobs(CommandContext context) {
    this.context = context;
  }

  private JsonValue answer() {
    if (answer == null) {
      Response response =
          context.client().execute(Request.get("/returning").withExtraTimeout(TIMEOUT));
      // A node of version 0.4.0 lacks the route.
      answer = response.status() == NOT_FOUND ? new JsonValue.Members() : response.json();
    }
    return answer;
  }

  /** Returns the time after which such jobs have ended, unless there are none. */
  Optional<Instant> since() {
    return Optional.ofNullable(answer().text("since")).map(Instant::parse);
  }

  /** True if the job's results go to this machine, and may not be complete there. */
  boolean mayInclude(JsonValue job) {
    JsonValue options = job.get(JobKey.OPTIONS);
    return !List.of("returned", "discarded").contains(options.text(JobOptions.RESULTS, "returned"))
        && options.text(JobOptions.COPIED_FROM, "").equals(answer().text("node"));
  }

  /** Asks the node again, because an answer says nothing of the tasks that finish after it. */
  boolean includesNow(JsonValue array) {
    if (!mayInclude(array)) {
      return false;
    }
    answer = null;
    // An array that has ended meanwhile is not among the answer's arrays.
    boolean isListed = answer().texts("arrays").contains(array.text(JobKey.ID));
    return isListed || includes(fetch(array.text(JobKey.ID)));
  }

  private JsonValue fetch(String id) {
    return context.client().execute(Request.get("/jobs/" + id)).json();
  }

  /** True if the job, or a finished task of the array, has results that are not here. */
  boolean includes(JsonValue job) {
    if (!mayInclude(job)) {
      return false;
    }
    ProcessId id = ProcessId.parse(job.text(JobKey.ID));
    if (id.isElement()) {
      return byArray.computeIfAbsent(id.jobId().toString(), array -> includesNow(fetch(array)));
    }
    return job.has(JobKey.ENDED)
        || job.get(JobKey.OPTIONS).text(JobOptions.RESULTS, "").equals("blocked")
        || answer().texts("arrays").contains(id.jobId().toString());
  }
}
