package dev.mosey.policy.membership;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the member through which a node enters another cluster: one of the largest cluster whose
 * members the node can all reach. A node consults the gate before it joins, and before it leaves
 * its own cluster for another. Not thread-safe.
 */
public final class JoinGate {
  /** Gives the command that started the node time to report the obstacle. */
  private static final long GIVE_UP_MILLIS = 5_000;

  private final NodeName self;
  private final String selfAddress;
  private final Predicate<String> isLocalHost;
  private final RouteCheck routes;
  private final Map<NodeName, Admission> admissions = new TreeMap<>();
  private @Nullable Reason obstacle;
  private long closedSinceMillis;

  private record Admission(
      NodeName contact, String address, Map<String, String> peers, long expiryMillis) {}

  /**
   * Creates a closed gate.
   *
   * @param isLocalHost tests whether a host is this machine
   * @param prober starts a probe of a node, given its name and HOST:PORT
   */
  public JoinGate(
      NodeName self,
      String selfAddress,
      Predicate<String> isLocalHost,
      BiConsumer<String, String> prober) {
    this.self = self;
    this.selfAddress = selfAddress;
    this.isLocalHost = isLocalHost;
    this.routes = new RouteCheck(selfAddress, prober);
  }

  /**
   * Records a hello without a refusal, for a node that is in no cluster. Only a member's reply
   * admits this node, because a request is sent without knowing the recipient.
   */
  public void onHello(NodeName sender, String address, Hello hello, long expiryMillis) {
    if (!hello.inCluster()) {
      dismiss(sender);
    } else if (hello.answer()) {
      admit(sender, address, hello.details().peers(), expiryMillis);
    }
  }

  /**
   * Records that a member of another cluster would admit this node, and that both reach each other.
   *
   * @param peers the HOST:PORT of that cluster's other members, by name
   */
  public void admit(
      NodeName contact, String address, Map<String, String> peers, long expiryMillis) {
    Map<String, String> others = new TreeMap<>(peers);
    others.remove(self.value());
    admissions.put(contact, new Admission(contact, address, others, expiryMillis));
  }

  /** Withdraws a node's admission. */
  public void dismiss(NodeName contact) {
    admissions.remove(contact);
  }

  /** Records the result of a probe. The failure is null if both directions are open. */
  public void onProbed(String address, @Nullable Reason failure, long nowMillis) {
    routes.onProbed(address, failure, nowMillis);
  }

  /**
   * Starts the probes that are due. Returns the HOST:PORT to join through once the gate is open.
   */
  public Optional<String> advance(long nowMillis) {
    admissions.values().removeIf(admission -> admission.expiryMillis() < nowMillis);
    List<Admission> largestFirst =
        admissions.values().stream()
            .sorted(Comparator.comparingInt(admission -> -admission.peers().size()))
            .toList();
    Map<String, String> unproven = new TreeMap<>();
    largestFirst.forEach(admission -> unproven.putAll(unprovenPeers(admission)));
    routes.probe(unproven, nowMillis);

    Reason firstObstacle = null;
    Set<String> closedMembers = new HashSet<>();
    for (Admission admission : largestFirst) {
      Reason reason = obstacleOf(admission, nowMillis);
      if (reason != null) {
        firstObstacle = firstObstacle == null ? reason : firstObstacle;
        closedMembers.addAll(admission.peers().keySet());
      } else if (!closedMembers.contains(admission.contact().value())) {
        obstacle = null;
        return routes.areOpen(unprovenPeers(admission).values())
            ? Optional.of(admission.address())
            : Optional.empty();
      }
    }
    if (obstacle == null) {
      closedSinceMillis = nowMillis;
    }
    obstacle = firstObstacle;
    return Optional.empty();
  }

  /** An admission proves both directions of the route to its sender. */
  private Map<String, String> unprovenPeers(Admission admission) {
    Map<String, String> peers = new HashMap<>(admission.peers());
    admissions.keySet().forEach(name -> peers.remove(name.value()));
    return peers;
  }

  private @Nullable Reason obstacleOf(Admission admission, long nowMillis) {
    // The contact has already applied the rule if this node has a loopback address.
    String contactHost = LoopbackRule.hostOf(admission.address());
    Reason violation =
        LoopbackRule.violation(
            self.value(),
            selfAddress,
            admission.peers(),
            _ -> NodeAddress.isLoopback(contactHost) || isLocalHost.test(contactHost));
    return violation != null
        ? violation
        : routes.obstacle(unprovenPeers(admission).values(), nowMillis);
  }

  /**
   * Returns the lasting reason why the last {@link #advance} found every cluster closed, or null.
   */
  public @Nullable Reason obstacle() {
    return obstacle;
  }

  /** True if the node should stop waiting for the clusters that it has found. */
  public boolean isClosed(long nowMillis) {
    return obstacle != null && nowMillis - closedSinceMillis >= GIVE_UP_MILLIS;
  }

  /** Closes the gate for a new attempt. */
  public void reset() {
    admissions.clear();
    routes.reset();
    obstacle = null;
  }
}
