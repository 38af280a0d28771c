package dev.mosey.policy.place;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import java.util.LinkedHashMap;

/**
 * Remembers which hosts probably still have a job's exports mounted and cached. Not thread-safe.
 */
public final class WarmHosts {
  /** The default of {@code mosd.files.keep-mounted}. */
  private static final long WARM_MILLIS = 900_000;

  private record MountKey(String user, Exports exports, NodeName host) {}

  /** Ordered from least to most recently used. */
  private final LinkedHashMap<MountKey, Long> lastUsedMillis = new LinkedHashMap<>();

  /** Notes that a task of the job was placed on a host. */
  public void add(JobSpec spec, NodeName host, long nowMillis) {
    if (spec.exports() != null) {
      lastUsedMillis.putLast(new MountKey(spec.user(), spec.exports(), host), nowMillis);
    }
    while (!lastUsedMillis.isEmpty()
        && nowMillis - lastUsedMillis.firstEntry().getValue() > WARM_MILLIS) {
      lastUsedMillis.pollFirstEntry();
    }
  }

  /** Returns whether a host has recently run a job with the same exports. */
  public boolean isWarm(JobSpec spec, NodeName host, long nowMillis) {
    Long lastMillis =
        spec.exports() == null
            ? null
            : lastUsedMillis.get(new MountKey(spec.user(), spec.exports(), host));
    return lastMillis != null && nowMillis - lastMillis <= WARM_MILLIS;
  }
}
