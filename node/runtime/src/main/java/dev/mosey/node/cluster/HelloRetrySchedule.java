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
  private static final int ROUNDS_APART = 5;

  private final int eager;
  private Map<String, Long> rounds = Map.of();

  /** Creates a schedule that retries in each of the first {@code eager} rounds. */
  HelloRetrySchedule(int eager) {
    this.eager = eager;
  }

  /**
   * Advances one round and returns the addresses to retry. Resets the schedule of any address that
   * is not passed in.
   */
  List<String> next(Collection<String> silent) {
    Map<String, Long> now = new HashMap<>();
    List<String> due = new ArrayList<>();
    for (String address : silent) {
      long round = rounds.getOrDefault(address, 0L) + 1;
      now.put(address, round);
      if (round <= eager || (round - eager) % ROUNDS_APART == 0) {
        due.add(address);
      }
    }
    rounds = now;
    return due;
  }
}
