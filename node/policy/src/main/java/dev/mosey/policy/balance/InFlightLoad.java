package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Tracks tasks that were sent to other nodes but do not appear in their load reports yet, so that
 * each decision accounts for the previous ones. MOSIX's best-node search uses load constraints for
 * the same purpose. An entry counts until a report is recent enough to include the task, or until
 * the entry expires. Bounded and not thread-safe.
 *
 * @param <K> the key that identifies an in-flight task
 */
public final class InFlightLoad<K> {
  private final long reportDelayMillis;
  private final long expiryMillis;
  private final int entriesMax;
  private final Map<K, Entry> entries = new LinkedHashMap<>();

  /** The entries indexed by target, so that a query for a few nodes needs no full scan. */
  private final Map<NodeName, Map<K, Entry>> byTarget = new HashMap<>();

  private record Entry(
      NodeName target, Resources request, double undeclaredDemand, long sentAtMillis) {}

  /**
   * Creates an empty tracker.
   *
   * @param reportDelayMillis the maximum delay until an arrival appears in the target's report
   * @param expiryMillis the age at which an entry expires unconditionally
   * @param entriesMax the maximum number of entries; the oldest are evicted
   */
  public InFlightLoad(long reportDelayMillis, long expiryMillis, int entriesMax) {
    this.reportDelayMillis = reportDelayMillis;
    this.expiryMillis = expiryMillis;
    this.entriesMax = entriesMax;
  }

  /** Records that a task was sent to a node. Timestamps must not decrease. */
  public void add(K key, NodeName target, Resources request, long nowMillis) {
    add(key, new Entry(target, request, 0, nowMillis), nowMillis);
  }

  /** Records a migrating task, whose real demand is known. */
  public void add(K key, BalanceDecision.Departure departure, long nowMillis) {
    add(
        key,
        new Entry(departure.target(), departure.request(), departure.undeclaredDemand(), nowMillis),
        nowMillis);
  }

  private void add(K key, Entry entry, long nowMillis) {
    remove(key);
    entries.put(key, entry);
    byTarget.computeIfAbsent(entry.target(), _ -> new LinkedHashMap<>()).put(key, entry);
    trim(nowMillis);
  }

  /** Evicts excess and expired entries, oldest first. */
  private void trim(long nowMillis) {
    Iterator<Map.Entry<K, Entry>> iterator = entries.entrySet().iterator();
    while (iterator.hasNext()) {
      Map.Entry<K, Entry> entry = iterator.next();
      if (entries.size() <= entriesMax
          && nowMillis - entry.getValue().sentAtMillis() <= expiryMillis) {
        return;
      }
      iterator.remove();
      removeFromIndex(entry.getKey(), entry.getValue().target());
    }
  }

  private void removeFromIndex(K key, NodeName target) {
    Map<K, Entry> targetEntries = byTarget.get(target);
    targetEntries.remove(key);
    if (targetEntries.isEmpty()) {
      byTarget.remove(target);
    }
  }

  /** Stops counting a task, for example because it will not arrive. */
  public void remove(K key) {
    Entry entry = entries.remove(key);
    if (entry != null) {
      removeFromIndex(key, entry.target());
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
  public Map<NodeName, NodeState> applyTo(Map<NodeName, NodeState> states, long nowMillis) {
    trim(nowMillis);
    if (entries.isEmpty()) {
      return states;
    }
    Map<NodeName, NodeState> result = new HashMap<>(states);
    for (Map.Entry<NodeName, NodeState> state : result.entrySet()) {
      Map<K, Entry> targetEntries = byTarget.get(state.getKey());
      if (targetEntries != null) {
        state.setValue(applyTo(state.getValue(), targetEntries, nowMillis));
      }
    }
    return result;
  }

  private NodeState applyTo(NodeState state, Map<K, Entry> targetEntries, long nowMillis) {
    long sampledAtMillis = nowMillis - state.ageMillis();
    List<Resources> requests = new ArrayList<>();
    List<K> reportedKeys = new ArrayList<>();
    targetEntries.forEach((key, entry) -> {
      if (sampledAtMillis >= entry.sentAtMillis() + reportDelayMillis) {
        reportedKeys.add(key);
      } else {
        requests.add(entry.request());
      }
    });
    reportedKeys.forEach(this::remove);
    double undeclaredDemand = 0;
    for (Entry entry : targetEntries.values()) {
      undeclaredDemand += entry.undeclaredDemand();
    }
    // Consecutive tasks of an array share one request, so they are added in one step.
    NodeState result = state.withLoad(state.load() + undeclaredDemand * state.loadPerTask());
    int start = 0;
    for (int end = 1; end <= requests.size(); end++) {
      if (end == requests.size() || !Objects.equals(requests.get(start), requests.get(end))) {
        result = result.withArrivals(requests.get(start), end - start);
        start = end;
      }
    }
    return result;
  }
}
