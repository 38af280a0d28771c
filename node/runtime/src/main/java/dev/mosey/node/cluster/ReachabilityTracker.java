package dev.mosey.node.cluster;

import dev.mosey.policy.membership.LoopbackRule;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Periodically probes the nodes that Pekko remoting cannot reach, and tracks which routes are
 * blocked, for example by a firewall. Confined to one actor.
 */
final class ReachabilityTracker {
  private static final int TICKS_PER_ROUND = 5;
  private static final int CONTACT_TTL_ROUNDS = 3;

  /** A single failure may only mean that the node is still starting. */
  private static final int FAILURES_MIN = 2;

  private final MembershipDependencies dependencies;
  private final String selfAddress;
  private final Function<String, Firewall> firewallOf;
  private final Consumer<Outcome> outcomeListener;
  private final Map<String, Contact> recentContacts = new HashMap<>();
  private final Map<String, BlockedRoute> blockedRoutes = new TreeMap<>();
  private final ProbeSchedule schedule = new ProbeSchedule();
  private long ticks;

  /** The result of probing a peer at HOST:PORT. */
  record Outcome(String peer, String address, ReachabilityProbe.Result result) {}

  private record BlockedRoute(Outcome lastOutcome, int failures) {}

  private record Contact(NodeName name, long round) {}

  /**
   * Creates a tracker.
   *
   * @param firewallOf returns the firewall of a node, given its name
   * @param outcomeListener receives the outcome of each probe, on another thread
   */
  ReachabilityTracker(
      MembershipDependencies dependencies,
      String selfAddress,
      Function<String, Firewall> firewallOf,
      Consumer<Outcome> outcomeListener) {
    this.firewallOf = firewallOf;
    this.dependencies = dependencies;
    this.selfAddress = selfAddress;
    this.outcomeListener = outcomeListener;
  }

  /**
   * Called on every membership tick. Every fifth call probes a selection of the given nodes and of
   * the non-members recently heard from.
   *
   * @param unresponsive the nodes that remoting cannot reach, by HOST:PORT, with null for an
   *     unknown name
   * @param helloFactory builds the hello for a node
   * @param httpUrl returns a node's HTTP URL, or null
   * @return true if the {@link #blockedReasons} have changed
   */
  boolean onTick(
      Map<String, NodeName> unresponsive,
      Function<NodeName, Hello> helloFactory,
      Function<NodeName, String> httpUrl) {
    if (++ticks % TICKS_PER_ROUND != 0) {
      return false;
    }
    recentContacts.values().removeIf(contact -> contact.round() < round() - CONTACT_TTL_ROUNDS);
    Map<String, NodeName> targets = new TreeMap<>(unresponsive);
    recentContacts.forEach((address, contact) -> targets.put(address, contact.name()));
    boolean changed = blockedRoutes.keySet().retainAll(targets.keySet());
    for (String address : schedule.nextRound(targets.keySet())) {
      NodeName name = targets.get(address);
      startProbe(
          name, address, helloFactory.apply(name), name == null ? null : httpUrl.apply(name));
    }
    return changed;
  }

  /** Starts a probe without waiting for its result. */
  void startProbe(NodeName name, String address, Hello hello, String httpUrl) {
    Envelope envelope = new Envelope(dependencies.self(), name, hello);
    Runnable probeTask =
        () ->
            outcomeListener.accept(
                new Outcome(
                    name == null ? address : name.value(),
                    address,
                    dependencies.probe().send(selfAddress, envelope, address, httpUrl)));
    Thread.ofVirtual().name("node-visit").start(probeTask);
  }

  private long round() {
    return ticks / TICKS_PER_ROUND;
  }

  /** Records that a non-member at HOST:PORT has contacted this node. */
  void recordContact(NodeName name, String address) {
    forgetContact(name);
    recentContacts.put(address, new Contact(name, round()));
  }

  /** Stops treating the node's last contact as a sign that it is up. */
  void forgetContact(NodeName name) {
    recentContacts.values().removeIf(contact -> contact.name().equals(name));
  }

  void recordOutcome(Outcome outcome) {
    String address = outcome.address();
    ReachabilityProbe.Result result = outcome.result();
    boolean peerAlive = result.peerAlive() || recentContacts.containsKey(address);
    boolean open = result.forwardError() == null && result.reverseError() == null;
    schedule.onProbeFinished(address, !open);
    if (open || !peerAlive) {
      // A node with no sign of life is assumed to be down rather than firewalled.
      blockedRoutes.remove(address);
    } else {
      BlockedRoute previous = blockedRoutes.get(address);
      blockedRoutes.put(
          address, new BlockedRoute(outcome, previous == null ? 1 : previous.failures() + 1));
    }
  }

  /** Returns one user-facing reason for each blocked route. */
  List<Reason> blockedReasons() {
    return blockedRoutes.values().stream()
        .filter(route -> route.failures() >= FAILURES_MIN)
        .map(route -> failureOf(route.lastOutcome()))
        .toList();
  }

  /** Returns the reason for a failed probe, or null if both directions are open. */
  Reason failureOf(Outcome outcome) {
    String self = dependencies.self().node().value();
    ReachabilityProbe.Result result = outcome.result();
    if (result.forwardError() != null) {
      return JoinReasons.portBlocked(
          self,
          outcome.peer(),
          outcome.address(),
          result.forwardError(),
          firewallOf.apply(outcome.peer()));
    }
    if (result.reverseError() == null) {
      return null;
    }
    return LoopbackRule.isLoopback(selfAddress) && !LoopbackRule.isLoopback(outcome.address())
        ? JoinReasons.loopbackOnly(self, selfAddress, outcome.peer())
        : JoinReasons.portBlocked(
            outcome.peer(), self, selfAddress, result.reverseError(), firewallOf.apply(self));
  }
}
