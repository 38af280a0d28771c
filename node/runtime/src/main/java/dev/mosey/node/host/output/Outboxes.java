package dev.mosey.node.host.output;

import dev.mosey.protocol.id.ProcessId;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;

/**
 * The outboxes of a host's guests, which stay readable after the guests' actors have stopped.
 * Thread-safe.
 */
public final class Outboxes {
  private record Key(ProcessId id, int incarnation) {}

  private final Map<Key, Outbox> byAttempt = new ConcurrentHashMap<>();

  public void add(ProcessId id, int incarnation, Outbox outbox) {
    byAttempt.put(new Key(id, incarnation), outbox);
  }

  public Optional<Outbox> find(ProcessId id, int incarnation) {
    return Optional.ofNullable(byAttempt.get(new Key(id, incarnation)));
  }

  /** Drops the outboxes of attempts that the host no longer has. */
  public void retain(BiPredicate<ProcessId, Integer> isPresent) {
    byAttempt.keySet().removeIf(key -> !isPresent.test(key.id(), key.incarnation()));
  }
}
