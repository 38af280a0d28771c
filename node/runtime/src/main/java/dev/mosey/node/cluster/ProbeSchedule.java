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
 * Who is visited in a round. A visit that gets through costs both sides a handshake of TLS, and
 * nodes are often silent only because they are busy: if all visited all, they would stay so. So
 * there are few of those at a time. Trying a port that was closed costs next to nothing.
 */
final class ProbeSchedule {
  private static final int COSTLY_MOST = 2;
  private static final int CHEAP_MOST = 32;

  /** A way that was open is left alone for so many rounds. */
  private static final int REST_ROUNDS = 2;

  private final Map<String, Last> last = new HashMap<>();
  private final Set<String> underWay = new HashSet<>();
  private long round;

  private record Last(long round, boolean closed) {}

  /** Which of these addresses to visit now; who has waited longest is first. */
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

  /** A visit is over; {@code closed} if the way there or back was. */
  void ended(String address, boolean closed) {
    underWay.remove(address);
    last.put(address, new Last(round, closed));
  }
}
