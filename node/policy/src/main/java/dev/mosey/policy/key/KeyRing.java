package dev.mosey.policy.key;

import java.util.Collection;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The cluster keys of a node: normally one, or several during a key rotation. All nodes complete
 * each {@link Step} before any starts the next, so every node always accepts the key that any other
 * presents.
 *
 * <p>Keys are ordered by creation time, and a node never returns to an older one. Steps can
 * therefore be repeated, delayed, or restarted by another operator. Of two concurrent rotations,
 * the newer key wins.
 *
 * @param <K> the key type
 * @param presentedKey the key that this node presents
 * @param acceptedKeys the keys that this node accepts, including {@code presentedKey}
 */
public record KeyRing<K extends Comparable<K>>(K presentedKey, NavigableSet<K> acceptedKeys) {
  /** The steps of a key rotation, in order. */
  public enum Step {
    /** Accept the new key in addition to the current one. */
    ACCEPT,
    /** Present the new key, and still accept the old one. */
    SHOW,
    /** Stop accepting older keys. */
    KEEP
  }

  /** Copies the set. */
  public KeyRing {
    NavigableSet<K> keys = new TreeSet<>(acceptedKeys);
    keys.add(presentedKey);
    acceptedKeys = Collections.unmodifiableNavigableSet(keys);
  }

  /**
   * Returns the key ring after a rotation step.
   *
   * @throws IllegalStateException if the step is {@code ACCEPT} and a newer key is already
   *     presented
   */
  public KeyRing<K> apply(Step step, K key) {
    boolean isSuperseded = presentedKey.compareTo(key) > 0;
    if (step == Step.ACCEPT && isSuperseded) {
      throw new IllegalStateException("a newer cluster key is already in use");
    }
    NavigableSet<K> keys = new TreeSet<>(acceptedKeys);
    keys.add(key);
    return switch (step) {
      case ACCEPT -> new KeyRing<>(presentedKey, keys);
      case SHOW -> isSuperseded ? this : new KeyRing<>(key, keys);
      case KEEP -> new KeyRing<>(isSuperseded ? presentedKey : key, keys.tailSet(key, true));
    };
  }

  /**
   * Returns the new key of an unfinished rotation, if there is one.
   *
   * @param acceptedKeys the keys that each node accepts
   */
  public static <K extends Comparable<K>> Optional<K> pendingRotationKey(
      Collection<? extends Collection<K>> acceptedKeys) {
    NavigableSet<K> keys = new TreeSet<>();
    acceptedKeys.forEach(keys::addAll);
    return keys.size() > 1 ? Optional.of(keys.last()) : Optional.empty();
  }
}
