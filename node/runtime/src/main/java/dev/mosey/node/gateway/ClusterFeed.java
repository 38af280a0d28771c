package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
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
final class ClusterFeed {
  private static final Duration WANTED_FOR = Duration.ofMinutes(1);
  private static final Duration TICK = Duration.ofSeconds(1);
  private static final Duration WAIT = Duration.ofSeconds(15);
  private static final int ITEMS_MAX = 200;

  /** The maximum size of the events in one response between nodes. */
  private static final int ANSWER_BYTES = PeerGateways.BODY_BYTES_MAX / 2;

  /**
   * A page of a node's local events.
   *
   * @param items the events, in order
   * @param place the cursor for the next request
   * @param missed the reason why earlier events were lost, or null
   */
  record Page(List<EventView> items, String place, String missed) {}

  private final ActorSystem<?> system;
  private final ClusterQueries everywhere;
  private final Events events;
  private final Map<NodeName, String> places = new HashMap<>();

  /**
   * For each node with a poll in flight, how often it has opened its job records. The count reveals
   * a restart, after which the old poll never gets a reply.
   */
  private final Map<NodeName, Long> asking = new HashMap<>();

  private CompletableFuture<Void> ready;
  private long wantedUntil;

  ClusterFeed(ActorSystem<?> system, ClusterQueries everywhere, Events events) {
    this.system = system;
    this.everywhere = everywhere;
    this.events = events;
  }

  /** Registers the route that other nodes poll. */
  void register(Api api) {
    api.on("GET", "local/events", (request, none) -> own(request));
  }

  /**
   * Starts polling, or keeps it active for another minute. The future completes once all later
   * events from responsive nodes are certain to be received. It never fails.
   */
  synchronized CompletableFuture<Void> wanted() {
    wantedUntil = System.nanoTime() + WANTED_FOR.toNanos();
    if (ready == null) {
      List<CompletableFuture<Void>> first = new ArrayList<>();
      others().forEach(node -> first.add(ask(node, true)));
      ready = CompletableFuture.allOf(first.toArray(CompletableFuture[]::new));
      later();
    }
    return ready;
  }

  private List<MembershipView.Node> others() {
    return everywhere.nodes().stream()
        .filter(node -> node.reachable() && !everywhere.isSelf(node.name()))
        .filter(node -> !isAsked(node.name(), opening(node)))
        .toList();
  }

  private static long opening(MembershipView.Node node) {
    return node.hello() == null ? 0 : node.hello().books().opening();
  }

  private boolean isAsked(NodeName node, long opening) {
    return Objects.equals(asking.get(node), opening);
  }

  private void later() {
    system.scheduler().scheduleOnce(TICK, this::tick, system.executionContext());
  }

  /**
   * Polls the nodes that have no poll in flight because they just joined, restarted or failed to
   * reply.
   */
  private synchronized void tick() {
    if (System.nanoTime() - wantedUntil > 0) {
      ready = null;
      return;
    }
    others().forEach(node -> ask(node, false));
    later();
  }

  /** Starts polling a node. The future completes when the first poll succeeds or fails. */
  private CompletableFuture<Void> ask(MembershipView.Node member, boolean fromTheBeginning) {
    NodeName node = member.name();
    long opening = opening(member);
    asking.put(node, opening);
    String place = places.get(node);
    return call(node, place, Duration.ZERO)
        .handle(
            (page, failure) -> {
              if (failure == null && place == null && !fromTheBeginning) {
                events.missed(node, "node " + node + " became reachable");
              }
              took(node, opening, failure == null ? page : null);
              return null;
            });
  }

  private synchronized void took(NodeName node, long opening, Page page) {
    if (!isAsked(node, opening)) {
      return;
    }
    if (page == null) {
      asking.remove(node);
      return;
    }
    if (page.missed() != null) {
      events.missed(node, page.missed());
    }
    events.heard(page.items());
    places.put(node, page.place());
    if (ready == null) {
      asking.remove(node);
      return;
    }
    call(node, page.place(), WAIT)
        .whenComplete((next, failure) -> took(node, opening, failure == null ? next : null));
  }

  private CompletableFuture<Page> call(NodeName node, String place, Duration wait) {
    try {
      ApiRequest question =
          ApiRequest.parse("GET", "/local/events", "", null, null)
              .with("after", place == null ? "" : place)
              .with("wait", Long.toString(wait.toSeconds()));
      return everywhere
          .pass(node, question, wait)
          .thenApply(
              answer -> {
                if (answer.status() != 200) {
                  throw ApiException.away("cannot read events from node " + node, null);
                }
                return Json.parse(answer.body(), Page.class);
              });
    } catch (RuntimeException away) {
      return CompletableFuture.failedFuture(away);
    }
  }

  private CompletableFuture<ApiResponse> own(ApiRequest request) {
    Duration wait = Duration.ofSeconds(request.number("wait", 0, 0, 60));
    String after = request.text("after").orElse(null);
    if (after == null) {
      return CompletableFuture.completedFuture(
          ApiResponse.ok(new Page(List.of(), events.own().now(), null)));
    }
    return events
        .own()
        .after(after, ITEMS_MAX, wait)
        .thenApply(part -> ApiResponse.ok(page(events.own(), part)));
  }

  /** Returns as many of the events as fit into one message. */
  static Page page(EventLog log, EventLog.Part part) {
    List<EventView> items = new ArrayList<>();
    String place = part.items().isEmpty() ? part.place() : null;
    int bytes = 0;
    for (EventLog.Entry entry : part.items()) {
      bytes += Json.bytes(entry.view()).length;
      if (bytes > ANSWER_BYTES && !items.isEmpty()) {
        break;
      }
      items.add(entry.view());
      place = log.place(entry.number());
    }
    return new Page(items, place, part.missed());
  }
}
