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
 * @param shown the key that this node presents
 * @param accepted the keys that this node accepts, including {@code shown}
 */
public record KeyRing<K extends Comparable<K>>(K shown, NavigableSet<K> accepted) {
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
    NavigableSet<K> all = new TreeSet<>(accepted);
    all.add(shown);
    accepted = Collections.unmodifiableNavigableSet(all);
  }

  /**
   * Returns the key ring after a rotation step.
   *
   * @throws IllegalStateException if the step is {@code ACCEPT} and a newer key is already
   *     presented
   */
  public KeyRing<K> after(Step step, K key) {
    boolean isPast = shown.compareTo(key) > 0;
    if (step == Step.ACCEPT && isPast) {
      throw new IllegalStateException("a newer cluster key is already in use");
    }
    NavigableSet<K> all = new TreeSet<>(accepted);
    all.add(key);
    return switch (step) {
      case ACCEPT -> new KeyRing<>(shown, all);
      case SHOW -> isPast ? this : new KeyRing<>(key, all);
      case KEEP -> new KeyRing<>(isPast ? shown : key, all.tailSet(key, true));
    };
  }

  /**
   * Returns the new key of an unfinished rotation, if there is one.
   *
   * @param accepted the keys that each node accepts
   */
  public static <K extends Comparable<K>> Optional<K> begun(
      Collection<? extends Collection<K>> accepted) {
    NavigableSet<K> all = new TreeSet<>();
    accepted.forEach(all::addAll);
    return all.size() > 1 ? Optional.of(all.last()) : Optional.empty();
  }
}
