package dev.mosey.node.cluster;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Selects the nodes to probe in each round. A successful probe costs both sides a TLS handshake,
 * and unresponsive nodes are often just overloaded, so few such probes run at once. Retrying a
 * closed port is nearly free.
 */
final class ProbeSchedule {
  private static final int COSTLY_PROBES_MAX = 2;
  private static final int CHEAP_PROBES_MAX = 32;

  /** The number of rounds before an open route is probed again. */
  private static final int COOLDOWN_ROUNDS = 2;

  private final Map<String, LastProbe> lastProbes = new HashMap<>();
  private final Set<String> inFlight = new HashSet<>();
  private long round;

  private record LastProbe(long round, boolean closed) {}

  /**
   * Advances one round and returns the addresses to probe, preferring those probed least recently.
   */
  List<String> nextRound(Collection<String> addresses) {
    round++;
    lastProbes.keySet().retainAll(addresses);
    List<String> candidates =
        addresses.stream()
            .filter(address -> !inFlight.contains(address))
            .sorted(Comparator.comparingLong(address -> lastProbeOf(address).round()))
            .toList();
    long costlyInFlight =
        inFlight.stream().filter(address -> !lastProbeOf(address).closed()).count();
    List<String> targets =
        Stream.concat(
                candidates.stream()
                    .filter(address -> lastProbeOf(address).closed())
                    .limit(CHEAP_PROBES_MAX),
                candidates.stream()
                    .filter(this::isCooldownOver)
                    .limit(Math.max(0, COSTLY_PROBES_MAX - costlyInFlight)))
            .toList();
    inFlight.addAll(targets);
    return targets;
  }

  private boolean isCooldownOver(String address) {
    return !lastProbeOf(address).closed()
        && lastProbeOf(address).round() + COOLDOWN_ROUNDS <= round;
  }

  private LastProbe lastProbeOf(String address) {
    return lastProbes.getOrDefault(address, new LastProbe(Long.MIN_VALUE, /* closed= */ false));
  }

  /** Records a finished probe. {@code closed} is true if either direction was blocked. */
  void onProbeFinished(String address, boolean closed) {
    inFlight.remove(address);
    lastProbes.put(address, new LastProbe(round, closed));
  }
}
