package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static dev.mosey.policy.right.Permission.OWNER;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import dev.mosey.node.gateway.guests.HostFallback;
import dev.mosey.node.handover.service.LastHandovers;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.OutputQuery;
import dev.mosey.node.query.ProcessFollower;
import dev.mosey.node.query.TaskExplainer;
import dev.mosey.node.query.TaskRange;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.route.Transfer;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/**
 * Serves the job routes: listing, lookup, waiting, output and explanations. A request for a job of
 * another home is forwarded to that home.
 */
public final class JobsApi {
  private static final Duration WAIT_MAX = Duration.ofSeconds(60);

  /** The query parameters that job listings accept. */
  private static final String[] LIST_PARAMETERS = {
    "ids",
    "state",
    "user",
    "mine",
    "name",
    "home",
    "elements",
    "ended",
    "order",
    "since",
    "until",
    "limit",
    "after",
    "scope",
    "history",
    "brief"
  };

  private static final Schema JOB = Schema.published("job");

  private static final Schema TOTALS_RESPONSE =
      new Schema(
          """
          {"description": "Totals per group, returned if the sum parameter is set.",
           "type": "object",
           "properties": {
             "items": {
               "type": "array",
               "items": {
                 "type": "object",
                 "properties": {
                   "keys": {"type": "object", "additionalProperties": {"type": "string"}},
                   "jobs": {"type": "integer"},
                   "tasks": {"type": "integer"},
                   "failed": {"type": "integer"},
                   "cpu_seconds": {"type": "number"}},
                 "required": ["keys", "jobs", "tasks", "failed", "cpu_seconds"]}}},
           "required": ["items"]}
          """);

  private static final Schema ELEMENTS_RESPONSE =
      new Schema(
          """
          {"description": "The tasks of a job array in index order; consecutive tasks in the same \
          state are grouped.",
           "type": "object",
           "properties": {
             "items": {
               "type": "array",
               "items": {
                 "type": "object",
                 "properties": {
                   "tasks": {
                     "description": "Array indices, such as 1-9, 1-9:2 or 12",
                     "type": "string"},
                   "state": {"type": "string"}},
                 "required": ["tasks", "state"]}},
             "next": {
               "description": "Cursor to pass as after for the next page",
               "type": "string"}},
           "required": ["items"]}
          """);

  private final ActorQueries queries;
  private final ProcessFollower follower;
  private final JobReader reader;
  private final ClusterQueries clusterQueries;
  private final HistoryTotalsApi historyTotals;
  private final MigrationExplainer migrationExplainer;
  private final FileAccessExplainer fileAccessExplainer;
  private final HostFallback hostFallback;
  private final LastHandovers lastHandovers;

  public JobsApi(
      ActorQueries queries,
      JobReader reader,
      ClusterQueries clusterQueries,
      HistoryTotalsApi historyTotals,
      FileAccessExplainer fileAccessExplainer,
      HostFallback hostFallback,
      LastHandovers lastHandovers) {
    this.lastHandovers = lastHandovers;
    this.hostFallback = hostFallback;
    this.historyTotals = historyTotals;
    this.queries = queries;
    this.follower = new ProcessFollower(queries);
    this.reader = reader;
    this.clusterQueries = clusterQueries;
    this.fileAccessExplainer = fileAccessExplainer;
    this.migrationExplainer = new MigrationExplainer(queries, clusterQueries);
  }

  public void register(Api api) {
    migrationExplainer.register(api);
    fileAccessExplainer.register(api);
    registerListings(api);
    control().register(api);
    registerLookups(api);
  }

  private void registerListings(Api api) {
    api.add(
        Route.get(
                "jobs",
                AUTHENTICATED,
                (request, captures) -> list(request).thenApply(ApiResponse::ok))
            .query(LIST_PARAMETERS)
            .response(Schema.published("job-list"))
            .redactJobs());
    api.add(
        Route.get("history", AUTHENTICATED, (request, captures) -> listHistory(request))
            .query(LIST_PARAMETERS)
            .query("sum")
            .response(Schema.anyOf(Schema.published("job-list"), TOTALS_RESPONSE))
            .redactJobs());
    api.add(
        Route.get("processes", AUTHENTICATED, this::listProcesses)
            .query(LIST_PARAMETERS)
            .query("node")
            .response(Schema.published("job-list"))
            .redactJobs());
    api.add(
        Route.get("why", AUTHENTICATED, (request, captures) -> explainQueues(request))
            .query("node")
            .response(Schema.published("why")));
    api.add(
        Route.localGet(
            "local/why", (request, captures) -> reader.explainQueue().thenApply(ApiResponse::ok)));
  }

  private void registerLookups(Api api) {
    api.add(
        Route.get("jobs/last", AUTHENTICATED, (request, captures) -> showNewest(request.user()))
            .response(JOB)
            .accessRule(AccessRule.OWN_LAST_JOB)
            .redactJobs());
    api.add(
        Route.get(
                "jobs/{id}",
                AUTHENTICATED,
                hostFallback.show(routeToHome((request, id) -> show(id))))
            .response(JOB)
            .redactJobs());
    api.add(
        Route.get("jobs/{id}/wait", AUTHENTICATED, routeToHome(this::await))
            .query("timeout")
            .response(JOB)
            .redactJobs()
            .longRunning());
    api.add(
        Route.get(
                "jobs/{id}/elements",
                AUTHENTICATED,
                hostFallback.listTaskRanges(routeToHome(this::listTaskRanges)))
            .query("after")
            .response(ELEMENTS_RESPONSE));
    api.add(
        Route.get(
                "jobs/{id}/why",
                AUTHENTICATED,
                hostFallback.explain(routeToHome(this::explain), fileAccessExplainer::remark))
            .query("node")
            .response(Schema.published("why")));
    api.add(
        Route.get("jobs/{id}/output", OWNER, hostFallback.readOutput(routeToHome(this::readOutput)))
            .query("stream", "offset", "seen", "limit", "attempt", "wait", "partial")
            .transfer(Transfer.RAW_OUTPUT));
  }

  public HostFallback hostFallback() {
    return hostFallback;
  }

  /** Returns a handler that runs at the home of the job in the path. */
  public Route.Handler routeToHome(
      BiFunction<ApiRequest, TaskSelection, CompletableFuture<ApiResponse>> localHandler) {
    return (request, captures) -> {
      TaskSelection id = TaskSelection.parse(captures.getFirst());
      NodeName home = id.job().home();
      return clusterQueries.isSelf(home)
          ? localHandler.apply(request, id)
          : clusterQueries.forward(home, request, extraTimeout(request));
    };
  }

  /** A change may take as long as on its home, where it can cancel many tasks or scan software. */
  private Duration extraTimeout(ApiRequest request) {
    return longPollTimeout(request)
        .plus(request.method().equals("POST") ? queries.timeout() : Duration.ZERO);
  }

  private static Duration longPollTimeout(ApiRequest request) {
    return Duration.ofSeconds(Math.max(seconds(request, "timeout"), seconds(request, "wait")));
  }

  private static long seconds(ApiRequest request, String name) {
    return request.number(name, 0, 0, WAIT_MAX.toSeconds());
  }

  private CompletableFuture<ApiResponse> listProcesses(ApiRequest request, List<String> captures) {
    Optional<NodeName> node = nodeParameter(request);
    return list(request
            .withParameter("state", "starting,running,moving,frozen")
            .withParameter("elements", "true"))
        .thenCombine(
            queries.queryLoads(view -> new Tunes(view.tuneSet()).bytes(Tune.COST_IMAGE_MAX)),
            (page, imageBytesMax) ->
                ClusterQueries.allOf(
                        page.items().stream()
                            .filter(job -> node.isEmpty() || isOn(node.get(), job))
                            .map(job -> migrationExplainer.markIfLarge(job, imageBytesMax))
                            .toList())
                    .thenApply(page::withItems))
        .thenCompose(page -> page.thenApply(ApiResponse::ok));
  }

  private static boolean isOn(NodeName node, JobView job) {
    return job.allHosts().contains(node.value());
  }

  private CompletableFuture<ApiResponse> listHistory(ApiRequest originalRequest) {
    ApiRequest request = JobQueries.resolveMineFilter(originalRequest);
    if (request.text("sum").isPresent()) {
      if (request.text("name").isPresent()) {
        // Older homes would ignore the name and count all jobs.
        throw ApiException.badRequest(
            "totals cannot be filtered by name", "group them by name instead: sum=name");
      }
      return historyTotals
          .queryTotals(request, JobQueries.parse(request))
          .thenApply(ApiResponse::ok);
    }
    return list(request
            .withParameter("ended", "true")
            .withParameter("order", "newest")
            .withParameter("history", "true"))
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<Page<JobView>> list(ApiRequest originalRequest) {
    ApiRequest request = JobQueries.resolveMineFilter(originalRequest);
    return request.flag("brief")
        ? listDetailed(request).thenApply(JobsApi::abbreviate)
        : listDetailed(request);
  }

  private static Page<JobView> abbreviate(Page<JobView> page) {
    return page.withItems(page.items().stream().map(JobView::brief).toList());
  }

  private CompletableFuture<Page<JobView>> listDetailed(ApiRequest request) {
    if (request.text("ids").isPresent()) {
      return clusterQueries
          .findByIds(request, this::findById)
          .thenCompose(page ->
              hostFallback.complete(page, List.of(request.text("ids").orElseThrow().split(","))));
    }
    HomeQuery query = JobQueries.parse(request);
    boolean historyOnly = request.flag("history");
    if (JobQueries.oneOf(request, "scope", "cluster", "local").equals("local")) {
      return reader.list(query, historyOnly);
    }
    return clusterQueries
        .list(request, query, reader)
        .thenCompose(page -> hostFallback.complete(page, query, historyOnly));
  }

  /** Looks up a task at its home, local or remote. Fails if the home does not respond. */
  public CompletableFuture<Optional<JobView>> find(ProcessId id) {
    return CompletableFuture.completedFuture(id.toString()).thenCompose(this::findById);
  }

  private CompletableFuture<Optional<JobView>> findById(String text) {
    TaskSelection id = TaskSelection.parse(text);
    if (clusterQueries.isSelf(id.job().home())) {
      return reader.find(id.job(), id.first());
    }
    return clusterQueries.find(id.job().home(), text, "");
  }

  /**
   * Returns this home's newest job in any state or, if this node is not a home, the newest job in
   * the cluster. A job that the user has handed over since takes precedence.
   */
  private CompletableFuture<ApiResponse> showNewest(String user) {
    Optional<ProcessId> handedOver = lastHandovers.of(user);
    if (handedOver.isPresent()) {
      return requireAnywhere(TaskSelection.parse(handedOver.get().toString()))
          .thenApply(ApiResponse::ok);
    }
    return (clusterQueries.isHome() ? reader.findNewest() : clusterQueries.findNewestJob(user))
        .thenApply(job ->
            ApiResponse.ok(
                job.orElseThrow(() ->
                    ApiException.notFound(
                        "cannot find the last job: no job has been submitted on this node" + " yet",
                        "run 'mosq listall' to see the jobs of all nodes"))));
  }

  private CompletableFuture<ApiResponse> show(TaskSelection id) {
    return requireJob(id)
        .thenCompose(migrationExplainer::withLedgerDowntimes)
        .thenApply(ApiResponse::ok);
  }

  /** Looks up a local job or the first selected task, and fails with 404 if there is none. */
  public CompletableFuture<JobView> requireJob(TaskSelection id) {
    return reader.find(id.job(), id.first()).thenApply(job -> job.orElseThrow(() -> noSuchJob(id)));
  }

  /** Like {@link #requireJob}, for a job of any home. */
  public CompletableFuture<JobView> requireAnywhere(TaskSelection id) {
    return find(id.job().process(id.first()))
        .thenApply(job -> job.orElseThrow(() -> noSuchJob(id)));
  }

  private CompletableFuture<ApiResponse> listTaskRanges(ApiRequest request, TaskSelection id) {
    int after = (int) request.number("after", 0, 0, Integer.MAX_VALUE);
    return requireJob(new TaskSelection(id.job(), ProcessId.SINGLE, ProcessId.SINGLE))
        .thenCompose(job -> {
          if (job.array() == null) {
            throw ApiException.badRequest(
                job.id() + " is not a job array", "request the job itself: " + job.id());
          }
          ArraySpec array = ArraySpec.parse(job.array());
          return reader
              .tasksByState(job)
              .thenApply(tasks -> ApiResponse.ok(TaskRange.page(array, tasks, after)));
        });
  }

  private static ApiException noSuchJob(TaskSelection id) {
    String text = id.isWholeJob() ? id.job().toString() : id.processId().toString();
    return ApiException.notFound(
        "no such job: " + text,
        "run 'mosq listall' to see active jobs, or 'mosq history' for finished ones");
  }

  private CompletableFuture<ApiResponse> await(ApiRequest request, TaskSelection id) {
    long deadline =
        System.nanoTime()
            + Duration.ofSeconds(request.number("timeout", 30, 0, WAIT_MAX.toSeconds())).toNanos();
    return follower
        .await(id.processId(), () -> readWaitStatus(id), WaitStatus::isComplete, deadline)
        .thenApply(status -> ApiResponse.ok(status.job()));
  }

  /**
   * A job and whether it is complete, which means that it has finished and its copy results and
   * task counts are recorded.
   */
  private record WaitStatus(JobView job, boolean isComplete) {}

  private CompletableFuture<WaitStatus> readWaitStatus(TaskSelection id) {
    return requireJob(id)
        .thenCompose(job ->
            isFinished(job.state())
                ? reader
                    .hasPendingDetails(id.job(), id.first())
                    .thenCompose(hasPendingDetails -> refreshWaitStatus(id, !hasPendingDetails))
                : CompletableFuture.completedFuture(new WaitStatus(job, false)));
  }

  /** Reads the job again, because the outcome of copying its output is known only now. */
  private CompletableFuture<WaitStatus> refreshWaitStatus(TaskSelection id, boolean isComplete) {
    return requireJob(id).thenApply(job -> new WaitStatus(job, isComplete));
  }

  private static boolean isFinished(String state) {
    return JobView.State.of(state).isEnd();
  }

  private Optional<NodeName> nodeParameter(ApiRequest request) {
    return request.text("node").map(name -> clusterQueries.node(NodeName.of(name)).name());
  }

  private CompletableFuture<ApiResponse> explain(ApiRequest request, TaskSelection id) {
    return reader
        .explain(id.job(), id.first(), nodeParameter(request))
        .thenCombine(
            reader.find(id.job(), id.first()),
            (explanation, job) ->
                migrationExplainer
                    .addMigrationDetails(
                        explanation.orElseThrow(() -> noSuchJob(id)),
                        job.orElseThrow(() -> noSuchJob(id)))
                    .thenCombine(
                        fileAccessExplainer.remark(job.orElseThrow(), reader),
                        TaskExplainer::withRemark)
                    .thenCombine(failedTasksRemark(job.orElseThrow()), TaskExplainer::withRemark))
        .thenCompose(future -> future)
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<Optional<String>> failedTasksRemark(JobView job) {
    boolean hasFailures =
        job.array() != null
            && job.tasks() != null
            && (job.tasks().containsKey("failed") || job.tasks().containsKey("lost"));
    return hasFailures
        ? reader
            .tasksByState(job)
            .thenApply(tasks -> TaskExplainer.nameFailedTasks(ArraySpec.parse(job.array()), tasks))
        : CompletableFuture.completedFuture(Optional.empty());
  }

  /** Explains for every home why the head of its queue is pending. */
  private CompletableFuture<ApiResponse> explainQueues(ApiRequest request) {
    Optional<NodeName> node = nodeParameter(request);
    return clusterQueries
        .gather("/local/why", request.user(), reader.explainQueue(), WhyView[].class)
        .thenCombine(
            queries.queryLoads(view -> List.copyOf(view.reports())),
            (homes, loads) -> ApiResponse.ok(TaskExplainer.explainQueues(homes, loads, node)));
  }

  private CompletableFuture<ApiResponse> readOutput(ApiRequest request, TaskSelection id) {
    OutputQuery query = OutputQuery.parse(request);
    long deadline = System.nanoTime() + Duration.ofSeconds(seconds(request, "wait")).toNanos();
    return follower
        .await(
            id.processId(),
            () -> reader.readOutput(id.job(), id.first(), query),
            part -> part.isEmpty() || query.hasUpdate(part.get(), isFinished(part.get().state())),
            deadline)
        .thenApply(part -> ApiResponse.ok(part.orElseThrow(() -> noSuchJob(id))));
  }

  /** Returns the part that runs commands on the local home's jobs. */
  public JobControlApi control() {
    return new JobControlApi(
        queries,
        this,
        reader,
        new StepLookup(clusterQueries),
        new OlderHostSignals(
            () -> clusterQueries.nodes(), query -> reader.list(query, /* historyOnly= */ false)));
  }

  /** The request bodies of job actions. */
  public static final class RequestBody {
    private RequestBody() {}

    /** The priority in any request that may change it. The access check reads only this field. */
    @JsonIgnoreProperties(ignoreUnknown = true)
    public record Priority(Integer priority) {}
  }
}
