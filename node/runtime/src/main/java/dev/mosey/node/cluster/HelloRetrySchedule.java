package dev.mosey.node.cluster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides when to resend hellos to nodes that have not replied: in every round at first, then in
 * every fifth. Such a node is often just overloaded, and more requests would make that worse.
 */
final class HelloRetrySchedule {
  private static final int BACKOFF_ROUNDS = 5;

  private final int eagerRounds;
  private Map<String, Long> roundsByAddress = Map.of();

  /** Creates a schedule that retries in each of the first {@code eagerRounds} rounds. */
  HelloRetrySchedule(int eagerRounds) {
    this.eagerRounds = eagerRounds;
  }

  /**
   * Advances one round and returns the addresses to retry. Resets the schedule of any address that
   * is not passed in.
   */
  List<String> nextRound(Collection<String> unresponsive) {
    Map<String, Long> updatedRounds = new HashMap<>();
    List<String> dueAddresses = new ArrayList<>();
    for (String address : unresponsive) {
      long round = roundsByAddress.getOrDefault(address, 0L) + 1;
      updatedRounds.put(address, round);
      if (round <= eagerRounds || (round - eagerRounds) % BACKOFF_ROUNDS == 0) {
        dueAddresses.add(address);
      }
    }
    roundsByAddress = updatedRounds;
    return dueAddresses;
  }
}
