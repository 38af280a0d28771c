package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.home.HomeView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.TaskUsageHistories;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.load.LoadHistory;
import dev.mosey.protocol.load.LoadReport;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Records and serves the cluster's load over the last hours. The samples come from gossip, so any
 * node can answer without querying others. The resource usage of this home's tasks is sampled at
 * the same interval.
 */
public final class LoadHistoryApi {
  private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(15);
  private static final Duration RETENTION = Duration.ofHours(6);

  /** How often task usage is written to disk. */
  private static final Duration USAGE_FLUSH_INTERVAL = Duration.ofMinutes(1);

  private static final Schema CURVES_RESPONSE =
      new Schema(
          """
          {"description": "Cluster statistics for the last 6 hours, as seen by the node that \
          answers. Each array has one sample every 15 s, oldest first.",
           "type": "object",
           "properties": {
             "at": {
               "description": "Unix time in seconds",
               "type": "array",
               "items": {"type": "integer"}},
             "load": {
               "description": "Load over all cores; 1.0 means one runnable task per core",
               "type": "array",
               "items": {"type": "number"}},
             "running": {"type": "array", "items": {"type": "integer"}},
             "waiting": {"type": "array", "items": {"type": "integer"}},
             "nodes": {
               "description": "Number of nodes that reported their load",
               "type": "array",
               "items": {"type": "integer"}}},
           "required": ["at", "load", "running", "waiting", "nodes"]}
          """);

  private final ActorQueries queries;
  private final TaskUsageHistories usage;
  private final InstantSource clock;
  private final LoadHistory history = new LoadHistory((int) RETENTION.dividedBy(SAMPLE_INTERVAL));

  private final LoadHistoryFile historyFile;
  private final Executor blockingExecutor;

  /** Loads the existing history from the data directory. */
  public LoadHistoryApi(
      ActorQueries queries,
      TaskUsageHistories usage,
      InstantSource clock,
      Path dataDirectory,
      Executor blockingExecutor) {
    this.queries = queries;
    this.usage = usage;
    this.clock = clock;
    this.blockingExecutor = blockingExecutor;
    this.historyFile =
        new LoadHistoryFile(dataDirectory.resolve("curves"), SAMPLE_INTERVAL, RETENTION);
    historyFile.read(clock.millis() / 1000).forEach(history::add);
  }

  /** Registers the route and starts sampling. */
  public void register(Api api) {
    api.add(
        Route.get(
                "curves",
                AUTHENTICATED,
                (request, captures) -> CompletableFuture.completedFuture(columns()))
            .response(CURVES_RESPONSE));
    queries
        .system()
        .scheduler()
        .scheduleWithFixedDelay(
            Duration.ofSeconds(1),
            SAMPLE_INTERVAL,
            this::sample,
            queries.system().executionContext());
    queries
        .system()
        .scheduler()
        .scheduleWithFixedDelay(
            USAGE_FLUSH_INTERVAL,
            USAGE_FLUSH_INTERVAL,
            () -> blockingExecutor.execute(usage::flush),
            queries.system().executionContext());
  }

  private void sample() {
    queries
        .queryLoads(view -> List.copyOf(view.reports()))
        .thenAcceptAsync(this::add, blockingExecutor);
    queries.queryHome(HomeView::guests).thenAccept(usage::add);
  }

  private synchronized void add(List<LoadReport> reports) {
    historyFile.write(history.add(clock.millis(), reports));
  }

  private synchronized ApiResponse columns() {
    return ApiResponse.ok(history.columns());
  }
}
