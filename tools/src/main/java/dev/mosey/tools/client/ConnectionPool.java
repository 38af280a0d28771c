package dev.mosey.tools.client;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Connections over which another command may go on: commands that come one after the other through
 * the tools' server spare their node most of the work that it has with a new one.
 */
final class ConnectionPool {
  /** Those of this process. */
  static final ConnectionPool SHARED = new ConnectionPool(System::nanoTime);

  /** A node closes them later than that: {@code pekko.http.server.idle-timeout}. */
  private static final long LONGEST_NANOS = 30_000_000_000L;

  private static final int EACH_MOST = 8;

  /** Who is asked, and by which token: for another one the node would have to prove itself anew. */
  private record To(Endpoint address, String token) {}

  private record Idle(HttpConnection connection, long sinceNanos) {}

  private final LongSupplier nanoTime;
  private final Map<To, Deque<Idle>> idle = new HashMap<>();

  ConnectionPool(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** One that was kept, which the node may have closed since; null when there is none. */
  synchronized HttpConnection take(Endpoint endpoint, String token) {
    closeOld();
    Deque<Idle> kept = idle.get(new To(endpoint.address(), token));
    return kept == null || kept.isEmpty() ? null : kept.pop().connection();
  }

  /** Keeps it, if it is fit for another request and there are not many already; else closes it. */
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
