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
  private static final long IDLE_TIMEOUT_NANOS = 30_000_000_000L;

  private static final int IDLE_PER_KEY_MAX = 24;

  /** The token is part of the key because the node must be verified again for a different token. */
  private record PoolKey(Endpoint address, String token) {}

  private record IdleConnection(HttpConnection connection, long idleSinceNanos) {}

  private final LongSupplier nanoTime;
  private final Map<PoolKey, Deque<IdleConnection>> idleByKey = new HashMap<>();

  ConnectionPool(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Returns an idle connection, which the node may have closed in the meantime, or null. */
  synchronized HttpConnection take(Endpoint endpoint, String token) {
    closeExpired();
    Deque<IdleConnection> connections = idleByKey.get(new PoolKey(endpoint.address(), token));
    return connections == null || connections.isEmpty() ? null : connections.pop().connection();
  }

  /** Returns a connection to the pool, or closes it if it is not reusable or the pool is full. */
  synchronized void release(HttpConnection connection, String token) {
    closeExpired();
    Deque<IdleConnection> connections =
        idleByKey.computeIfAbsent(
            new PoolKey(connection.endpoint(), token), key -> new ArrayDeque<>());
    if (connection.isReusable() && connections.size() < IDLE_PER_KEY_MAX) {
      connections.push(new IdleConnection(connection, nanoTime.getAsLong()));
    } else {
      connection.close();
    }
  }

  private void closeExpired() {
    long now = nanoTime.getAsLong();
    for (Deque<IdleConnection> connections : idleByKey.values()) {
      while (!connections.isEmpty()
          && now - connections.peekLast().idleSinceNanos() > IDLE_TIMEOUT_NANOS) {
        connections.removeLast().connection().close();
      }
    }
    idleByKey.values().removeIf(Deque::isEmpty);
  }
}
