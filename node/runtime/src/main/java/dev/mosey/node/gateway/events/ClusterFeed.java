package dev.mosey.node.gateway.events;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * Fetches the events of other nodes while clients are watching, with one long poll per node
 * regardless of the number of clients. When polling resumes after an idle period, it catches up on
 * the events that those nodes still retain.
 *
 * <pre>
 *   idle --activate--> polling every node once --all replied--> following
 *     ^                                                             |
 *     +------------------ no watcher for a minute ------------------+
 * </pre>
 */
public final class ClusterFeed {
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration TICK = Duration.ofSeconds(1);
  private static final Duration POLL_WAIT = Duration.ofSeconds(15);
  private static final int ITEMS_MAX = 200;

  /** The maximum size of the events in one response between nodes. */
  private static final int RESPONSE_BYTES_MAX = SizeLimits.UNFRAGMENTED_BYTES / 2;

  /**
   * A page of a node's local events.
   *
   * @param items the events, in order
   * @param place the cursor for the next request
   * @param missed the reason why earlier events were lost, or null
   */
  record Page(List<EventView> items, String place, String missed) {}

  private final ActorSystem<?> system;
  private final ClusterQueries clusterQueries;
  private final Events events;
  private final Map<NodeName, String> cursors = new HashMap<>();

  /**
   * For each node with a poll in flight, how often it has opened its job records. The count reveals
   * a restart, after which the old poll never gets a reply.
   */
  private final Map<NodeName, Long> activePolls = new HashMap<>();

  private CompletableFuture<Void> ready;
  private long activeUntilNanos;

  public ClusterFeed(ActorSystem<?> system, ClusterQueries clusterQueries, Events events) {
    this.system = system;
    this.clusterQueries = clusterQueries;
    this.events = events;
  }

  /** Registers the route that other nodes poll. */
  public void register(Api api) {
    api.add(Route.localGet("local/events", (request, captures) -> serveLocalEvents(request)));
  }

  /**
   * Starts polling, or keeps it active for another minute. The future completes once all later
   * events from responsive nodes are certain to be received. It never fails.
   */
  public synchronized CompletableFuture<Void> activate() {
    activeUntilNanos = System.nanoTime() + IDLE_TIMEOUT.toNanos();
    if (ready == null) {
      List<CompletableFuture<Void>> initialPolls = new ArrayList<>();
      unpolledNodes().forEach(node -> initialPolls.add(startPolling(node, true)));
      ready = CompletableFuture.allOf(initialPolls.toArray(CompletableFuture[]::new));
      scheduleTick();
    }
    return ready;
  }

  private List<MembershipView.Node> unpolledNodes() {
    return clusterQueries.nodes().stream()
        .filter(node -> node.reachable() && !clusterQueries.isSelf(node.name()))
        .filter(node -> !isPolling(node.name(), openCountOf(node)))
        .toList();
  }

  private static long openCountOf(MembershipView.Node node) {
    return node.hello() == null ? 0 : node.hello().books().opening();
  }

  private boolean isPolling(NodeName node, long openCount) {
    return Objects.equals(activePolls.get(node), openCount);
  }

  private void scheduleTick() {
    system.scheduler().scheduleOnce(TICK, this::tick, system.executionContext());
  }

  /**
   * Polls the nodes that have no poll in flight because they just joined, restarted or failed to
   * reply.
   */
  private synchronized void tick() {
    if (System.nanoTime() - activeUntilNanos > 0) {
      ready = null;
      return;
    }
    unpolledNodes().forEach(node -> startPolling(node, false));
    scheduleTick();
  }

  /** Starts polling a node. The future completes when the first poll succeeds or fails. */
  private CompletableFuture<Void> startPolling(MembershipView.Node member, boolean isInitialRound) {
    NodeName node = member.name();
    long openCount = openCountOf(member);
    activePolls.put(node, openCount);
    String cursor = cursors.get(node);
    return poll(node, cursor, Duration.ZERO)
        .handle((page, failure) -> {
          if (failure == null && cursor == null && !isInitialRound) {
            events.onEventsMissed(node, "node " + node + " became reachable");
          }
          onPollResult(node, openCount, failure == null ? page : null);
          return null;
        });
  }

  private synchronized void onPollResult(NodeName node, long openCount, Page page) {
    if (!isPolling(node, openCount)) {
      return;
    }
    if (page == null) {
      activePolls.remove(node);
      return;
    }
    if (page.missed() != null) {
      events.onEventsMissed(node, page.missed());
    }
    events.onRemoteEvents(page.items());
    cursors.put(node, page.place());
    if (ready == null) {
      activePolls.remove(node);
      return;
    }
    poll(node, page.place(), POLL_WAIT)
        .whenComplete((nextPage, failure) ->
            onPollResult(node, openCount, failure == null ? nextPage : null));
  }

  private CompletableFuture<Page> poll(NodeName node, String cursor, Duration wait) {
    try {
      ApiRequest request =
          ApiRequest.get("/local/events")
              .withParameter("after", cursor == null ? "" : cursor)
              .withParameter("wait", Long.toString(wait.toSeconds()));
      return clusterQueries
          .forward(node, request, wait)
          .thenCompose(response -> {
            if (cursor != null && PeerGateways.isTooLarge(response)) {
              // An older node would fail on the same event in every poll.
              String reason = "an event of node " + node + " is too large to forward";
              return poll(node, /* cursor= */ null, Duration.ZERO)
                  .thenApply(latest -> new Page(List.of(), latest.place(), reason));
            }
            if (response.status() != 200) {
              throw ApiException.unavailable("cannot read events from node " + node, null);
            }
            return CompletableFuture.completedFuture(Json.parse(response.body(), Page.class));
          });
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<ApiResponse> serveLocalEvents(ApiRequest request) {
    Duration wait = Duration.ofSeconds(request.number("wait", 0, 0, 60));
    String after = request.text("after").orElse(null);
    if (after == null) {
      return CompletableFuture.completedFuture(
          ApiResponse.ok(new Page(List.of(), events.localLog().latestCursor(), null)));
    }
    return events
        .localLog()
        .readAfter(after, ITEMS_MAX, wait)
        .thenApply(batch -> ApiResponse.ok(toPage(events.localLog(), batch)));
  }

  /** Returns as many of the events as fit into one message. */
  static Page toPage(EventLog log, EventLog.Batch batch) {
    List<EventView> items = new ArrayList<>();
    String cursor = batch.items().isEmpty() ? batch.cursor() : null;
    int bytes = 0;
    for (EventLog.Entry entry : batch.items()) {
      bytes += Json.bytes(entry.view()).length;
      if (bytes > RESPONSE_BYTES_MAX && !items.isEmpty()) {
        break;
      }
      items.add(entry.view());
      cursor = log.cursorOf(entry.sequence());
    }
    return new Page(items, cursor, batch.gapReason());
  }
}
