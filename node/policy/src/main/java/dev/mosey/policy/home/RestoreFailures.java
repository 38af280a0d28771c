package dev.mosey.policy.home;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts how often each host has failed to restore one image, and decides when to abandon the
 * image. The node that created the image has the files that the task used, so the limit is higher
 * while that node is up.
 *
 * @param image the image that failed to restore
 * @param byHost the number of failures of each host
 */
record RestoreFailures(Blob image, Map<NodeName, Integer> byHost) {
  /** The second try follows a backoff, during which other hosts can take the task. */
  static final int TRIES_MAX = 2;

  /** The backoff doubles, so with the default settings these tries take about an hour. */
  static final int TRIES_WHILE_WAITING_FOR_SOURCE = 10;

  /** Returns the counts with one more failure. The counts of another image are dropped. */
  static RestoreFailures add(RestoreFailures previous, Blob image, NodeName host) {
    Map<NodeName, Integer> counts =
        new HashMap<>(
            previous != null && previous.image.equals(image) ? previous.byHost : Map.of());
    counts.merge(host, 1, Integer::sum);
    return new RestoreFailures(image, Map.copyOf(counts));
  }

  int countFor(NodeName host) {
    return byHost.getOrDefault(host, 0);
  }

  /** True if the host has no tries left. */
  boolean isExhausted(NodeName host, boolean waitsForSource) {
    return countFor(host) >= (waitsForSource ? TRIES_WHILE_WAITING_FOR_SOURCE : TRIES_MAX);
  }
}
