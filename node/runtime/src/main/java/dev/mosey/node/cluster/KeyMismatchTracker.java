package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.job.Reason;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Nodes with another key, met on the search for the cluster. A new node that finds none but these
 * has another key than its cluster. One that remembers members has been let in before: these may
 * only be slow, and somebody else has the port of a node that is away. A plain object of one actor.
 */
final class KeyMismatchTracker {
  private final Set<String> met = new TreeSet<>();

  /**
   * How the search stands.
   *
   * @param asked HOST:PORT of all at which this node knocks
   * @param seeds those of them that it was given
   * @param answered whether anybody with its own key has answered lately
   * @param askedLong whether everybody has had the time to answer
   * @param remembers whether it remembers members
   */
  record Search(
      Set<String> asked,
      Set<String> seeds,
      boolean answered,
      boolean askedLong,
      boolean remembers) {}

  /**
   * None but strangers were found.
   *
   * @param why names one of them
   * @param givesUp whether the search is over
   */
  record Alone(Reason why, boolean givesUp) {}

  /** Another search begins. */
  void forget() {
    met.clear();
  }

  /** Takes note of one at HOST:PORT; whether it is new. */
  boolean meet(String address) {
    return met.add(address);
  }

  /**
   * What is to be said of them; empty while others may answer. One of them alone may have taken the
   * port of a node that was away: the others have time.
   */
  Optional<Alone> judge(Search search) {
    if (search.answered() || !search.askedLong() && !met.containsAll(search.asked())) {
      return Optional.empty();
    }
    return met.stream()
        .filter(address -> search.remembers() || search.seeds().contains(address))
        .findFirst()
        .map(address -> new Alone(JoinReasons.wrongKey(address), !search.remembers()));
  }
}
