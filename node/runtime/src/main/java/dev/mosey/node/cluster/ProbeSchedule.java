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
  private static final int COSTLY_MOST = 2;
  private static final int CHEAP_MOST = 32;

  /** The number of rounds before an open route is probed again. */
  private static final int REST_ROUNDS = 2;

  private final Map<String, Last> last = new HashMap<>();
  private final Set<String> underWay = new HashSet<>();
  private long round;

  private record Last(long round, boolean closed) {}

  /**
   * Advances one round and returns the addresses to probe, preferring those probed least recently.
   */
  List<String> next(Collection<String> wanted) {
    round++;
    last.keySet().retainAll(wanted);
    List<String> due =
        wanted.stream()
            .filter(address -> !underWay.contains(address))
            .sorted(Comparator.comparingLong(address -> lastOf(address).round()))
            .toList();
    long costly = underWay.stream().filter(address -> !lastOf(address).closed()).count();
    List<String> chosen =
        Stream.concat(
                due.stream().filter(address -> lastOf(address).closed()).limit(CHEAP_MOST),
                due.stream().filter(this::hasRested).limit(Math.max(0, COSTLY_MOST - costly)))
            .toList();
    underWay.addAll(chosen);
    return chosen;
  }

  private boolean hasRested(String address) {
    return !lastOf(address).closed() && lastOf(address).round() + REST_ROUNDS <= round;
  }

  private Last lastOf(String address) {
    return last.getOrDefault(address, new Last(Long.MIN_VALUE, false));
  }

  /** Records a finished probe. {@code closed} is true if either direction was blocked. */
  void ended(String address, boolean closed) {
    underWay.remove(address);
    last.put(address, new Last(round, closed));
  }
}
