package dev.mosey.policy.lease;

import dev.mosey.protocol.wire.ShortLease;
import java.util.HashMap;
import java.util.Map;

/**
 * The leases that a home has asked its hosts to shorten. A host may hold the full lease until it
 * confirms the request. Nothing is durable, so a restarted home assumes full leases.
 *
 * @param <K> the type that identifies a task
 */
public final class ShortLeases<K> {
  private record Entry(ShortLease request, boolean isConfirmed) {}

  private final Map<K, Entry> entries = new HashMap<>();
  private long count;

  /** Returns an independent copy. */
  public ShortLeases<K> copy() {
    ShortLeases<K> copy = new ShortLeases<>();
    copy.entries.putAll(entries);
    copy.count = count;
    return copy;
  }

  /**
   * Starts a request unless there is one.
   *
   * @param opening differs each time that the job records are opened, which keeps IDs unique
   */
  public void request(K task, long millis, long opening) {
    entries.computeIfAbsent(
        task,
        _ ->
            new Entry(
                new ShortLease((opening << Integer.SIZE) + ++count, millis),
                /* isConfirmed= */ false));
  }

  /** Returns the request that every renewal must carry, or null. */
  public ShortLease requested(K task) {
    Entry entry = entries.get(task);
    return entry == null ? null : entry.request();
  }

  /** Records the ID in a host's report. The ID of a withdrawn request proves nothing. */
  public void confirm(K task, long id) {
    entries.computeIfPresent(
        task,
        (_, entry) ->
            entry.request().id() == id
                ? new Entry(entry.request(), /* isConfirmed= */ true)
                : entry);
  }

  /** True if the host enforces the requested duration. */
  public boolean isConfirmed(K task) {
    return entries.containsKey(task) && entries.get(task).isConfirmed();
  }

  /** Must be called before a full lease is granted, and when the task leaves its host. */
  public void withdraw(K task) {
    entries.remove(task);
  }
}
