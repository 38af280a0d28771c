package dev.mosey.node.gateway;

import dev.mosey.node.home.HomeView;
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
final class LoadHistoryApi {
  private static final Duration STEP = Duration.ofSeconds(15);
  private static final Duration KEPT = Duration.ofHours(6);

  /** How often task usage is written to disk. */
  private static final Duration USAGE_WRITTEN = Duration.ofMinutes(1);

  private final ActorQueries asking;
  private final TaskUsageHistories usage;
  private final InstantSource clock;
  private final LoadHistory curves = new LoadHistory((int) KEPT.dividedBy(STEP));

  private final LoadHistoryFile kept;
  private final Executor blocking;

  /** Loads the existing history from the data directory. */
  LoadHistoryApi(
      ActorQueries asking,
      TaskUsageHistories usage,
      InstantSource clock,
      Path data,
      Executor blocking) {
    this.asking = asking;
    this.usage = usage;
    this.clock = clock;
    this.blocking = blocking;
    this.kept = new LoadHistoryFile(data.resolve("curves"), STEP, KEPT);
    kept.read(clock.millis() / 1000).forEach(curves::add);
  }

  /** Registers the route and starts sampling. */
  void register(Api api) {
    api.on("GET", "curves", (request, none) -> CompletableFuture.completedFuture(columns()));
    asking
        .system()
        .scheduler()
        .scheduleWithFixedDelay(
            Duration.ofSeconds(1), STEP, this::take, asking.system().executionContext());
    asking
        .system()
        .scheduler()
        .scheduleWithFixedDelay(
            USAGE_WRITTEN,
            USAGE_WRITTEN,
            () -> blocking.execute(usage::keep),
            asking.system().executionContext());
  }

  private void take() {
    asking.loads(view -> List.copyOf(view.reports())).thenAcceptAsync(this::add, blocking);
    asking.home(HomeView::guests).thenAccept(usage::add);
  }

  private synchronized void add(List<LoadReport> reports) {
    kept.write(curves.add(clock.millis(), reports));
  }

  private synchronized ApiResponse columns() {
    return ApiResponse.ok(curves.columns());
  }
}
