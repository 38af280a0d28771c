package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks tasks that were sent to other nodes but do not appear in their load reports yet, so that
 * each decision accounts for the previous ones. MOSIX's best-node search uses load constraints for
 * the same purpose. An entry counts until a report is recent enough to include the task, or until
 * the entry expires. Bounded and not thread-safe.
 *
 * @param <K> the key that identifies an in-flight task
 */
public final class InFlightLoad<K> {
  private final long visibleMillis;
  private final long lapseMillis;
  private final int most;
  private final Map<K, Entry> entries = new LinkedHashMap<>();

  /** The entries indexed by target, so that a query for a few nodes needs no full scan. */
  private final Map<NodeName, Map<K, Entry>> byTarget = new HashMap<>();

  private record Entry(NodeName target, Resources request, long sinceMillis) {}

  /**
   * Creates an empty tracker.
   *
   * @param visibleMillis the maximum delay until an arrival appears in the target's report
   * @param lapseMillis the age at which an entry expires unconditionally
   * @param most the maximum number of entries; the oldest are evicted
   */
  public InFlightLoad(long visibleMillis, long lapseMillis, int most) {
    this.visibleMillis = visibleMillis;
    this.lapseMillis = lapseMillis;
    this.most = most;
  }

  /** Records that a task was sent to a node. Timestamps must not decrease. */
  public void add(K key, NodeName target, Resources request, long nowMillis) {
    remove(key);
    Entry entry = new Entry(target, request, nowMillis);
    entries.put(key, entry);
    byTarget.computeIfAbsent(target, any -> new LinkedHashMap<>()).put(key, entry);
    trim(nowMillis);
  }

  /** Evicts excess and expired entries, oldest first. */
  private void trim(long nowMillis) {
    Iterator<Map.Entry<K, Entry>> oldest = entries.entrySet().iterator();
    while (oldest.hasNext()) {
      Map.Entry<K, Entry> entry = oldest.next();
      if (entries.size() <= most && nowMillis - entry.getValue().sinceMillis() <= lapseMillis) {
        return;
      }
      oldest.remove();
      forget(entry.getKey(), entry.getValue().target());
    }
  }

  private void forget(K key, NodeName target) {
    Map<K, Entry> there = byTarget.get(target);
    there.remove(key);
    if (there.isEmpty()) {
      byTarget.remove(target);
    }
  }

  /** Stops counting a task, for example because it will not arrive. */
  public void remove(K key) {
    Entry entry = entries.remove(key);
    if (entry != null) {
      forget(key, entry.target());
    }
  }

  /** Returns the number of in-flight tasks. */
  public int size() {
    return entries.size();
  }

  /**
   * Returns the node states with in-flight tasks added. Drops entries that have expired or that a
   * report already includes.
   */
  public Map<NodeName, NodeState> over(Map<NodeName, NodeState> states, long nowMillis) {
    trim(nowMillis);
    if (entries.isEmpty()) {
      return states;
    }
    Map<NodeName, NodeState> result = new HashMap<>(states);
    for (Map.Entry<NodeName, NodeState> state : result.entrySet()) {
      Map<K, Entry> there = byTarget.get(state.getKey());
      if (there != null) {
        state.setValue(over(state.getValue(), there, nowMillis));
      }
    }
    return result;
  }

  private NodeState over(NodeState state, Map<K, Entry> there, long nowMillis) {
    long sampled = nowMillis - state.ageMillis();
    Map<Resources, Integer> kinds = new LinkedHashMap<>();
    List<K> shown = new ArrayList<>();
    there.forEach(
        (key, entry) -> {
          if (sampled >= entry.sinceMillis() + visibleMillis) {
            shown.add(key);
          } else {
            kinds.merge(entry.request(), 1, Integer::sum);
          }
        });
    shown.forEach(this::remove);
    NodeState result = state;
    for (Map.Entry<Resources, Integer> kind : kinds.entrySet()) {
      result = result.withArrivals(kind.getKey(), kind.getValue());
    }
    return result;
  }
}
