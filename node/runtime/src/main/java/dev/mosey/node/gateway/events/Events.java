package dev.mosey.node.gateway.events;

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
  private final EventLog localLog;
  private final EventLog clusterLog;
  private Set<NodeName> upNodes = new TreeSet<>();

  /**
   * Creates empty logs.
   *
   * @param self this node and its current session
   * @param capacity the maximum number of events in each log
   * @param clock provides timestamps for events that have none
   */
  public Events(HostId self, int capacity, InstantSource clock) {
    this.self = self.node();
    this.clock = clock;
    this.localLog = new EventLog(self.node().value(), self.session(), capacity);
    this.clusterLog = new EventLog(self.node().value(), self.session(), capacity);
  }

  EventLog localLog() {
    return localLog;
  }

  public EventLog clusterLog() {
    return clusterLog;
  }

  /** Publishes events that originated on this node. */
  public void publish(List<EventView> events) {
    for (EventView event : events) {
      localLog.add(event);
      clusterLog.add(event);
    }
  }

  /** Publishes an entry of this node's move ledger. */
  public void publishMove(MoveView move) {
    Instant timestamp = move.at() == null ? clock.instant() : move.at();
    publish(
        List.of(
            MoveView.TUNED.equals(move.reason())
                ? EventView.tuned(timestamp, self.value(), move.outcome())
                : EventView.move(timestamp, self.value(), move)));
  }

  /** Publishes an event for each node that has become reachable or unreachable. */
  public synchronized void onMembershipChanged(MembershipView view) {
    Set<NodeName> currentNodes = new TreeSet<>();
    for (MembershipView.Node node : view.nodes().values()) {
      if (node.member() && node.reachable()) {
        currentNodes.add(node.name());
      }
    }
    currentNodes.stream()
        .filter(node -> !upNodes.contains(node))
        .forEach(node -> publishNodeEvent("node-up", node));
    upNodes.stream()
        .filter(node -> !currentNodes.contains(node))
        .forEach(node -> publishNodeEvent("node-away", node));
    upNodes = currentNodes;
  }

  private void publishNodeEvent(String event, NodeName node) {
    clusterLog.add(EventView.node(event, clock.instant(), self.value(), node.value()));
  }

  void onRemoteEvents(List<EventView> events) {
    events.forEach(clusterLog::add);
  }

  /** Tells clients to reload because events from another node were lost. */
  void onEventsMissed(NodeName node, String reason) {
    clusterLog.add(EventView.reread(clock.instant(), node.value(), reason));
  }
}
