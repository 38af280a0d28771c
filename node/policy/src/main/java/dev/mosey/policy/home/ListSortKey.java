package dev.mosey.policy.home;

import java.util.Comparator;

/**
 * Where a job stands in a list: what runs comes first, the oldest before the others; then what
 * waits, by priority and rank. Whose turn it is changes all the time, and so is no part of it.
 */
public interface ListSortKey {
  /** The order of lists. */
  Comparator<ListSortKey> ORDER =
      (one, other) -> {
        if (one.isRunning() != other.isRunning()) {
          return one.isRunning() ? -1 : 1;
        }
        int result = 0;
        if (!one.isRunning()) {
          result = Integer.compare(one.priority(), other.priority());
          result = result != 0 ? result : Long.compare(one.rank(), other.rank());
        }
        return result != 0 ? result : Long.compare(one.number(), other.number());
      };

  /** Whether a task of it is with a host. */
  boolean isRunning();

  /** Its priority; lower = sooner. */
  int priority();

  /** Its rank within the priority; lower = sooner. */
  long rank();

  /** Its number at its home. */
  long number();
}
