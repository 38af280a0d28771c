package dev.mosey.node.gateway.submit;

import static dev.mosey.policy.right.Permission.OWNER;

import dev.mosey.node.admission.Draft;
import dev.mosey.node.admission.JobChanges;
import dev.mosey.node.admission.Updates;
import dev.mosey.node.gateway.jobs.ControlReplies;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.id.JobId;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Serves the route that changes an unfinished job. The job's home validates and stores the change.
 */
public final class UpdateApi {
  private final ActorQueries queries;
  private final JobsApi jobs;
  private final ClusterQueries clusterQueries;
  private final Updates updates;

  public UpdateApi(
      ActorQueries queries, JobsApi jobs, ClusterQueries clusterQueries, Updates updates) {
    this.queries = queries;
    this.jobs = jobs;
    this.clusterQueries = clusterQueries;
    this.updates = updates;
  }

  public void register(Api api) {
    api.add(
        Route.post("jobs/{id}/update", OWNER, this::route)
            .request(new Schema(JobChanges.schema().toString()))
            .response(ControlReplies.SCHEMA)
            .accessRule(AccessRule.PRIORITY));
    new RetryApi(jobs, updates).register(api);
  }

  private CompletableFuture<ApiResponse> route(ApiRequest request, List<String> captures) {
    JobId job = TaskSelection.parse(captures.getFirst()).job();
    return jobs.routeToHome(this::update)
        .handle(request, captures)
        .thenCompose(response ->
            response.status() == 404 && !clusterQueries.isSelf(job.home())
                ? explainNotFound(job, request, response)
                : CompletableFuture.completedFuture(response));
  }

  /**
   * An older home lacks the route, and its 404 would read as "no such job". A home with the route
   * answers a GET with 405.
   */
  private CompletableFuture<ApiResponse> explainNotFound(
      JobId job, ApiRequest request, ApiResponse response) {
    return clusterQueries
        .forward(job.home(), ApiRequest.get(request.target()), Duration.ZERO)
        .thenApply(probe -> {
          if (probe.status() == 404) {
            throw ApiException.refused(
                "cannot update " + job + ": " + job.home() + " runs an older version of Mosey",
                "upgrade that node, or cancel the job and submit it again");
          }
          return response;
        });
  }

  private CompletableFuture<ApiResponse> update(ApiRequest request, TaskSelection id) {
    if (!id.isWholeJob()) {
      throw ApiException.badRequest(
          "single array tasks cannot be updated", "specify the whole job: " + id.job());
    }
    List<String> fields = new JobChanges(request).fields();
    return jobs.requireJob(id)
        .thenCompose(_ -> updates.currentSpec(id))
        .thenApply(
            spec -> spec.orElseThrow(() -> ApiException.of(HomeMachine.evictedRefusal(id.job()))))
        .thenCompose(base -> updates.prepare(Draft.Occasion.UPDATE, id, base, request))
        .thenCompose(change ->
            updates
                .checkHosts(change.command())
                .thenAccept(warning -> warning.ifPresent(change.draft()::warn))
                .thenCompose(_ -> apply(id, change.command(), fields))
                .thenApply(change.draft()::withWarnings));
  }

  private CompletableFuture<ApiResponse> apply(
      TaskSelection id, BooksCommand.Update update, List<String> fields) {
    return queries
        .askHome(update)
        .thenApply(ControlReplies::changedTasks)
        .thenCompose(count ->
            jobs.requireJob(id)
                .thenApply(job ->
                    ControlReplies.body(
                        job,
                        count,
                        ControlReplies.updated(count, job, fields, update.needsPendingTasks()))))
        .thenApply(ApiResponse::ok);
  }
}
