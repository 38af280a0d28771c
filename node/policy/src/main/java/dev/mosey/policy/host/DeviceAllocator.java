package dev.mosey.policy.host;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Hands out what a machine has by the piece, like GPUs. How many are free is for others to count; a
 * piece is somebody's until nothing runs any more that could use it.
 */
final class DeviceAllocator {
  /** Amounts are kept to a thousandth. */
  private static final double HALF_OF_THE_LEAST = 0.0005;

  private DeviceAllocator() {}

  /**
   * The pieces that a guest gets, by resource; null as long as others have too many of them. Who
   * asks for less than one shares it with others of the kind.
   *
   * @param all what the machine has, by resource
   * @param guests of this machine
   */
  static Map<String, List<String>> choose(
      Map<String, List<String>> all, Resources wanted, Collection<Guest> guests) {
    Map<String, List<String>> chosen = new TreeMap<>();
    for (Map.Entry<String, List<String>> kind : all.entrySet()) {
      double amount = wanted.get(kind.getKey());
      if (amount > 0) {
        Map<String, Double> taken = taken(kind.getKey(), guests);
        double most = 1 - Math.min(1, amount) + HALF_OF_THE_LEAST;
        List<String> free =
            kind.getValue().stream()
                .filter(id -> taken.getOrDefault(id, 0.0) <= most)
                .sorted(Comparator.comparing((String id) -> -taken.getOrDefault(id, 0.0)))
                .limit((long) Math.ceil(amount))
                .toList();
        if (free.size() < amount) {
          return null;
        }
        chosen.put(kind.getKey(), free);
      }
    }
    return chosen;
  }

  private static Map<String, Double> taken(String resource, Collection<Guest> guests) {
    Map<String, Double> taken = new HashMap<>();
    for (Guest guest : guests) {
      if (guest.bodyThere() && guest.devices().containsKey(resource)) {
        double each = Math.min(1, guest.spec().resources().get(resource));
        guest.devices().get(resource).forEach(id -> taken.merge(id, each, Double::sum));
      }
    }
    return taken;
  }
}
