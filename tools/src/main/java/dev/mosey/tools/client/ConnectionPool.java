package dev.mosey.tools.client;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Keeps idle connections so that consecutive commands in the resident tool server can reuse them.
 * This saves the node the cost of setting up a connection for each command.
 */
final class ConnectionPool {
  /** The process-wide pool. */
  static final ConnectionPool SHARED = new ConnectionPool(System::nanoTime);

  /** Shorter than the node's {@code pekko.http.server.idle-timeout}. */
  private static final long LONGEST_NANOS = 30_000_000_000L;

  private static final int EACH_MOST = 8;

  /** The token is part of the key because the node must be verified again for a different token. */
  private record To(Endpoint address, String token) {}

  private record Idle(HttpConnection connection, long sinceNanos) {}

  private final LongSupplier nanoTime;
  private final Map<To, Deque<Idle>> idle = new HashMap<>();

  ConnectionPool(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Returns an idle connection, which the node may have closed in the meantime, or null. */
  synchronized HttpConnection take(Endpoint endpoint, String token) {
    closeOld();
    Deque<Idle> kept = idle.get(new To(endpoint.address(), token));
    return kept == null || kept.isEmpty() ? null : kept.pop().connection();
  }

  /** Returns a connection to the pool, or closes it if it is not reusable or the pool is full. */
  synchronized void keep(HttpConnection connection, String token) {
    closeOld();
    Deque<Idle> kept =
        idle.computeIfAbsent(new To(connection.to(), token), none -> new ArrayDeque<>());
    if (connection.usable() && kept.size() < EACH_MOST) {
      kept.push(new Idle(connection, nanoTime.getAsLong()));
    } else {
      connection.close();
    }
  }

  private void closeOld() {
    long now = nanoTime.getAsLong();
    for (Deque<Idle> kept : idle.values()) {
      while (!kept.isEmpty() && now - kept.peekLast().sinceNanos() > LONGEST_NANOS) {
        kept.removeLast().connection().close();
      }
    }
    idle.values().removeIf(Deque::isEmpty);
  }
}
