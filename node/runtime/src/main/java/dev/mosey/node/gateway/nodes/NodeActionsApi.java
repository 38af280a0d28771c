package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/** Serves the administrative actions on a node. An action on another node is forwarded to it. */
public final class NodeActionsApi {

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
             "reason": {
               "description": "For block and drain: one line that all users see until the node \
          is reopened",
               "type": "string"},
             "speed": {"description": "For setspeed: the new speed", "type": "number"},
             "directory": {
               "description": "For backup and adopt: an absolute path on the node",
               "type": "string"}},
           "additionalProperties": false}
          """);

  private record ActionOptions(
      Double deadlineSeconds, Double speed, String directory, String host, String reason) {
    static final ActionOptions NONE = new ActionOptions(null, null, null, null, null);
  }

  private volatile NodeEvacuation evacuation;
  private final ActorQueries queries;
  private final NodeName self;
  private final DaemonControl daemon;
  private final ForgetNodeApi forgetNodeApi;
  private final ClusterQueries clusterQueries;
  private final Executor blockingExecutor;

  public NodeActionsApi(
      ActorQueries queries,
      NodeName self,
      DaemonControl daemon,
      ForgetNodeApi forgetNodeApi,
      ClusterQueries clusterQueries,
      Executor blockingExecutor) {
    this.queries = queries;
    this.self = self;
    this.daemon = daemon;
    this.forgetNodeApi = forgetNodeApi;
    this.clusterQueries = clusterQueries;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api) {
    evacuation = new NodeEvacuation(self, queries, api);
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
  }

  private CompletableFuture<ApiResponse> performAction(
      ApiRequest request, NodeName node, String action) {
    checkReason(parseOptions(request).reason(), action);
    if (!clusterQueries.isSelf(node)) {
      return forward(request, node, action);
    }
    return switch (action) {
      case "block" ->
          respondAfter(
              setMode(Mode.BLOCKED, parseOptions(request).reason()),
              "is blocked and accepts no new tasks");
      case "noblock", "undrain", "rejoin" -> {
        CompletableFuture<Scheduler.ModeSet> change = setMode(Mode.OPEN, /* reason= */ null);
        yield respondAfter(change, () -> change.thenCompose(mode -> trust(request, mode)));
      }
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
      case "expel" -> evacuation.evacuate("expel", id -> true, requestedTimeout(request));
      case "isolate" -> isolate();
      case "drain" -> drain(parseOptions(request), requestedTimeout(request));
      case "shutdown" -> {
        Duration drainTimeout = requestedTimeout(request);
        yield respondThenRun(
            () -> daemon.shutDown().accept(drainTimeout),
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
                  + " undrain shutdown restart forget wake backup setspeed adopt");
    };
  }

  private static void checkReason(String reason, String action) {
    if (reason == null) {
      return;
    }
    if (!action.equals("block") && !action.equals("drain")) {
      throw ApiException.badRequest("only block and drain take a reason", "omit the reason");
    }
    if (!NodeNote.clean(reason).equals(reason.strip())) {
      throw ApiException.badRequest(
          "invalid reason",
          "use one line of at most " + NodeNote.LENGTH_MAX + " printable characters");
    }
  }

  private CompletableFuture<ApiResponse> forward(ApiRequest request, NodeName node, String action) {
    // The node briefly waits for the migrations that are under way at the deadline.
    Duration timeout =
        NodeEvacuation.MOVE_TIMEOUT.plusSeconds(
            parseOptions(request).deadlineSeconds().longValue());
    if (!action.equals("restart") && !action.equals("shutdown")) {
      return clusterQueries.forward(node, request, timeout);
    }
    // A daemon that exits has no time to connect for its reply, so any other reply comes first.
    return clusterQueries
        .forward(node, ApiRequest.get(request.target()), Duration.ZERO)
        .thenCompose(_ -> clusterQueries.forward(node, request, timeout));
  }

  private CompletableFuture<ApiResponse> trust(ApiRequest request, Scheduler.ModeSet mode) {
    String state =
        mode.isHealthy()
            ? "accepts new tasks"
            : "is unblocked, but takes no tasks until its health command succeeds";
    return forgetNodeApi
        .trust(request)
        .thenApply(unnotifiedNodes ->
            ActionResponse.of(self, state + describeUnnotified(unnotifiedNodes)));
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
      return new ActionOptions(
          60.0, options.speed(), options.directory(), options.host(), options.reason());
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
          "'" + host + "' is not an address of node " + self,
          "run 'ip address' on that node to list its addresses");
    }
    return CompletableFuture.supplyAsync(
            () -> daemon.restartValidator().apply(host), blockingExecutor)
        .thenCompose(problems -> {
          List<ConfigProblems.Problem> errors =
              problems.map(ConfigProblems::errors).orElse(List.of());
          if (!errors.isEmpty()) {
            ConfigProblems.Problem firstError = errors.getFirst();
            throw ApiException.refused(
                "not restarting "
                    + self
                    + " because it would fail to start: "
                    + firstError.message(),
                firstError.hint());
          }
          return respondThenRun(
              () -> daemon.restart().accept(host),
              "is restarting; its running commands keep running",
              Map.of("checked", problems.isPresent()));
        });
  }

  private CompletableFuture<ApiResponse> backup(String directory) {
    return runOnDirectory(
        directory,
        target -> {
          daemon.backup().accept(target);
          return "was backed up to " + target;
        });
  }

  private CompletableFuture<ApiResponse> adopt(String directory) {
    return runOnDirectory(
        directory, source -> "adopted the job records of " + daemon.adoption().adopt(source));
  }

  /** Runs a slow action on a directory in the blocking executor. */
  private CompletableFuture<ApiResponse> runOnDirectory(
      String directory, Function<Path, String> action) {
    Path path = parseAbsolutePath(directory);
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return ActionResponse.of(self, action.apply(path));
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
        "invalid directory '" + directory + "': expected an absolute path on " + self,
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
        .thenCompose(saved -> queries.awaitSaved(self, saved))
        .thenApply(_ -> ActionResponse.of(self, "now has speed " + speed));
  }

  private CompletableFuture<ApiResponse> respondAfter(
      CompletableFuture<Scheduler.ModeSet> change, String message) {
    return respondAfter(
        change, () -> CompletableFuture.completedFuture(ActionResponse.of(self, message)));
  }

  /** Runs the rest of an action even if the mode cannot be saved, but then reports that failure. */
  private CompletableFuture<ApiResponse> respondAfter(
      CompletableFuture<Scheduler.ModeSet> change, Supplier<CompletableFuture<ApiResponse>> rest) {
    return change.thenCompose(mode ->
        rest.get()
            .thenCompose(
                response -> queries.awaitSaved(self, mode.saved()).thenApply(_ -> response)));
  }

  private CompletableFuture<Scheduler.ModeSet> setMode(Mode mode, String reason) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                mode,
                reason,
                /* migrationDisabled= */ null,
                /* localMigrationDisabled= */ null,
                replyTo));
  }

  private CompletableFuture<Scheduler.ModeSet> setMigrationDisabled(boolean disabled) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                /* mode= */ null,
                /* reason= */ null,
                disabled,
                /* localMigrationDisabled= */ null,
                replyTo));
  }

  private CompletableFuture<Scheduler.ModeSet> setLocalMigrationDisabled(boolean disabled) {
    return queries.ask(
        queries.actors().scheduler(),
        replyTo ->
            new Scheduler.SetMode(
                /* mode= */ null,
                /* reason= */ null,
                /* migrationDisabled= */ null,
                disabled,
                replyTo));
  }

  /** Keeps this home's tasks on this node from now on, and expels the tasks of other homes. */
  private CompletableFuture<ApiResponse> isolate() {
    return respondAfter(
        setMode(Mode.ISOLATED, /* reason= */ ""),
        () -> evacuation.evacuate("isolate", id -> !id.home().equals(self), null));
  }

  private CompletableFuture<ApiResponse> drain(ActionOptions options, Duration timeout) {
    long deadline = System.nanoTime() + (long) (options.deadlineSeconds() * 1e9);
    return respondAfter(
        setMode(Mode.DRAINING, options.reason()),
        () -> evacuation.evacuateAndWait(timeout, deadline));
  }

  private static String describeUnnotified(List<String> unnotifiedNodes) {
    return unnotifiedNodes.isEmpty()
        ? ""
        : "; these nodes were not notified: " + String.join(", ", unnotifiedNodes);
  }

  private CompletableFuture<ApiResponse> respondThenRun(
      Runnable action, String message, Map<String, ?> extraFields) {
    queries
        .system()
        .scheduler()
        .scheduleOnce(Duration.ofMillis(100), action, queries.system().executionContext());
    return CompletableFuture.completedFuture(
        ActionResponse.of(self, message, List.of(), extraFields));
  }
}
