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
 * The last hours of the cluster as this node has heard of them by gossip, so that no other node
 * need be asked, and any can tell. In the same steps it looks at what the processes of its home
 * use.
 */
final class LoadHistoryApi {
  private static final Duration STEP = Duration.ofSeconds(15);
  private static final Duration KEPT = Duration.ofHours(6);

  /** What processes use is written so often. */
  private static final Duration USAGE_WRITTEN = Duration.ofMinutes(1);

  private final ActorQueries asking;
  private final TaskUsageHistories usage;
  private final InstantSource clock;
  private final LoadHistory curves = new LoadHistory((int) KEPT.dividedBy(STEP));

  private final LoadHistoryFile kept;
  private final Executor blocking;

  /** Goes on from what is in the data directory. */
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

  /** Adds the entry of the table, and takes points from now on. */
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
