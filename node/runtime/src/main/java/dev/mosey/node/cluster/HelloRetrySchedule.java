package dev.mosey.node.cluster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Who is asked again in a round, of those who have not answered: everybody at first, then each in
 * every fifth round. Who does not answer is often only busy, and more questions keep it so.
 */
final class HelloRetrySchedule {
  private static final int ROUNDS_APART = 5;

  private final int eager;
  private Map<String, Long> rounds = Map.of();

  /** Asks in each of so many first rounds. */
  HelloRetrySchedule(int eager) {
    this.eager = eager;
  }

  /** Which of these addresses to ask now; one that is left out here begins anew later. */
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
