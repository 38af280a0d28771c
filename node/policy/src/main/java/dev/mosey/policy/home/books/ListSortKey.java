package dev.mosey.policy.home.books;

import java.util.Comparator;

/**
 * The sort key of a job in lists. Running jobs come first, oldest first, followed by pending jobs
 * by priority and rank. Fair share is not part of the key, because it changes constantly.
 */
public interface ListSortKey {
  /** The order in which jobs are listed. */
  Comparator<ListSortKey> ORDER =
      (first, second) -> {
        if (first.isRunning() != second.isRunning()) {
          return first.isRunning() ? -1 : 1;
        }
        int result = 0;
        if (!first.isRunning()) {
          result = Integer.compare(first.priority(), second.priority());
          result = result != 0 ? result : Long.compare(first.rank(), second.rank());
        }
        return result != 0 ? result : Long.compare(first.number(), second.number());
      };

  /** True if any task of the job is placed on a host. */
  boolean isRunning();

  /** Returns the priority. Lower values start sooner. */
  int priority();

  /** Returns the rank within the priority. Lower values start sooner. */
  long rank();

  /** Returns the job number at its home. */
  long number();
}
