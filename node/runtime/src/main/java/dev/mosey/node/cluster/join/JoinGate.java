package dev.mosey.node.cluster.join;

import dev.mosey.node.config.NetworkSettings;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * Holds a joining node back until a member has admitted it and all routes are open. Confined to one
 * actor.
 */
public final class JoinGate {
  private final NodeName self;
  private final String selfAddress;
  private final RouteCheck routes;
  private final Map<NodeName, Admission> admissions = new TreeMap<>();
  private Reason loopbackViolation;

  private record Admission(String address, Map<String, String> peers, long expiryMillis) {}

  /**
   * Creates a closed gate.
   *
   * @param prober starts a probe of a node, given its name and HOST:PORT
   */
  public JoinGate(NodeName self, String selfAddress, BiConsumer<String, String> prober) {
    this.self = self;
    this.selfAddress = selfAddress;
    this.routes = new RouteCheck(selfAddress, prober);
  }

  /**
   * Records a hello without a refusal. Only a member's reply admits this node, because a request is
   * sent without knowing the recipient.
   */
  public void onHello(NodeName sender, String address, Hello hello, long expiryMillis) {
    if (!hello.inCluster()) {
      admissions.remove(sender);
    } else if (hello.answer()) {
      admissions.put(sender, new Admission(address, hello.details().peers(), expiryMillis));
    }
  }

  /** Records the result of a probe. The failure is null if both directions are open. */
  public void onProbed(String address, Reason failure, long nowMillis) {
    routes.onProbed(address, failure, nowMillis);
  }

  /**
   * Starts the probes that are due. Returns the HOST:PORT to join through once the gate is open. Of
   * several clusters, chooses the largest, because the others will merge into it.
   */
  public Optional<String> advance(long nowMillis) {
    admissions.values().removeIf(admission -> admission.expiryMillis() < nowMillis);
    if (admissions.isEmpty()) {
      reset();
      return Optional.empty();
    }
    Admission contact =
        Collections.max(
            admissions.values(), Comparator.comparingInt(admission -> admission.peers().size()));
    Map<String, String> peers = new HashMap<>(contact.peers());
    peers.remove(self.value());
    // The contact has already applied the rule if this node has a loopback address.
    String contactHost = LoopbackRule.hostOf(contact.address());
    loopbackViolation =
        LoopbackRule.violation(
            self.value(),
            selfAddress,
            peers,
            _ ->
                NodeAddress.isLoopback(contactHost) || NetworkSettings.isLocalAddress(contactHost));
    // A reply proves both directions.
    admissions.keySet().forEach(name -> peers.remove(name.value()));
    return loopbackViolation == null && routes.verify(peers, nowMillis)
        ? Optional.of(contact.address())
        : Optional.empty();
  }

  /** Returns why the gate stays closed, or null if there is no lasting reason. */
  public Reason obstacle(long nowMillis) {
    return loopbackViolation != null ? loopbackViolation : routes.obstacle(nowMillis);
  }

  /** Closes the gate for a new attempt. */
  public void reset() {
    admissions.clear();
    routes.reset();
    loopbackViolation = null;
  }
}
