package dev.mosey.node.gateway;

import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeQuery;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.Stream;

/**
 * Serves the job routes: listing, lookup, queue actions, waiting, output and explanations. A
 * request for a job of another home is forwarded to that home.
 */
final class JobsApi {
  private static final Duration WAIT_MAX = Duration.ofSeconds(60);
  private static final int SIGNAL_MAX = 64;
  private static final int OUTPUT_MAX = 32 * 1024;

  /** The query parameters that job listings accept. */
  private static final String[] LIST = {
    "ids",
    "state",
    "user",
    "mine",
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

  private final ActorQueries asking;
  private final ProcessFollower changes;
  private final JobReader reader;
  private final ClusterQueries everywhere;
  private final HistoryTotalsApi sums;
  private final MigrationExplainer whyMoved;
  private final FileAccessExplainer whyFiles;

  JobsApi(
      ActorQueries asking,
      JobReader reader,
      ClusterQueries everywhere,
      HistoryTotalsApi sums,
      FileAccessExplainer whyFiles) {
    this.sums = sums;
    this.asking = asking;
    this.changes = new ProcessFollower(asking);
    this.reader = reader;
    this.everywhere = everywhere;
    this.whyFiles = whyFiles;
    this.whyMoved = new MigrationExplainer(asking, everywhere);
  }

  void register(Api api) {
    whyMoved.register(api);
    whyFiles.register(api);
    api.on("GET", "jobs", (request, none) -> list(request).thenApply(ApiResponse::ok), LIST)
        .on(
            "GET",
            "history",
            (request, none) -> history(request),
            Stream.concat(Stream.of("sum"), Stream.of(LIST)).toArray(String[]::new))
        .on(
            "GET",
            "processes",
            this::processes,
            Stream.concat(Stream.of("node"), Stream.of(LIST)).toArray(String[]::new))
        .on("GET", "why", (request, none) -> whyQueued(request), "node")
        .on("GET", "local/why", (request, none) -> reader.queue().thenApply(ApiResponse::ok))
        .on("GET", "jobs/last", (request, none) -> newest(request.user()))
        .on("GET", "jobs/*", about((request, id) -> show(id)))
        .on("DELETE", "jobs/*", about((request, id) -> cancel(request, id)))
        .on("POST", "jobs/*/cancel", about(this::cancel))
        .on(
            "POST",
            "jobs/*/hold",
            about((r, id) -> ask(id, new BooksCommand.Hold(id.job().number()))))
        .on(
            "POST",
            "jobs/*/release",
            about((r, id) -> ask(id, new BooksCommand.Release(id.job().number()))))
        .on(
            "POST",
            "jobs/*/run",
            about((r, id) -> ask(id, new BooksCommand.RunNow(id.job().number()))))
        .on(
            "POST",
            "jobs/*/advance",
            about((r, id) -> ask(id, new BooksCommand.Advance(id.job().number()))))
        .on(
            "POST",
            "jobs/*/retard",
            about((r, id) -> ask(id, new BooksCommand.Retard(id.job().number()))))
        .on("POST", "jobs/*/priority", about(this::prioritise))
        .on("POST", "jobs/*/retry", about(this::retry))
        .on("POST", "jobs/*/signal", about(this::signal))
        .on("GET", "jobs/*/wait", about(this::await), "timeout")
        .on("GET", "jobs/*/elements", about(this::elements), "after")
        .on("GET", "jobs/*/why", whyFiles.withoutHome(about(this::why)), "node")
        .on(
            "GET",
            "jobs/*/output",
            about(this::output),
            "stream",
            "offset",
            "seen",
            "limit",
            "attempt",
            "wait");
  }

  private Api.Handler about(
      BiFunction<ApiRequest, TaskSelection, CompletableFuture<ApiResponse>> local) {
    return (request, captures) -> {
      TaskSelection id = TaskSelection.parse(captures.getFirst());
      NodeName owner = id.job().home();
      return everywhere.isSelf(owner)
          ? local.apply(request, id)
          : everywhere.pass(owner, request, patience(request));
    };
  }

  private static Duration patience(ApiRequest request) {
    return Duration.ofSeconds(Math.max(seconds(request, "timeout"), seconds(request, "wait")));
  }

  private static long seconds(ApiRequest request, String name) {
    return request.number(name, 0, 0, WAIT_MAX.toSeconds());
  }

  private CompletableFuture<ApiResponse> processes(ApiRequest request, List<String> none) {
    Optional<NodeName> node = node(request);
    return list(request.with("state", "starting,running,moving,frozen").with("elements", "true"))
        .thenCombine(
            asking.loads(view -> new Tunes(view.tuneSet()).bytes(Tune.COST_IMAGE_MAX)),
            (page, most) ->
                ApiResponse.ok(
                    new Page<>(
                        page.items().stream()
                            .filter(job -> node.isEmpty() || isOn(node.get(), job))
                            .map(job -> isLarge(job, most) ? job.fixed("large") : job)
                            .toList(),
                        page.next(),
                        page.incomplete(),
                        page.notes())));
  }

  private static boolean isOn(NodeName node, JobView job) {
    return node.value().equals(job.host());
  }

  /**
   * Returns true if the task is too large for automatic migration. The size is known only once the
   * task has a checkpoint.
   */
  static boolean isLarge(JobView job, double most) {
    return job.cantMove() == null && job.checkpoint() != null && job.checkpoint().bytes() > most;
  }

  private CompletableFuture<ApiResponse> history(ApiRequest asked) {
    ApiRequest request = JobQueries.named(asked);
    if (request.text("sum").isPresent()) {
      return sums.sums(request, JobQueries.of(request)).thenApply(ApiResponse::ok);
    }
    return list(request.with("ended", "true").with("order", "newest").with("history", "true"))
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<Page<JobView>> list(ApiRequest asked) {
    ApiRequest request = JobQueries.named(asked);
    return request.flag("brief") ? whole(request).thenApply(JobsApi::brief) : whole(request);
  }

  private static Page<JobView> brief(Page<JobView> page) {
    return new Page<>(
        page.items().stream().map(JobView::brief).toList(),
        page.next(),
        page.incomplete(),
        page.notes());
  }

  private CompletableFuture<Page<JobView>> whole(ApiRequest request) {
    if (request.text("ids").isPresent()) {
      return everywhere.each(List.of(request.text("ids").get().split(",")), this::one);
    }
    HomeQuery query = JobQueries.of(request);
    boolean historyOnly = request.flag("history");
    if (JobQueries.oneOf(request, "scope", "cluster", "local").equals("local")) {
      return reader.list(query, historyOnly);
    }
    return everywhere.list(request, query, reader);
  }

  /** Looks up a task at its home, local or remote. Fails if the home does not respond. */
  CompletableFuture<Optional<JobView>> find(ProcessId id) {
    return CompletableFuture.completedFuture(id.toString()).thenCompose(this::one);
  }

  private CompletableFuture<Optional<JobView>> one(String text) {
    TaskSelection id = TaskSelection.parse(text);
    if (everywhere.isSelf(id.job().home())) {
      return reader.find(id.job(), id.first());
    }
    return everywhere.find(id.job().home(), text, "");
  }

  /**
   * Returns this home's newest job in any state or, if this node is not a home, the newest job in
   * the cluster.
   */
  private CompletableFuture<ApiResponse> newest(String user) {
    return (everywhere.keepsBooks() ? reader.newest() : everywhere.newest(user))
        .thenApply(
            found ->
                ApiResponse.ok(
                    found.orElseThrow(
                        () ->
                            ApiException.notFound(
                                "cannot find the last job: no job has been submitted on this node"
                                    + " yet",
                                "run 'mosq listall' to see the jobs of all nodes"))));
  }

  private CompletableFuture<ApiResponse> show(TaskSelection id) {
    return job(id).thenApply(ApiResponse::ok);
  }

  private CompletableFuture<JobView> job(TaskSelection id) {
    return reader
        .find(id.job(), id.first())
        .thenApply(found -> found.orElseThrow(() -> unknown(id)));
  }

  private CompletableFuture<ApiResponse> elements(ApiRequest request, TaskSelection id) {
    int after = (int) request.number("after", 0, 0, Integer.MAX_VALUE);
    return job(new TaskSelection(id.job(), ProcessId.SINGLE, ProcessId.SINGLE))
        .thenCompose(
            job -> {
              if (job.array() == null) {
                throw ApiException.badRequest(
                    job.id() + " is not a job array", "request the job itself: " + job.id());
              }
              ArraySpec array = ArraySpec.parse(job.array());
              return reader
                  .tasks(job)
                  .thenApply(tasks -> ApiResponse.ok(TaskRange.page(array, tasks, after)));
            });
  }

  private static ApiException unknown(TaskSelection id) {
    String text = id.isWholeJob() ? id.job().toString() : id.process().toString();
    return ApiException.notFound(
        "no such job: " + text,
        "run 'mosq listall' to see active jobs, or 'mosq history' for finished ones");
  }

  private CompletableFuture<ApiResponse> cancel(ApiRequest request, TaskSelection id) {
    boolean waitingOnly =
        request.body().length > 0
            && Boolean.TRUE.equals(Body.of(request, Body.Cancel.class).waitingOnly());
    return positions(id)
        .thenCompose(
            runs ->
                ask(
                    id,
                    new BooksCommand.Cancel(
                        id.job().number(), runs.orElse(null), request.user(), waitingOnly)));
  }

  private CompletableFuture<ApiResponse> prioritise(ApiRequest request, TaskSelection id) {
    int priority =
        given(Body.of(request, Body.Priority.class).priority(), "priority", 0, 1_000_000);
    return ask(id, new BooksCommand.Prioritise(id.job().number(), priority));
  }

  private static int given(Integer value, String name, int least, int most) {
    String like = "send a JSON object such as {\"" + name + "\": 15}";
    if (value == null) {
      throw ApiException.badRequest("missing field '" + name + "'", like);
    }
    if (value < least || value > most) {
      throw ApiException.badRequest(
          "invalid " + name + " " + value + ": expected a number from " + least + " to " + most,
          like);
    }
    return value;
  }

  private CompletableFuture<ApiResponse> retry(ApiRequest request, TaskSelection id) {
    Body.Retry wish =
        request.body().length > 0
            ? Body.of(request, Body.Retry.class)
            : new Body.Retry(false, false);
    boolean failedOnly = Boolean.TRUE.equals(wish.failedOnly());
    boolean running = Boolean.TRUE.equals(wish.running());
    return positions(id)
        .thenCompose(
            runs ->
                ask(
                    id,
                    new BooksCommand.Retry(
                        id.job().number(), runs.orElse(null), failedOnly, running)));
  }

  private CompletableFuture<ApiResponse> signal(ApiRequest request, TaskSelection id) {
    int signal = given(Body.of(request, Body.Signal.class).signal(), "signal", 1, SIGNAL_MAX);
    String unique = request.key() == null ? java.util.UUID.randomUUID().toString() : request.key();
    return positions(id)
        .thenCompose(
            runs ->
                ask(
                    id,
                    new BooksCommand.Signal(id.job().number(), runs.orElse(null), signal, unique)));
  }

  private CompletableFuture<Optional<List<Run>>> positions(TaskSelection id) {
    return reader
        .array(id.job())
        .thenApply(array -> Optional.ofNullable(id.positions(array.orElse(null))));
  }

  private CompletableFuture<ApiResponse> ask(TaskSelection id, BooksCommand command) {
    return askHome(command).thenCompose(reply -> answer(id, reply));
  }

  /** Sends a command to the local home, which replies after syncing to disk. */
  CompletableFuture<BooksReply> askHome(BooksCommand command) {
    return asking.ask(asking.actors().home(), replyTo -> new Home.Ask(command, replyTo));
  }

  private CompletableFuture<ApiResponse> answer(TaskSelection id, BooksReply reply) {
    return switch (reply) {
      case BooksReply.Refused refused -> throw refusal(refused);
      case BooksReply.Done done ->
          reader
              .find(id.job(), id.first())
              .thenApply(
                  job ->
                      ApiResponse.ok(
                          job.<Object>map(j -> j).orElse(Map.of("id", id.job().toString()))));
      case BooksReply.Accepted accepted ->
          CompletableFuture.completedFuture(
              ApiResponse.created(Map.of("id", accepted.id().toString())));
      case BooksReply.Placed placed ->
          CompletableFuture.completedFuture(
              ApiResponse.ok(Map.of("placed", placed.taken().size())));
    };
  }

  /** Converts a refusal by the home to an API error. */
  static ApiException refusal(BooksReply.Refused refused) {
    int status =
        switch (refused.code()) {
          case "not-found" -> 404;
          case "bad-request" -> 400;
          case "ended", "not-running", "not-frozen" -> 409;
          case "too-large" -> 413;
          case "not-open", "closing", "busy", "too-many" -> 503;
          default -> 422;
        };
    return new ApiException(
        status, refused.code().replace('-', '_'), refused.message(), refused.hint());
  }

  private CompletableFuture<ApiResponse> await(ApiRequest request, TaskSelection id) {
    long deadline =
        System.nanoTime()
            + Duration.ofSeconds(request.number("timeout", 30, 0, WAIT_MAX.toSeconds())).toNanos();
    return changes
        .until(id.process(), () -> seen(id), Seen::over, deadline)
        .thenApply(seen -> ApiResponse.ok(seen.job()));
  }

  /**
   * A job and whether it is complete, which means that it has finished and no copy of its output to
   * a file is pending.
   */
  private record Seen(JobView job, boolean over) {}

  private CompletableFuture<Seen> seen(TaskSelection id) {
    return job(id)
        .thenCompose(
            job ->
                hasEnded(job.state())
                    ? reader.copies(id.job(), id.first()).thenCompose(copies -> seen(id, !copies))
                    : CompletableFuture.completedFuture(new Seen(job, false)));
  }

  /** Reads the job again, because the outcome of copying its output is known only now. */
  private CompletableFuture<Seen> seen(TaskSelection id, boolean over) {
    return job(id).thenApply(job -> new Seen(job, over));
  }

  private static boolean hasEnded(String state) {
    return JobView.State.of(state).isEnd();
  }

  private Optional<NodeName> node(ApiRequest request) {
    return request.text("node").map(name -> everywhere.node(NodeName.of(name)).name());
  }

  private CompletableFuture<ApiResponse> why(ApiRequest request, TaskSelection id) {
    return reader
        .why(id.job(), id.first(), node(request))
        .thenCombine(
            reader.find(id.job(), id.first()),
            (why, job) ->
                whyMoved
                    .complete(
                        why.orElseThrow(() -> unknown(id)), job.orElseThrow(() -> unknown(id)))
                    .thenCombine(whyFiles.remark(job.orElseThrow()), TaskExplainer::withRemark))
        .thenCompose(answer -> answer)
        .thenApply(ApiResponse::ok);
  }

  /** Explains for every home why the head of its queue is pending. */
  private CompletableFuture<ApiResponse> whyQueued(ApiRequest request) {
    Optional<NodeName> node = node(request);
    return everywhere
        .ofAll("/local/why", request.user(), reader.queue(), WhyView[].class)
        .thenCombine(
            asking.loads(view -> List.copyOf(view.reports())),
            (homes, loads) -> ApiResponse.ok(TaskExplainer.queue(homes, loads, node)));
  }

  private CompletableFuture<ApiResponse> output(ApiRequest request, TaskSelection id) {
    int stream =
        switch (request.text("stream").orElse("stdout")) {
          case "stdout", "1" -> 1;
          case "stderr", "2" -> 2;
          default ->
              throw ApiException.badRequest(
                  "unknown stream '" + request.query().get("stream") + "'", "use stdout or stderr");
        };
    long offset = request.number("offset", 0, 0, Long.MAX_VALUE);
    int seen = (int) request.number("seen", Integer.MAX_VALUE, 0, Integer.MAX_VALUE);
    int max = (int) Math.min(OUTPUT_MAX, request.number("limit", OUTPUT_MAX, 1, Integer.MAX_VALUE));
    int attempt = (int) request.number("attempt", 0, 0, Integer.MAX_VALUE);
    OutputQuery query = new OutputQuery(stream, offset, seen, max, attempt);
    long deadline = System.nanoTime() + Duration.ofSeconds(seconds(request, "wait")).toNanos();
    return changes
        .until(
            id.process(),
            () -> reader.output(id.job(), id.first(), query),
            part -> part.isEmpty() || query.isNews(part.get(), hasEnded(part.get().state())),
            deadline)
        .thenApply(part -> ApiResponse.ok(part.orElseThrow(() -> unknown(id))));
  }

  /** The request bodies of job actions. */
  static final class Body {
    private Body() {}

    record Cancel(Boolean waitingOnly) {}

    record Priority(Integer priority) {}

    record Retry(Boolean failedOnly, Boolean running) {}

    record Signal(Integer signal) {}

    static <T> T of(ApiRequest request, Class<T> type) {
      return request.json(type);
    }
  }

  /** Parses a page of jobs from another node's gateway. */
  static final class JobPage {
    private JobPage() {}

    static Page<JobView> parse(ApiResponse answer) {
      try {
        return Json.MAPPER.readValue(
            answer.body(), new com.fasterxml.jackson.core.type.TypeReference<Page<JobView>>() {});
      } catch (java.io.IOException e) {
        throw new IllegalStateException("cannot parse the job list from another node", e);
      }
    }
  }
}
