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
 * take for complete. Asks the node at most once, which makes it fetch those results.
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

  /** True if the job, or a finished task of the array, has results that are not here. */
  boolean includes(JsonValue job) {
    JsonValue options = job.get(JobKey.OPTIONS);
    String results = options.text(JobOptions.RESULTS, "returned");
    if (List.of("returned", "discarded").contains(results)
        || !options.text(JobOptions.COPIED_FROM, "").equals(answer().text("node"))) {
      return false;
    }
    ProcessId id = ProcessId.parse(job.text(JobKey.ID));
    if (id.isElement()) {
      return byArray.computeIfAbsent(
          id.jobId().toString(),
          array -> includes(context.client().execute(Request.get("/jobs/" + array)).json()));
    }
    return job.has(JobKey.ENDED)
        || results.equals("blocked")
        || answer().texts("arrays").contains(id.jobId().toString());
  }
}
