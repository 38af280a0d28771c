package dev.mosey.policy.key;

import java.util.Collection;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The keys that a node goes by: one, or several while the cluster's key is being changed. It is
 * changed in {@link Step}s, each of which all nodes take before any takes the next. So every node
 * accepts what any other shows, at every moment.
 *
 * <p>Of two keys the one that was made later is the greater, and a node never goes back to a lesser
 * one. Therefore steps may be repeated, come late, be cut off and begun again by somebody else, and
 * two changes at once do no harm: the later key remains.
 *
 * @param <K> a key
 * @param shown what this node shows to others
 * @param accepted what others may show to it, {@code shown} among them
 */
public record KeyRing<K extends Comparable<K>>(K shown, NavigableSet<K> accepted) {
  /** What all nodes do with a new key, one step after the other. */
  public enum Step {
    /** Accept it beside their own. */
    ACCEPT,
    /** Show it; the one before is still accepted. */
    SHOW,
    /** Accept nothing that is older. */
    KEEP
  }

  /** Copies the set. */
  public KeyRing {
    NavigableSet<K> all = new TreeSet<>(accepted);
    all.add(shown);
    accepted = Collections.unmodifiableNavigableSet(all);
  }

  /**
   * The ring after a step with this key.
   *
   * @throws IllegalStateException when the key is to be accepted, and a later one is shown already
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
   * The key of a change that was begun and not finished, if there is one.
   *
   * @param accepted by each node
   */
  public static <K extends Comparable<K>> Optional<K> begun(
      Collection<? extends Collection<K>> accepted) {
    NavigableSet<K> all = new TreeSet<>();
    accepted.forEach(all::addAll);
    return all.size() > 1 ? Optional.of(all.last()) : Optional.empty();
  }
}
