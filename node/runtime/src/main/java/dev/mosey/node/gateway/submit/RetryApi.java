package dev.mosey.node.gateway.submit;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.admission.Draft.Occasion;
import dev.mosey.node.admission.JobChanges;
import dev.mosey.node.admission.Updates;
import dev.mosey.node.gateway.jobs.ControlReplies;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.event.BooksEvent.PastAttempt;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Serves the route that runs tasks again. Its body may also have the fields of an update. */
final class RetryApi {
  private static final Map<String, String> FLAGS =
      new TreeMap<>(
          Map.of(
              "failed_only",
              "For a job array, retry only the tasks that did not succeed",
              "running",
              "Also kill and retry running tasks",
              "hold",
              "Hold the requeued tasks"));

  @JsonIgnoreProperties(ignoreUnknown = true)
  record RetryRequest(Boolean failedOnly, Boolean running, Boolean hold) {}

  private final JobsApi jobs;
  private final Updates updates;

  RetryApi(JobsApi jobs, Updates updates) {
    this.jobs = jobs;
    this.updates = updates;
  }

  void register(Api api) {
    ObjectNode schema = JobChanges.schema();
    FLAGS.forEach((name, text) ->
        schema
            .withObjectProperty("properties")
            .putObject(name)
            .put("description", text)
            .put("type", "boolean"));
    api.add(
        Route.post("jobs/{id}/retry", Permission.OWNER, jobs.routeToHome(this::handle))
            .request(new Schema(schema.toString()))
            .response(ControlReplies.SCHEMA)
            .accessRule(AccessRule.PRIORITY));
  }

  private CompletableFuture<ApiResponse> handle(ApiRequest original, TaskSelection id) {
    ApiRequest request =
        original.body().length > 0 ? original : original.withBody(Json.bytes(Map.of()));
    RetryRequest flags = request.parseBody(RetryRequest.class);
    ObjectNode changes = request.parseBody(ObjectNode.class).remove(FLAGS.keySet());

    ApiRequest update = changes.isEmpty() ? null : request.withBody(Json.bytes(changes));
    return updates
        .currentSpec(id)
        .thenCompose(base ->
            base.isEmpty()
                ? retry(id, flags, /* update= */ null) // The home explains why it lacks the job.
                : updates
                    .prepare(Occasion.RETRY, id, base.get(), update)
                    .thenCompose(change -> apply(id, flags, change, update != null)));
  }

  private CompletableFuture<ApiResponse> apply(
      TaskSelection id, RetryRequest flags, Updates.Change change, boolean isChanged) {
    if (isChanged && !id.isWholeJob()) {
      change.draft().warn("the changes apply to all later starts of tasks of " + id.job());
    }
    boolean hasNewFiles = change.draft().sets(CopyLayout::viewOf);
    return retry(id, flags, isChanged || hasNewFiles ? change.command() : null)
        .thenApply(change.draft()::withWarnings);
  }

  private CompletableFuture<ApiResponse> retry(
      TaskSelection id, RetryRequest flags, BooksCommand.Update update) {
    boolean failedOnly = Boolean.TRUE.equals(flags.failedOnly());
    return jobs.find(id.job().process(id.first()))
        .thenApply(before ->
            before.filter(_ -> id.first() == id.last()).map(RetryApi::attemptsOf).orElse(null))
        .thenCompose(attempts ->
            jobs.control()
                .execute(
                    id,
                    (job, tasks) ->
                        new BooksCommand.Retry(
                            job,
                            tasks,
                            failedOnly,
                            Boolean.TRUE.equals(flags.running()),
                            attempts,
                            update,
                            Boolean.TRUE.equals(flags.hold())),
                    (count, job) -> ControlReplies.retried(count, job, failedOnly)));
  }

  /** Returns all attempts of a finished task, or null for an array or an unfinished task. */
  private static List<PastAttempt> attemptsOf(JobView task) {
    if (task.array() != null || task.ended() == null) {
      return null;
    }
    List<PastAttempt> attempts = new ArrayList<>();
    for (JobView.Attempt past :
        Objects.requireNonNullElse(task.attempts(), List.<JobView.Attempt>of())) {
      attempts.add(
          new PastAttempt(
              NodeName.of(past.host()),
              past.incarnation(),
              past.started().toEpochMilli(),
              past.ended().toEpochMilli(),
              past.reason(),
              past.cause()));
    }
    if (task.host() != null && task.started() != null && task.exit() != null) {
      NodeName host = NodeName.of(task.host());
      Reason reason =
          JobView.State.of(task.state()) == JobView.State.DONE
              ? InterruptionReasons.RESTART_REQUESTED
              : InterruptionReasons.failed(host, task.exit());
      attempts.add(
          new PastAttempt(
              host,
              task.incarnation(),
              task.started().toEpochMilli(),
              task.ended().toEpochMilli(),
              reason.text(),
              reason.cause()));
    }
    return attempts;
  }
}
