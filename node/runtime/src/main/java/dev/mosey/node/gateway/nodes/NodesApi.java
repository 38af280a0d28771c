package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.route.AccessRule;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Route;
import dev.mosey.node.gateway.route.Schema;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.place.BestNodes;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.api.NodeView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Serves the node routes: listing, choosing the best node, and administrative actions. An action on
 * another node is forwarded to that node.
 */
public final class NodesApi {
  private static final Duration MOVE_TIMEOUT = Duration.ofSeconds(60);

  /** How long a migrated task may still be counted as running on its source. */
  private static final Duration RUNNING_COUNT_LAG = Duration.ofSeconds(1);

  private static final long DEADLINE_SECONDS_MAX = 24 * 3600;
  private static final double SPEED_MIN = 0.01;
  private static final double SPEED_MAX = 100;

  private static final Schema ACTION_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "deadline_seconds": {
               "description": "For drain: how long to wait for running tasks to leave the node \
          (default: 60)",
               "type": "number"},
             "speed": {"description": "For setspeed: the new speed", "type": "number"},
             "directory": {
               "description": "For backup and adopt: an absolute path on the node",
               "type": "string"}},
           "additionalProperties": false}
          """);

  private static final Schema STATUS_RESPONSE =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "node": {"type": "string"},
             "version": {"type": "string"},
             "members": {"type": "integer"},
             "cluster": {"type": "array", "items": {"type": "string"}}},
           "required": ["node", "version", "members", "cluster"]}
          """);

  /**
   * The dependencies of this API.
   *
   * @param self this node
   * @param features the features that this node supports
   * @param daemon shuts down or restarts the daemon, takes backups and adopts job records
   */
  public record Dependencies(NodeName self, FeaturesView.OfNode features, DaemonControl daemon) {}

  private record ActionOptions(
      Double deadlineSeconds, Double speed, String directory, String host) {
    static final ActionOptions NONE = new ActionOptions(null, null, null, null);
  }

  private record Evacuation(Scheduler.EvacuationResult result, LostWork lostWork) {}

  private record LocalIdentity(String url, BooksId books) {
    static final LocalIdentity UNKNOWN = new LocalIdentity(null, null);
  }

  private volatile LocalIdentity localIdentity = LocalIdentity.UNKNOWN;
  private volatile Api localApi;
  private final PeerVersions versions = new PeerVersions();
  private final ActorQueries queries;
  private final Dependencies dependencies;
  private final ForgetNodeApi forgetNodeApi;
  private final ClusterQueries clusterQueries;
  private final Executor blockingExecutor;

  public NodesApi(
      ActorQueries queries,
      Dependencies dependencies,
      ForgetNodeApi forgetNodeApi,
      ClusterQueries clusterQueries,
      Executor blockingExecutor) {
    this.queries = queries;
    this.dependencies = dependencies;
    this.forgetNodeApi = forgetNodeApi;
    this.clusterQueries = clusterQueries;
    this.blockingExecutor = blockingExecutor;
  }

  /** Records the API's URL and the identity of the job records, once both are open. */
  public void onOpened(String url, BooksId books) {
    localIdentity = new LocalIdentity(url, books);
  }

  public void register(Api api) {
    localApi = api;
    api.add(
        Route.get("nodes", AUTHENTICATED, (request, captures) -> listNodes(request))
            .query("limit", "after")
            .response(Schema.published("node-list")));
    api.add(
        Route.get("nodes/best", AUTHENTICATED, (request, captures) -> findBestNodes(request))
            .query("memory_mb", "cores", "count")
            .response(Schema.published("best")));
    api.add(
        Route.get(
                "nodes/{name}",
                AUTHENTICATED,
                (request, captures) -> showNode(request, NodeName.of(captures.getFirst())))
            .response(Schema.published("node")));
    api.add(
        Route.post(
                "nodes/{name}/{verb}",
                ADMINISTRATOR,
                (request, captures) ->
                    performAction(request, NodeName.of(captures.get(0)), captures.get(1)))
            .request(ACTION_REQUEST)
            .response(Schema.published("switched"))
            .accessRule(AccessRule.NODE_ACTION)
            .longRunning());
    api.add(
        Route.get("status", AUTHENTICATED, (request, captures) -> status())
            .response(STATUS_RESPONSE));
  }

  private CompletableFuture<ApiResponse> status() {
    Map<String, Object> status = new LinkedHashMap<>();
    status.put("node", dependencies.self());
    status.put("version", dependencies.features().version());
    status.put(
        "members", clusterQueries.nodes().stream().filter(MembershipView.Node::member).count());
    status.put("cluster", clusterQueries.nodes().stream().map(MembershipView.Node::name).toList());
    return CompletableFuture.completedFuture(ApiResponse.ok(status));
  }

  private CompletableFuture<ApiResponse> listNodes(ApiRequest request) {
    return nodeViews(request)
        .thenApply(
            views ->
                ApiResponse.ok(
                    request.page(views, NodeView::name, clusterQueries.connectivityProblems())));
  }

  private CompletableFuture<ApiResponse> showNode(ApiRequest request, NodeName name) {
    clusterQueries.node(name);
    return nodeViews(request)
        .thenApply(
            views ->
                ApiResponse.ok(
                    views.stream()
                        .filter(view -> view.name().equals(name.value()))
                        .findFirst()
                        .orElseThrow()));
  }

  private CompletableFuture<List<NodeView>> nodeViews(ApiRequest request) {
    ApiRequest status = ApiRequest.get("/status").withUser(request.user());
    return versions
        .refresh(
            clusterQueries.nodes(), node -> clusterQueries.forward(node, status, Duration.ZERO))
        .thenCompose(_ -> nodeViews());
  }

  private CompletableFuture<List<NodeView>> nodeViews() {
    return queries
        .queryLoads(LoadSnapshot::of)
        .thenCombine(
            queries
                .queryScheduler(
                    view ->
                        new LocalState(
                            view.isMigrationDisabled(),
                            view.isLocalMigrationDisabled(),
                            view.migrationGainSummary(),
                            view.marginFactor(),
                            Map.of()))
                .thenCombine(
                    queries.queryHome(HomeView::excludedHosts), LocalState::withExcludedHosts),
            (loads, localState) ->
                clusterQueries.nodes().stream()
                    .map(node -> toView(node, loads, localState))
                    .toList());
  }

  /** A copy of the load monitor's state that is safe to use outside the actor. */
  record LoadSnapshot(
      Map<NodeName, LoadReport> reports, List<String> readErrors, Map<String, Double> ages) {
    static LoadSnapshot of(LoadView view) {
      return new LoadSnapshot(
          view.reports().stream()
              .collect(
                  Collectors.toMap(report -> report.host().node(), report -> report, (a, b) -> a)),
          List.copyOf(view.readErrors()),
          ages(view.metrics()));
    }

    static Map<String, Double> ages(Map<String, Double> metrics) {
      Map<String, Double> ages = new LinkedHashMap<>();
      ages.put("average", metrics.get("mosey_load_age_average_seconds"));
      ages.put("maximal", metrics.get("mosey_load_age_max_seconds"));
      ages.put("expected", metrics.get("mosey_load_age_expected_seconds"));
      // Some ages are undefined in a two-node cluster, and JSON cannot represent NaN or infinity.
      ages.values().removeIf(age -> age == null || !Double.isFinite(age));
      return ages;
    }
  }

  /** The state reported by this node's scheduler and home. */
  private record LocalState(
      boolean migrationDisabled,
      boolean localMigrationDisabled,
      String migrationGainSummary,
      double marginFactor,
      Map<NodeName, String> excludedHosts) {
    LocalState withExcludedHosts(Map<NodeName, String> hosts) {
      return new LocalState(
          migrationDisabled, localMigrationDisabled, migrationGainSummary, marginFactor, hosts);
    }
  }

  private NodeView toView(MembershipView.Node node, LoadSnapshot loads, LocalState localState) {
    LoadReport report = loads.reports().get(node.name());
    boolean isSelf = node.name().equals(dependencies.self());
    boolean isUp = isSelf || node.reachable();
    BooksId books =
        isSelf ? localIdentity.books() : node.hello() == null ? null : node.hello().books();
    Map<String, Double> resources =
        isSelf ? dependencies.features().resources() : node.resources().withoutLabels().amounts();
    return new NodeView(
        node.name().value(),
        isUp ? "up" : "away",
        report == null ? null : report.mode(),
        isSelf ? localState.migrationDisabled() : null,
        isSelf ? localState.localMigrationDisabled() : null,
        report == null ? null : report.load(),
        report == null ? null : report.speed(),
        report == null ? null : report.cores(),
        report == null ? null : report.slots(),
        report == null ? null : report.running(),
        report == null ? null : report.memoryTotalMb(),
        report == null ? null : report.memoryFreeMb(),
        report == null ? null : report.swapTotalMb(),
        report == null ? null : report.swapFreeMb(),
        report == null ? null : report.pressure(),
        report == null ? null : report.waiting(),
        report == null ? null : report.ageMillis() / 1000.0,
        isSelf ? localIdentity.url() : node.hello() == null ? null : node.hello().httpUrl(),
        node.address(),
        isSelf ? dependencies.features().supervision() : null,
        isSelf ? loads.readErrors() : null,
        NodeView.Books.of(books),
        isSelf ? dependencies.features().version() : versions.versionOf(node),
        isUp || node.unreachableSinceMillis() == 0
            ? null
            : Instant.ofEpochMilli(node.unreachableSinceMillis()).toString(),
        isSelf ? localState.migrationGainSummary() : null,
        isSelf ? loads.ages() : null,
        localState.excludedHosts().get(node.name()),
        isSelf ? dependencies.features().labels() : node.resources().labels(),
        resources,
        isUp && report != null ? Mode.explain(report.mode()) : null,
        isSelf ? localState.marginFactor() : null,
        isUp && report != null ? allocated(report, resources) : null);
  }

  private static Map<String, Double> allocated(LoadReport report, Map<String, Double> namedTotals) {
    Map<String, Double> amounts = new TreeMap<>(namedTotals);
    amounts.putIfAbsent(Resources.CORES, (double) report.slots());
    amounts.putIfAbsent(Resources.MEMORY_MB, (double) report.memoryTotalMb());
    amounts.replaceAll((name, total) -> total - report.free().get(name));
    amounts.values().removeIf(amount -> amount <= 0 || report.running() == 0);
    return amounts;
  }

  private CompletableFuture<ApiResponse> findBestNodes(ApiRequest request) {
    double memoryMb = request.number("memory_mb", 0, 0, Integer.MAX_VALUE);
    double cores = request.decimal("cores", 1, 0, 1_000_000);
    int count = (int) request.number("count", 1, 1, 1000);
    return queries
        .queryScheduler(
            view -> view.bestNodes(Resources.of(cores, memoryMb), count, Eligibility.ANY_NODE))
        .thenApply(choices -> ApiResponse.ok(Map.of("nodes", choices)));
  }

  private CompletableFuture<ApiResponse> performAction(
      ApiRequest request, NodeName node, String action) {
    if (!clusterQueries.isSelf(node)) {
      // The node finishes the migrations that are under way at the deadline before it replies.
      return clusterQueries.forward(
          node,
          request,
          MOVE_TIMEOUT.plusSeconds(parseOptions(request).deadlineSeconds().longValue()));
    }
    return switch (action) {
      case "block" -> respondAfter(setMode(Mode.BLOCKED), "is blocked and accepts no new tasks");
      case "noblock", "undrain", "rejoin" -> respondAfter(setMode(Mode.OPEN), () -> trust(request));
      case "stay" ->
          respondAfter(
              setMigrationDisabled(true),
              "keeps its tasks: automatic migration from this node is off");
      case "nostay" ->
          respondAfter(setMigrationDisabled(false), "allows automatic migration of its tasks");
      case "lstay" ->
          respondAfter(
              setLocalMigrationDisabled(true),
              "keeps its own jobs: automatic migration from this node is off for them");
      case "nolstay" ->
          respondAfter(
              setLocalMigrationDisabled(false), "allows automatic migration of its own jobs");
      case "expel" -> evacuate("expel", id -> true, requestedTimeout(request));
      case "isolate" -> isolate();
      case "drain" -> drain(parseOptions(request), requestedTimeout(request));
      case "shutdown" -> {
        Duration drainTimeout = requestedTimeout(request);
        yield respondThenRun(
            () -> dependencies.daemon().shutDown().accept(drainTimeout),
            "is draining and will shut down",
            Map.of());
      }
      case "restart" -> restart(parseOptions(request).host());
      case "backup" -> backup(parseOptions(request).directory());
      case "setspeed" -> setSpeed(parseOptions(request).speed());
      case "adopt" -> adopt(parseOptions(request).directory());
      default ->
          throw ApiException.notFound(
              "unknown node action '" + action + "'",
              "valid actions: stay nostay lstay nolstay block noblock isolate rejoin expel drain"
                  + " undrain shutdown restart forget backup setspeed adopt");
    };
  }

  private CompletableFuture<ApiResponse> trust(ApiRequest request) {
    return forgetNodeApi
        .trust(request)
        .thenApply(
            unnotifiedNodes ->
                actionResponse(
                    "accepts new tasks" + describeUnnotified(unnotifiedNodes), List.of()));
  }

  /** Returns how long tasks may take to leave this node, or null if the request does not say. */
  private static Duration requestedTimeout(ApiRequest request) {
    boolean hasDeadline =
        request.body().length > 0
            && request.parseBody(ActionOptions.class).deadlineSeconds() != null;
    return hasDeadline
        ? Duration.ofMillis((long) (parseOptions(request).deadlineSeconds() * 1000))
        : null;
  }

  private static ActionOptions parseOptions(ApiRequest request) {
    ActionOptions options =
        request.body().length == 0 ? ActionOptions.NONE : request.parseBody(ActionOptions.class);
    if (options.deadlineSeconds() == null) {
      return new ActionOptions(60.0, options.speed(), options.directory(), options.host());
    }
    if (!(options.deadlineSeconds() >= 0 && options.deadlineSeconds() <= DEADLINE_SECONDS_MAX)) {
      throw ApiException.badRequest(
          "invalid deadline_seconds: expected a number from 0 to " + DEADLINE_SECONDS_MAX);
    }
    return options;
  }

  private CompletableFuture<ApiResponse> restart(String host) {
    if (host != null && !NodeAddress.isAutomatic(host) && !NetworkSettings.isLocalAddress(host)) {
      throw ApiException.refused(
          "'" + host + "' is not an address of node " + dependencies.self(),
          "run 'ip address' on that node to list its addresses");
    }
    return CompletableFuture.supplyAsync(
            () -> dependencies.daemon().restartValidator().apply(host), blockingExecutor)
        .thenCompose(
            problems -> {
              List<ConfigProblems.Problem> errors =
                  problems.map(ConfigProblems::errors).orElse(List.of());
              if (!errors.isEmpty()) {
                ConfigProblems.Problem firstError = errors.getFirst();
                throw ApiException.refused(
                    "not restarting "
                        + dependencies.self()
                        + " because it would fail to start: "
                        + firstError.message(),
                    firstError.hint());
              }
              return respondThenRun(
                  () -> dependencies.daemon().restart().accept(host),
                  "is restarting; its running commands keep running",
                  Map.of("checked", problems.isPresent()));
            });
  }

  private CompletableFuture<ApiResponse> backup(String directory) {
    return runOnDirectory(
        directory,
        target -> {
          dependencies.daemon().backup().accept(target);
          return "was backed up to " + target;
        });
  }

  private CompletableFuture<ApiResponse> adopt(String directory) {
    return runOnDirectory(
        directory,
        source -> "adopted the job records of " + dependencies.daemon().adoption().adopt(source));
  }

  /** Runs a slow action on a directory in the blocking executor. */
  private CompletableFuture<ApiResponse> runOnDirectory(
      String directory, Function<Path, String> action) {
    Path path = parseAbsolutePath(directory);
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return actionResponse(action.apply(path), List.of());
          } catch (StoreException e) {
            throw ApiException.refused(e.getMessage(), e.hint());
          }
        },
        blockingExecutor);
  }

  private Path parseAbsolutePath(String directory) {
    try {
      Path path = directory == null ? null : Path.of(directory).normalize();
      if (path != null && path.isAbsolute() && path.getNameCount() > 0) {
        return path;
      }
    } catch (InvalidPathException e) {
      // Reported below.
    }
    throw ApiException.badRequest(
        "invalid directory '"
            + directory
            + "': expected an absolute path on "
            + dependencies.self(),
        "send a JSON object such as {\"directory\": \"/backups/monday\"}");
  }

  private CompletableFuture<ApiResponse> setSpeed(Double speed) {
    if (speed == null || !(speed >= SPEED_MIN && speed <= SPEED_MAX)) {
      throw ApiException.badRequest(
          "invalid speed " + speed + ": expected a number from " + SPEED_MIN + " to " + SPEED_MAX,
          "send a JSON object such as {\"speed\": 1.5}");
    }
    return queries
        .<LoadMonitor.Command, CompletableFuture<Void>>ask(
            queries.actors().loadMonitor(), replyTo -> new LoadMonitor.SetSpeed(speed, replyTo))
        .thenCompose(saved -> queries.awaitSaved(dependencies.self(), saved))
        .thenApply(_ -> actionResponse("now has speed " + speed, List.of()));
  }

  private CompletableFuture<ApiResponse> respondAfter(
      CompletableFuture<Scheduler.ModeSet> change, String message) {
    return respondAfter(
        change, () -> CompletableFuture.completedFuture(actionResponse(message, List.of())));
  }

  /** Runs the rest of an action even if the mode cannot be saved, but then reports that failure. */
  private CompletableFuture<ApiResponse> respondAfter(
      CompletableFuture<Scheduler.ModeSet> change, Supplier<CompletableFuture<ApiResponse>> rest) {
    return change.thenCompose(
        mode ->
            rest.get()
                .thenCompose(
                    response ->
                        queries
                            .awaitSaved(dependencies.self(), mode.saved())
                            .thenApply(_ -> response)));
  }

  private CompletableFuture<Scheduler.ModeSet> setMode(Mode mode) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                mode, /* migrationDisabled= */ null, /* localMigrationDisabled= */ null, replyTo));
  }

  private CompletableFuture<Scheduler.ModeSet> setMigrationDisabled(boolean disabled) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                /* mode= */ null, disabled, /* localMigrationDisabled= */ null, replyTo));
  }

  private CompletableFuture<Scheduler.ModeSet> setLocalMigrationDisabled(boolean disabled) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                /* mode= */ null, /* migrationDisabled= */ null, disabled, replyTo));
  }

  /** Keeps this home's tasks on this node from now on, and expels the tasks of other homes. */
  private CompletableFuture<ApiResponse> isolate() {
    return respondAfter(
        setMode(Mode.ISOLATED),
        () -> evacuate("isolate", id -> !id.home().equals(dependencies.self()), null));
  }

  private ApiResponse actionResponse(String message, List<ProcessId> remainingTasks) {
    return actionResponse(message, remainingTasks, Map.of());
  }

  private ApiResponse actionResponse(
      String message, List<ProcessId> remainingTasks, Map<String, ?> extraFields) {
    Map<String, Object> body = new LinkedHashMap<>(extraFields);
    body.putAll(
        Map.of(
            "node",
            dependencies.self(),
            "message",
            dependencies.self() + " " + message,
            "left",
            remainingTasks));
    return ApiResponse.ok(body);
  }

  private CompletableFuture<ApiResponse> evacuate(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    return requestEvacuation(reason, filter, timeout)
        .thenApply(
            evacuation -> {
              long movedCount =
                  evacuation.result().outcomes().stream()
                      .filter(move -> move.failure() == null)
                      .count();
              Scheduler.EvacuationResult guests =
                  evacuation.result().guestsOnly(dependencies.self());
              int ownCount =
                  evacuation.result().remainingTasks().size() - guests.remainingTasks().size();
              return actionResponse(
                  "migrated "
                      + formatTaskCount(movedCount)
                      + " to other nodes"
                      + describeRemaining(guests)
                      + (ownCount == 0
                          ? ""
                          : "; it keeps " + formatTaskCount(ownCount) + " of its own")
                      + evacuation.lostWork().describe(),
                  List.copyOf(guests.remainingTasks().keySet()),
                  evacuation.lostWork().responseFields());
            });
  }

  private CompletableFuture<Evacuation> requestEvacuation(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    return LostWork.atRisk(localApi, dependencies.self())
        .thenCompose(
            work ->
                askScheduler(reason, filter, timeout)
                    .thenApply(result -> new Evacuation(result, work.after(result))));
  }

  private CompletableFuture<Scheduler.EvacuationResult> askScheduler(
      String reason, Predicate<ProcessId> filter, Duration timeout) {
    return queries
        .withTimeout(timeout == null ? MOVE_TIMEOUT : MOVE_TIMEOUT.plus(timeout))
        .ask(
            queries.actors().scheduler(),
            replyTo -> new Scheduler.Evacuate(reason, filter, timeout, replyTo));
  }

  private CompletableFuture<ApiResponse> drain(ActionOptions options, Duration timeout) {
    long deadline = System.nanoTime() + (long) (options.deadlineSeconds() * 1e9);
    return respondAfter(setMode(Mode.DRAINING), () -> evacuateAndWait(timeout, deadline));
  }

  private CompletableFuture<ApiResponse> evacuateAndWait(Duration timeout, long deadline) {
    return requestEvacuation("drain", id -> true, timeout)
        .thenCompose(
            evacuation -> {
              long countDeadline = System.nanoTime() + RUNNING_COUNT_LAG.toNanos();
              return awaitRunningAtMost(evacuation.result().remainingTasks().size(), countDeadline)
                  .thenCompose(_ -> awaitRunningAtMost(0, deadline))
                  .thenApply(count -> drainResponse(count, evacuation));
            });
  }

  private ApiResponse drainResponse(int running, Evacuation evacuation) {
    return running == 0
        ? actionResponse(
            "is drained: no tasks are running" + evacuation.lostWork().describe(),
            List.of(),
            evacuation.lostWork().responseFields())
        : actionResponse(
            "is still running "
                + formatTaskCount(running)
                + describeRemaining(evacuation.result())
                + evacuation.lostWork().describe(),
            List.copyOf(evacuation.result().remainingTasks().keySet()),
            evacuation.lostWork().responseFields());
  }

  private static String formatTaskCount(long count) {
    return count + (count == 1 ? " task" : " tasks");
  }

  /**
   * Describes the tasks left after an evacuation, e.g. {@code ; 1 cannot migrate, 2 found no
   * available node}.
   */
  static String describeRemaining(Scheduler.EvacuationResult evacuation) {
    long unmovableCount =
        evacuation.remainingTasks().values().stream()
            .filter(StayReason.CANNOT_MOVE::equals)
            .count();
    long unplacedCount = evacuation.remainingTasks().size() - unmovableCount;
    List<String> phrases = new ArrayList<>();
    if (unmovableCount > 0) {
      phrases.add(unmovableCount + " cannot migrate");
    }
    if (unplacedCount > 0) {
      phrases.add(unplacedCount + " found no available node");
    }
    return phrases.isEmpty() ? "" : "; " + String.join(", ", phrases);
  }

  /**
   * Waits until at most {@code maxRunning} tasks run on this node or the deadline passes. Returns
   * the number still running.
   */
  private CompletableFuture<Integer> awaitRunningAtMost(int maxRunning, long deadline) {
    return queries
        .queryLoads(view -> view.reports().getFirst().running())
        .thenCompose(
            running -> {
              if (running <= maxRunning || System.nanoTime() >= deadline) {
                return CompletableFuture.completedFuture(running);
              }
              CompletableFuture<Void> pause = new CompletableFuture<>();
              queries
                  .system()
                  .scheduler()
                  .scheduleOnce(
                      Duration.ofMillis(200),
                      () -> pause.complete(null),
                      queries.system().executionContext());
              return pause.thenCompose(ignored -> awaitRunningAtMost(maxRunning, deadline));
            });
  }

  private static String describeUnnotified(List<String> unnotifiedNodes) {
    return unnotifiedNodes.isEmpty()
        ? ""
        : "; these nodes were not notified: " + String.join(", ", unnotifiedNodes);
  }

  /** Describes where a task would be placed now, for {@code --dry-run}. */
  public CompletableFuture<Map<String, Object>> previewPlacement(JobSpec spec) {
    record Preview(
        List<BestNodes.Choice> choices,
        List<Candidate> candidates,
        Optional<String> unschedulableReason) {}
    return queries
        .queryScheduler(
            view ->
                new Preview(
                    view.bestNodes(spec.resources(), 1, Eligibility.of(spec)),
                    view.candidates(/* job= */ null, spec, Map.of(), /* requirements= */ null),
                    view.explainUnschedulable(spec)))
        .thenApply(
            preview -> {
              Map<String, Object> body = new LinkedHashMap<>();
              preview.choices().stream()
                  .findFirst()
                  .ifPresent(choice -> body.put("node", choice.node()));
              body.put(
                  "message",
                  preview.choices().isEmpty()
                      ? "the job would wait: "
                          + preview.unschedulableReason().orElse("no node has free capacity")
                      : "the job would start on " + preview.choices().getFirst().node());
              DirectoryRules.singleNodeNotice(spec).ifPresent(note -> body.put("note", note));
              body.put("nodes", preview.candidates());
              return body;
            });
  }

  /**
   * Returns the reason why none of the current nodes could ever run the job, or empty if one could,
   * now or later.
   */
  public CompletableFuture<Optional<String>> unschedulableReason(JobSpec spec) {
    return queries.queryScheduler(view -> view.explainUnschedulable(spec));
  }

  private CompletableFuture<ApiResponse> respondThenRun(
      Runnable action, String message, Map<String, ?> extraFields) {
    queries
        .system()
        .scheduler()
        .scheduleOnce(Duration.ofMillis(100), action, queries.system().executionContext());
    return CompletableFuture.completedFuture(actionResponse(message, List.of(), extraFields));
  }
}
