package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.OWNER;

import dev.mosey.node.admission.SpecFields;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.policy.right.Permission;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.SignalTarget;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Serves the routes that cancel, hold, reorder and signal jobs. */
public final class JobControlApi {
  private static final int SIGNAL_MAX = 64;

  private static final String FILTER_PROPERTIES =
      """
      "state": {
        "description": "Only tasks in these states: pending, running or suspended, with commas",
        "type": "string"},
      "host": {"description": "Only tasks on these nodes, with commas", "type": "string"}
      """;
  private static final Schema CANCEL_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             %s,
             "waiting_only": {"description": "Cancel only pending tasks", "type": "boolean"}},
           "additionalProperties": false}
          """
              .formatted(FILTER_PROPERTIES));

  private static final Schema PRIORITY_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {"priority": {"description": "Lower values run first", "type": "integer"}},
           "required": ["priority"],
           "additionalProperties": false}
          """);

  private static final Schema SIGNAL_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             %s,
             "signal": {"description": "Signal number", "type": "integer"},
             "target": {
               "description": "Signal all processes, only the batch script, or only job steps",
               "enum": ["all", "batch", "steps"]},
             "step": {"description": "The only job step to signal", "type": "integer"},
             "cancel": {
               "description": "Also cancel the tasks, whatever their exit status",
               "type": "boolean"}},
           "required": ["signal"], "additionalProperties": false}
          """
              .formatted(FILTER_PROPERTIES));

  record CancelRequest(Boolean waitingOnly, String state, String host) {}

  record PriorityRequest(Integer priority) {}

  record SignalRequest(
      Integer signal,
      SignalTarget target,
      Integer step,
      String state,
      String host,
      Boolean cancel) {}

  private final ActorQueries queries;
  private final JobsApi jobs;
  private final JobReader reader;
  private final StepLookup steps;
  private final OlderHostSignals olderHosts;

  JobControlApi(
      ActorQueries queries,
      JobsApi jobs,
      JobReader reader,
      StepLookup steps,
      OlderHostSignals olderHosts) {
    this.olderHosts = olderHosts;
    this.queries = queries;
    this.jobs = jobs;
    this.reader = reader;
    this.steps = steps;
  }

  void register(Api api) {
    steps.register(api);
    new SlotsApi(jobs, this).register(api);
    Route.Handler cancel =
        jobs.hostFallback().cancel(jobs.routeToHome(this::cancel), JobControlApi::filterOnHosts);
    api.add(Route.delete("jobs/{id}", OWNER, cancel).response(ControlReplies.SCHEMA));
    api.add(
        Route.post("jobs/{id}/cancel", OWNER, cancel)
            .request(CANCEL_REQUEST)
            .response(ControlReplies.SCHEMA));
    api.add(
        action(
            "hold",
            OWNER,
            (request, id) -> execute(id, BooksCommand.Hold::new, ControlReplies::held)));
    api.add(
        action(
            "release",
            OWNER,
            (request, id) -> execute(id, BooksCommand.Release::new, ControlReplies::released)));
    api.add(
        action(
            "run",
            ADMINISTRATOR,
            (request, id) ->
                reorder(id, BooksCommand.RunNow::new, "set to start regardless of load")));
    api.add(
        action(
            "advance",
            OWNER,
            (request, id) ->
                reorder(
                    id,
                    BooksCommand.MoveToFront::new,
                    "moved ahead of the jobs with the same priority")));
    api.add(
        action(
            "retard",
            OWNER,
            (request, id) ->
                reorder(
                    id,
                    BooksCommand.MoveToBack::new,
                    "moved behind the jobs with the same priority")));
    api.add(
        action("priority", OWNER, this::prioritise)
            .request(PRIORITY_REQUEST)
            .accessRule(AccessRule.PRIORITY));

    api.add(action("signal", OWNER, this::signal).request(SIGNAL_REQUEST));
  }

  private Route.Builder action(
      String name,
      Permission permission,
      BiFunction<ApiRequest, TaskSelection, CompletableFuture<ApiResponse>> handler) {
    return Route.post("jobs/{id}/" + name, permission, jobs.routeToHome(handler))
        .response(ControlReplies.SCHEMA);
  }

  private CompletableFuture<ApiResponse> cancel(ApiRequest request, TaskSelection id) {
    CancelRequest body = parseCancel(request);
    TaskFilter filter = parseFilter(body.state(), body.host());
    boolean waitingOnly = Boolean.TRUE.equals(body.waitingOnly());
    return execute(
        id,
        (job, tasks) -> new BooksCommand.Cancel(job, tasks, request.user(), waitingOnly, filter),
        ControlReplies::cancelled);
  }

  private static CancelRequest parseCancel(ApiRequest request) {
    return request.body().length > 0
        ? request.parseBody(CancelRequest.class)
        : new CancelRequest(/* waitingOnly= */ false, /* state= */ null, /* host= */ null);
  }

  private static TaskFilter filterOnHosts(ApiRequest request) {
    CancelRequest body = parseCancel(request);
    return Boolean.TRUE.equals(body.waitingOnly()) ? null : parseFilter(body.state(), body.host());
  }

  private static TaskFilter parseFilter(String states, String hosts) {
    return new TaskFilter(
        parseList(states, JobControlApi::parseState), parseList(hosts, NodeName::of));
  }

  private static <T> Set<T> parseList(String text, Function<String, T> parser) {
    return text == null
        ? Set.of()
        : Stream.of(text.split(",", -1)).map(parser).collect(Collectors.toSet());
  }

  private static TaskFilter.State parseState(String text) {
    return switch (text) {
      case "pending" -> TaskFilter.State.PENDING;
      case "running" -> TaskFilter.State.RUNNING;
      case "suspended" -> TaskFilter.State.SUSPENDED;
      default ->
          throw ApiException.badRequest(
              "unknown state '" + text + "'", "use pending, running or suspended");
    };
  }

  private CompletableFuture<ApiResponse> prioritise(ApiRequest request, TaskSelection id) {
    int priority =
        requireInRange(
            request.parseBody(PriorityRequest.class).priority(),
            "priority",
            0,
            SpecFields.PRIORITY_MAX);
    return reorder(
        id, job -> new BooksCommand.Prioritise(job, priority), "priority set to " + priority);
  }

  private CompletableFuture<ApiResponse> reorder(
      TaskSelection id, LongFunction<BooksCommand> command, String change) {
    String warning =
        id.isWholeJob()
            ? null
            : "this applies to all tasks of " + id.job() + ", which share one place in the queue";
    return execute(
            id,
            (job, tasks) -> command.apply(job),
            (count, job) -> count == 0 ? change + "; no tasks are pending" : change)
        .thenApply(response -> ControlReplies.withWarning(response, warning));
  }

  private CompletableFuture<ApiResponse> signal(ApiRequest request, TaskSelection id) {
    SignalRequest body = request.parseBody(SignalRequest.class);
    int signal = requireInRange(body.signal(), "signal", 1, SIGNAL_MAX);
    SignalTarget target = Objects.requireNonNullElse(body.target(), SignalTarget.ALL);
    if (target == SignalTarget.UNKNOWN) {
      throw ApiException.badRequest("unknown signal target", "use all, batch or steps");
    }
    if (body.step() != null && (body.step() < 0 || target != SignalTarget.STEPS)) {
      throw ApiException.badRequest("'step' must be 0 or more, and needs the target 'steps'");
    }
    TaskFilter filter = parseFilter(body.state(), body.host());
    String requestId =
        Objects.requireNonNullElseGet(request.idempotencyKey(), () -> UUID.randomUUID().toString());
    String cancelledBy = Boolean.TRUE.equals(body.cancel()) ? request.user() : null;
    // The step is looked up first, because the signal may end it.
    CompletableFuture<String> stepWarning =
        body.step() == null
            ? CompletableFuture.completedFuture(null)
            : jobs.requireJob(id).thenCompose(task -> steps.warning(task, body.step()));
    return stepWarning
        .thenCompose(_ ->
            execute(
                id,
                (job, tasks) ->
                    new BooksCommand.Signal(
                        job, tasks, signal, requestId, filter, target, body.step(), cancelledBy),
                (count, job) -> ControlReplies.signalled(count, signal)))
        .thenCombine(stepWarning, ControlReplies::withWarning)
        .thenCombine(
            olderHosts.warning(id, target, body.step(), filter), ControlReplies::withWarning);
  }

  private static int requireInRange(Integer value, String name, int min, int max) {
    String hint = "send a JSON object such as {\"" + name + "\": 15}";
    if (value == null) {
      throw ApiException.badRequest("missing field '" + name + "'", hint);
    }
    if (value < min || value > max) {
      throw ApiException.badRequest(
          "invalid " + name + " " + value + ": expected a number from " + min + " to " + max, hint);
    }
    return value;
  }

  /**
   * Runs a command at the local home.
   *
   * @param command builds the command from the job's number and the selected positions
   * @param message describes the result, given the number of changed tasks and the job afterwards
   */
  public CompletableFuture<ApiResponse> execute(
      TaskSelection id,
      BiFunction<Long, List<Run>, BooksCommand> command,
      BiFunction<Integer, JobView, String> message) {
    CompletableFuture<ArraySpec> array =
        id.isWholeJob()
            ? CompletableFuture.completedFuture(null)
            : jobs.requireJob(new TaskSelection(id.job(), ProcessId.SINGLE, ProcessId.SINGLE))
                .thenApply(job -> job.array() == null ? null : ArraySpec.parse(job.array()));
    return array.thenCompose(indices -> {
      List<Run> tasks = id.positions(indices);
      // A range may begin with an index that the array does not have.
      int first = tasks == null ? ProcessId.SINGLE : indices.indexAt(tasks.getFirst().from());
      return queries
          .askHome(command.apply(id.job().number(), tasks))
          .thenApply(ControlReplies::changedTasks)
          .thenCompose(count ->
              reader
                  .find(id.job(), first)
                  .thenApply(view ->
                      ApiResponse.ok(
                          view.<Object>map(
                                  job -> ControlReplies.body(job, count, message.apply(count, job)))
                              .orElse(Map.of("id", id.job().toString(), "changed", count)))));
    });
  }
}
