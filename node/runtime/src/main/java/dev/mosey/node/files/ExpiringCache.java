package dev.mosey.node.files;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** A bounded, thread-safe map whose entries expire a fixed time after they were added. */
final class ExpiringCache<K, V> {
  private static final int ENTRIES_MAX = 4_096;

  private record Entry<V>(V value, long expiresAtMillis) {}

  private final LinkedHashMap<K, Entry<V>> entries = new LinkedHashMap<>();
  private final long lifetimeMillis;
  private final LongSupplier clock;

  ExpiringCache(Duration lifetime, LongSupplier clock) {
    this.lifetimeMillis = lifetime.toMillis();
    this.clock = clock;
  }

  /** Returns null if the key is absent or has expired. */
  synchronized V get(K key) {
    Entry<V> entry = entries.get(key);
    return entry == null || entry.expiresAtMillis() <= clock.getAsLong() ? null : entry.value();
  }

  synchronized void put(K key, V value) {
    entries.putLast(key, new Entry<>(value, clock.getAsLong() + lifetimeMillis));
    if (entries.size() > ENTRIES_MAX) {
      entries.pollFirstEntry();
    }
  }

  /** The supplier runs under the cache's lock and must not block. */
  synchronized V getOrAdd(K key, Supplier<V> supplier) {
    V value = get(key);
    if (value == null) {
      value = supplier.get();
      put(key, value);
    }
    return value;
  }
}
