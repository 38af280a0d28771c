package dev.mosey.policy.home;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts how often each host has failed to restore one image, and decides when the task gives the
 * image up. The node that took the image has the files that the task used, so the task waits for
 * that node as long as it is up, within a bound.
 *
 * @param image the image that is counted
 * @param byHost the number of failures of each host
 */
record RestoreFailures(Blob image, Map<NodeName, Integer> byHost) {
  /** The second try follows a pause, in which other hosts get their turn. */
  static final int TRIES = 2;

  /** The pauses double, so with the default settings these take about an hour. */
  static final int TRIES_WHILE_WAITING_FOR_SOURCE = 10;

  /** Returns the counts with one more failure. The counts of another image are dropped. */
  static RestoreFailures add(RestoreFailures before, Blob image, NodeName host) {
    Map<NodeName, Integer> counts =
        new HashMap<>(before != null && before.image.equals(image) ? before.byHost : Map.of());
    counts.merge(host, 1, Integer::sum);
    return new RestoreFailures(image, Map.copyOf(counts));
  }

  int of(NodeName host) {
    return byHost.getOrDefault(host, 0);
  }

  /** Whether the latest failure on this host was the last try. */
  boolean isHopeless(NodeName host, boolean waitsForSource) {
    return of(host) >= (waitsForSource ? TRIES_WHILE_WAITING_FOR_SOURCE : TRIES);
  }
}
