package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Holds this node's two bounded event logs. The local log, which other nodes poll, has the job
 * events of this home and the migrations from this host. The cluster log, which clients follow, has
 * those events from all nodes plus the membership changes that this node observes. Thread-safe.
 */
public final class Events {
  private final NodeName self;
  private final InstantSource clock;
  private final EventLog own;
  private final EventLog all;
  private Set<NodeName> up = new TreeSet<>();

  /**
   * Creates empty logs.
   *
   * @param self this node and its current session
   * @param kept the maximum number of events in each log
   * @param clock provides timestamps for events that have none
   */
  public Events(HostId self, int kept, InstantSource clock) {
    this.self = self.node();
    this.clock = clock;
    this.own = new EventLog(self.node().value(), self.session(), kept);
    this.all = new EventLog(self.node().value(), self.session(), kept);
  }

  EventLog own() {
    return own;
  }

  EventLog all() {
    return all;
  }

  /** Publishes events that originated on this node. */
  public void told(List<EventView> news) {
    for (EventView event : news) {
      own.add(event);
      all.add(event);
    }
  }

  /** Publishes an entry of this node's move ledger. */
  public void moved(MoveView move) {
    Instant at = move.at() == null ? clock.instant() : move.at();
    told(
        List.of(
            MoveView.TUNED.equals(move.reason())
                ? EventView.tuned(at, self.value(), move.outcome())
                : EventView.move(at, self.value(), move)));
  }

  /** Publishes an event for each node that has become reachable or unreachable. */
  public synchronized void membership(MembershipView view) {
    Set<NodeName> now = new TreeSet<>();
    for (MembershipView.Node node : view.nodes().values()) {
      if (node.member() && node.reachable()) {
        now.add(node.name());
      }
    }
    now.stream().filter(node -> !up.contains(node)).forEach(node -> node("node-up", node));
    up.stream().filter(node -> !now.contains(node)).forEach(node -> node("node-away", node));
    up = now;
  }

  private void node(String event, NodeName node) {
    all.add(EventView.node(event, clock.instant(), self.value(), node.value()));
  }

  void heard(List<EventView> news) {
    news.forEach(all::add);
  }

  /** Tells clients to reload because events from another node were lost. */
  void missed(NodeName node, String why) {
    all.add(EventView.reread(clock.instant(), node.value(), why));
  }
}
