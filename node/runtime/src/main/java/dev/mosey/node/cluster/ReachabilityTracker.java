package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import java.util.ArrayList;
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
  private static final int CALLS_PER_ROUND = 5;
  private static final int ROUNDS_HEARD = 3;

  /** A single failure may only mean that the node is still starting. */
  private static final int FAILURES_LEAST = 2;

  private final MembershipDependencies wiring;
  private final String ownAddress;
  private final Consumer<Visited> told;
  private final Map<String, Heard> heard = new HashMap<>();
  private final Map<String, Blocked> blocked = new TreeMap<>();
  private final ProbeSchedule turns = new ProbeSchedule();
  private long calls;

  /** The result of probing a peer at HOST:PORT. */
  record Visited(String who, String address, ReachabilityProbe.Visit visit) {}

  private record Blocked(Visited last, int times) {}

  private record Heard(NodeName name, long round) {}

  /**
   * Creates a tracker.
   *
   * @param told receives the outcome of each probe, on another thread
   */
  ReachabilityTracker(MembershipDependencies wiring, String ownAddress, Consumer<Visited> told) {
    this.wiring = wiring;
    this.ownAddress = ownAddress;
    this.told = told;
  }

  /**
   * Called on every membership tick. Every fifth call probes a selection of the given nodes and of
   * the non-members recently heard from.
   *
   * @param silent the nodes that remoting cannot reach, by HOST:PORT, with null for an unknown name
   * @param hello builds the hello for a node
   * @param httpUrl returns a node's HTTP URL, or null
   * @return true if the {@link #notes} have changed
   */
  boolean visit(
      Map<String, NodeName> silent,
      Function<NodeName, Hello> hello,
      Function<NodeName, String> httpUrl) {
    if (++calls % CALLS_PER_ROUND != 0) {
      return false;
    }
    heard.values().removeIf(each -> each.round() < round() - ROUNDS_HEARD);
    Map<String, NodeName> all = new TreeMap<>(silent);
    heard.forEach((address, each) -> all.put(address, each.name()));
    boolean changed = blocked.keySet().retainAll(all.keySet());
    for (String address : turns.next(all.keySet())) {
      NodeName name = all.get(address);
      bring(name, address, hello.apply(name), name == null ? null : httpUrl.apply(name));
    }
    return changed;
  }

  /** Starts a probe without waiting for its result. */
  void bring(NodeName name, String address, Hello hello, String httpUrl) {
    Envelope letter = new Envelope(wiring.self(), name, hello);
    Runnable visit =
        () ->
            told.accept(
                new Visited(
                    name == null ? address : name.value(),
                    address,
                    wiring.courier().visit(ownAddress, letter, address, httpUrl)));
    Thread.ofVirtual().name("node-visit").start(visit);
  }

  private long round() {
    return calls / CALLS_PER_ROUND;
  }

  /** Records that a non-member at HOST:PORT has contacted this node. */
  void heard(NodeName name, String address) {
    heard.put(address, new Heard(name, round()));
  }

  void judge(Visited visited) {
    String address = visited.address();
    ReachabilityProbe.Visit visit = visited.visit();
    boolean lives = visit.lives() || heard.containsKey(address);
    boolean open = visit.there() == null && visit.back() == null;
    turns.ended(address, !open);
    if (open || !lives) {
      // A node with no sign of life is assumed to be down rather than firewalled.
      blocked.remove(address);
    } else {
      Blocked before = blocked.get(address);
      blocked.put(address, new Blocked(visited, before == null ? 1 : before.times() + 1));
    }
  }

  /** Returns one user-facing reason for each blocked route. */
  List<Reason> notes() {
    List<Reason> notes = new ArrayList<>();
    for (Blocked each : blocked.values()) {
      Visited last = each.last();
      if (each.times() >= FAILURES_LEAST) {
        notes.add(
            last.visit().there() != null
                ? JoinReasons.portBlocked(
                    wiring.self().node().value(), last.who(), last.address(), last.visit().there())
                : JoinReasons.portBlocked(
                    last.who(), wiring.self().node().value(), ownAddress, last.visit().back()));
      }
    }
    return notes;
  }
}
