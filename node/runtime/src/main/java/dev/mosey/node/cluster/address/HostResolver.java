package dev.mosey.node.cluster.address;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.Security;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Resolves host names in the background, because a lookup can block for many seconds while the
 * network is down. Thread-safe.
 */
public final class HostResolver {
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(5);

  /** Platform threads, because a native lookup would pin a virtual thread's carrier. */
  private final Executor executor =
      Executors.newCachedThreadPool(Thread.ofPlatform().name("host-resolver").daemon().factory());

  private final Map<String, Lookup> lookups = new ConcurrentHashMap<>();

  private record Lookup(
      long startNanos, Optional<String> previous, CompletableFuture<Optional<String>> result) {
    Optional<String> latest() {
      return result.getNow(previous);
    }

    boolean isStale() {
      return result.isDone() && System.nanoTime() - startNanos > REFRESH_INTERVAL.toNanos();
    }
  }

  /** Shortens the JVM's and Pekko's DNS caches from 30 s. Call this before the first lookup. */
  public static void limitCaching() {
    String seconds = Long.toString(REFRESH_INTERVAL.toSeconds());
    Security.setProperty("networkaddress.cache.ttl", seconds);
    Security.setProperty("networkaddress.cache.negative.ttl", seconds);
  }

  /** Returns the latest known IP address of a host without blocking. Omits loopback addresses. */
  Optional<String> resolve(String host) {
    try {
      return unlessLoopback(InetAddress.ofLiteral(host));
    } catch (IllegalArgumentException isName) {
      return lookups.compute(host, this::refresh).latest();
    }
  }

  /** Starts to resolve a host, and waits a limited time for the result. */
  void prefetch(String host, Duration timeout) {
    lookups
        .compute(host, this::refresh)
        .result()
        .copy()
        .completeOnTimeout(Optional.empty(), timeout.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  private Lookup refresh(String host, Lookup last) {
    if (last != null && !last.isStale()) {
      return last;
    }
    return new Lookup(
        System.nanoTime(),
        last == null ? Optional.empty() : last.latest(),
        CompletableFuture.supplyAsync(() -> lookUp(host), executor));
  }

  private static Optional<String> lookUp(String host) {
    try {
      return unlessLoopback(InetAddress.getByName(host));
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
  }

  private static Optional<String> unlessLoopback(InetAddress address) {
    return address.isLoopbackAddress() ? Optional.empty() : Optional.of(Interfaces.format(address));
  }
}
