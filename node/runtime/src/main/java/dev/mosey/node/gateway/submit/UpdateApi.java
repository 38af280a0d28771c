package dev.mosey.node.gateway.submit;

import static dev.mosey.policy.right.Permission.OWNER;

import dev.mosey.node.gateway.jobs.ControlReplies;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.query.JobNumbers;
import dev.mosey.node.gateway.query.TaskSelection;
import dev.mosey.node.gateway.route.AccessRule;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Route;
import dev.mosey.node.gateway.route.Schema;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Serves the route that changes an unfinished job. The job's home validates and stores the change.
 */
public final class UpdateApi {
  /** The number of jobs that are searched for a dependency cycle that spans several homes. */
  private static final int CYCLE_SEARCH_MAX = 200;

  private final ActorQueries queries;
  private final JobsApi jobs;
  private final JobNumbers numbers;
  private final ClusterQueries clusterQueries;
  private final InstantSource clock;
  private final ThreadDefault threads;

  public UpdateApi(
      ActorQueries queries,
      JobsApi jobs,
      JobNumbers numbers,
      ClusterQueries clusterQueries,
      InstantSource clock,
      ThreadDefault threads) {
    this.threads = threads;
    this.queries = queries;
    this.jobs = jobs;
    this.numbers = numbers;
    this.clusterQueries = clusterQueries;

    this.clock = clock;
  }

  public void register(Api api) {
    api.add(
        Route.post("jobs/{id}/update", OWNER, this::route)
            .request(new Schema(JobChanges.schema().toString()))
            .response(ControlReplies.SCHEMA)
            .accessRule(AccessRule.PRIORITY));
    new RetryApi(jobs, this).register(api);
  }

  private CompletableFuture<ApiResponse> route(ApiRequest request, List<String> captures) {
    JobId job = TaskSelection.parse(captures.getFirst()).job();
    return jobs.routeToHome(this::update)
        .handle(request, captures)
        .thenCompose(
            response ->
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
        .thenApply(
            probe -> {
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
    return prepare(request, id)
        .thenCompose(
            update -> checkHosts(update).thenCompose(note -> apply(id, update, fields, note)));
  }

  /** Validates the changes in a request, and returns the command for the home. */
  CompletableFuture<BooksCommand.Update> prepare(ApiRequest request, TaskSelection id) {
    return numbers
        .resolveDependencies(request, SubmitApi.dependencies(new JobChanges(request).values()))
        .orElseGet(() -> CompletableFuture.completedFuture(request))
        .thenCompose(
            resolved ->
                currentSpec(id).thenCompose(base -> toCommand(id, base, new JobChanges(resolved))));
  }

  private CompletableFuture<JobSpec> currentSpec(TaskSelection id) {
    return jobs.requireJob(new TaskSelection(id.job(), ProcessId.SINGLE, ProcessId.SINGLE))
        .thenCompose(job -> queries.queryHome(view -> view.spec(id.job().number())))
        .thenApply(
            spec ->
                spec.orElseThrow(
                    () ->
                        new ApiException(
                            409,
                            "ended",
                            id.job() + " has already finished",
                            "submit the job again")));
  }

  private CompletableFuture<BooksCommand.Update> toCommand(
      TaskSelection id, JobSpec base, JobChanges changes) {
    JobSpec spec = changes.applyTo(base, clock.instant());
    if (changes.needsPendingTasks()) {
      spec = NodeRequirements.withChargedCores(spec, clusterQueries.nodes());
    }
    List<JobId> added =
        spec.after().stream()
            .filter(dependency -> !base.after().contains(dependency))
            .map(After::job)
            .toList();
    return checkDependencies(id.job(), added)
        .thenCombine(
            threads
                .afterUpdate(changes.values(), spec)
                .thenCombine(
                    queries.queryLoads(view -> new Tunes(view.tuneSet())),
                    (updated, tunes) ->
                        updated.resources().equals(base.resources())
                            ? updated
                            : SubmitRules.withGpuNames(updated, tunes)),
            (_, changed) ->
                new BooksCommand.Update(
                    id.job().number(),
                    base,
                    changed,
                    changes.values().priority(),
                    changes.needsPendingTasks()));
  }

  /** Returns a warning about the running tasks that keep their earlier time limit. */
  private CompletableFuture<Optional<String>> checkHosts(BooksCommand.Update update) {
    long limitMillis = update.spec().timeLimitMillis();
    if (limitMillis == update.base().timeLimitMillis()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return queries.queryHome(
        view ->
            join(
                view.hasOverdueTask(update.job())
                    ? Optional.of(
                        "a task has passed its earlier time limit; unless it was suspended for that"
                            + " long, it is already being terminated")
                    : Optional.empty(),
                checkHosts(update, view.hostsOf(update.job()))));
  }

  private Optional<String> checkHosts(BooksCommand.Update update, Set<NodeName> hosts) {
    if (!hosts.isEmpty() && !Job.acceptsTimeLimit(update.base(), update.spec().timeLimitMillis())) {
      return Optional.of("running tasks with a longer time limit keep it");
    }
    return NodeRequirements.checkTimeLimitChange(
        update.spec(),
        clusterQueries.nodes().stream()
            .filter(node -> hosts.contains(node.name()) && !clusterQueries.isSelf(node.name()))
            .toList());
  }

  private CompletableFuture<ApiResponse> apply(
      TaskSelection id,
      BooksCommand.Update update,
      List<String> fields,
      Optional<String> hostWarning) {
    return jobs.askHome(update)
        .thenApply(ControlReplies::changedTasks)
        .thenCompose(
            count ->
                jobs.requireJob(id)
                    .thenApply(
                        job ->
                            ControlReplies.body(
                                job,
                                count,
                                ControlReplies.updated(
                                    count, job, fields, update.needsPendingTasks()))))
        .thenCombine(
            warning(update.base(), update.spec()).thenApply(warning -> join(hostWarning, warning)),
            (body, warning) ->
                ApiResponse.ok(warning.map(text -> body.put("warning", text)).orElse(body)));
  }

  /** Rejects new dependencies that do not exist, because they would cancel the job, and cycles. */
  private CompletableFuture<Void> checkDependencies(JobId job, List<JobId> added) {
    return ClusterQueries.allOf(
            added.stream()
                .map(
                    id ->
                        jobs.find(id.process(ProcessId.SINGLE))
                            .thenApply(
                                view ->
                                    view.orElseThrow(
                                        () ->
                                            ApiException.refused(
                                                "no such job to wait for: " + id))))
                .toList())
        .thenCompose(views -> checkCycle(job, views, new HashSet<>(added)));
  }

  private CompletableFuture<Void> checkCycle(JobId job, List<JobView> level, Set<JobId> visited) {
    List<CompletableFuture<Optional<JobView>>> lookups = new ArrayList<>();
    for (JobView view : level) {
      if (view.after() == null || !Set.of("waiting", "held").contains(view.state())) {
        continue;
      }
      for (String text : view.after()) {
        JobId id = ProcessId.parse(text).jobId();
        if (id.equals(job)) {
          throw ApiException.badRequest(
              "circular dependency: " + view.id() + " already waits for " + job);
        }
        if (visited.size() < CYCLE_SEARCH_MAX && visited.add(id)) {
          lookups.add(jobs.find(id.process(ProcessId.SINGLE)));
        }
      }
    }
    return lookups.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : ClusterQueries.allOf(lookups)
            .thenCompose(
                views ->
                    checkCycle(job, views.stream().flatMap(Optional::stream).toList(), visited));
  }

  CompletableFuture<Optional<String>> warning(JobSpec base, JobSpec spec) {
    // A job that names its nodes may have been accepted without the directory check.
    boolean hasUncheckedNodes =
        spec.origin() == null
            && spec.staging() == null
            && !base.on().isEmpty()
            && (spec.on().isEmpty() || !base.on().containsAll(spec.on()));
    Optional<String> directoryWarning =
        hasUncheckedNodes
            ? Optional.of("the job uses whatever its host has under " + spec.cwd())
            : Optional.empty();
    String nodeWarning =
        base.on().equals(spec.on()) && base.not().equals(spec.not())
            ? null
            : NodeRequirements.unknownNodeWarning(spec, clusterQueries.nodeNames());
    return PlacementPreview.unschedulableReason(queries, spec)
        .exceptionally(failure -> Optional.empty())
        .thenApply(
            reason ->
                reason
                    .map(text -> "no node can currently run this job: " + text)
                    .or(() -> directoryWarning))
        .thenApply(warning -> join(Optional.ofNullable(nodeWarning), warning));
  }

  private static Optional<String> join(Optional<String> warning, Optional<String> other) {
    return Stream.concat(warning.stream(), other.stream())
        .reduce((first, second) -> first + "; " + second);
  }
}
