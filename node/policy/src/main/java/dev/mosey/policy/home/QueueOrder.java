package dev.mosey.policy.home;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.load.Loads;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * An ordered index of the jobs that can start a task. The index is derived from the jobs and never
 * stored. Jobs with a future begin time are kept separately, so that queue scans skip them.
 */
final class QueueOrder {
  private final TreeMap<Integer, Map<String, TreeSet<Place>>> byPriority = new TreeMap<>();
  private final TreeSet<Place> timed =
      new TreeSet<>(
          Comparator.comparingLong((Place place) -> place.job.spec().beginMillis())
              .thenComparingLong(place -> place.job.number()));

  /** A queued job, with the priority and rank that it had when inserted. */
  static final class Place implements Comparable<Place> {
    private final Job job;
    private final int priority;
    private final long rank;
    private boolean isTimed;

    private Place(Job job) {
      this.job = job;
      this.priority = job.priority();
      this.rank = job.rank();
    }

    @Override
    public int compareTo(Place other) {
      int byRank = Long.compare(rank, other.rank);
      return byRank != 0 ? byRank : Long.compare(job.number(), other.job.number());
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Place that && compareTo(that) == 0;
    }

    @Override
    public int hashCode() {
      return Long.hashCode(job.number());
    }
  }

  /** True if the job has a begin time and has not been told to run now. */
  static boolean waitsForItsTime(Job job) {
    return job.spec().beginMillis() > 0 && !job.runsNow();
  }

  /** Inserts, repositions or removes the job to match its current state. */
  void update(Job job) {
    boolean wanted = !job.isHeld() && job.startable() > 0;
    Place old = job.place;
    boolean same = old != null && old.priority == job.priority() && old.rank == job.rank();
    if (wanted && same) {
      return;
    }
    remove(job);
    if (wanted) {
      Place place = new Place(job);
      job.place = place;
      if (waitsForItsTime(job)) {
        place.isTimed = true;
        timed.add(place);
      } else {
        enter(place);
      }
    }
  }

  void remove(Job job) {
    Place place = job.place;
    if (place == null) {
      return;
    }
    job.place = null;
    if (place.isTimed) {
      timed.remove(place);
      return;
    }
    Map<String, TreeSet<Place>> users = byPriority.get(place.priority);
    TreeSet<Place> places = users.get(job.spec().user());
    places.remove(place);
    if (places.isEmpty()) {
      users.remove(job.spec().user());
      if (users.isEmpty()) {
        byPriority.remove(place.priority);
      }
    }
  }

  private void enter(Place place) {
    byPriority
        .computeIfAbsent(place.priority, p -> new TreeMap<>())
        .computeIfAbsent(place.job.spec().user(), u -> new TreeSet<>())
        .add(place);
  }

  /** True if no job can start a task now. */
  boolean isEmpty() {
    return byPriority.isEmpty();
  }

  /** Enqueues the jobs whose begin time has been reached. */
  void timeIs(long epochMillis) {
    while (!timed.isEmpty() && timed.first().job.spec().beginMillis() <= epochMillis) {
      Place place = timed.pollFirst();
      place.isTimed = false;
      enter(place);
    }
  }

  /** A cursor over the jobs of one user at one priority. */
  private static final class Line implements Comparable<Line> {
    private final String user;
    private final Iterator<Place> places;
    private Place next;
    private double used;

    private Line(String user, Set<Place> places, double used) {
      this.user = user;
      this.places = places.iterator();
      this.next = this.places.next();
      this.used = used;
    }

    /** Returns the next job, and adds its demand to the user's fair-share weight. */
    private Job take() {
      Job job = next.job;
      used += ClusterUsage.BEGUN_SECONDS * job.startable() * Loads.demand(job.spec().resources());
      next = places.hasNext() ? places.next() : null;
      return job;
    }

    @Override
    public int compareTo(Line other) {
      int result = Double.compare(used, other.used);
      return result != 0 ? result : next.compareTo(other.next);
    }

    @Override
    public boolean equals(Object other) {
      return this == other;
    }

    @Override
    public int hashCode() {
      return System.identityHashCode(this);
    }
  }

  /**
   * Visits jobs in scheduling order until the visitor returns false. Within a priority, the user
   * with the lowest weight goes next, counting the jobs already visited. Rank breaks ties.
   *
   * @param used each user's fair-share weight
   */
  void walk(ToDoubleFunction<String> used, Predicate<Job> visitor) {
    walk(used, user -> true, visitor);
  }

  /**
   * Visits the jobs of selected users in scheduling order.
   *
   * @param wanted returns false to skip a user's remaining jobs
   */
  void walk(ToDoubleFunction<String> used, Predicate<String> wanted, Predicate<Job> visitor) {
    for (Map<String, TreeSet<Place>> users : byPriority.values()) {
      PriorityQueue<Line> lines = new PriorityQueue<>();
      users.forEach((user, places) -> lines.add(new Line(user, places, used.applyAsDouble(user))));
      while (!lines.isEmpty()) {
        Line line = lines.remove();
        if (!wanted.test(line.user)) {
          continue;
        }
        if (!visitor.test(line.take())) {
          return;
        }
        if (line.next != null) {
          lines.add(line);
        }
      }
    }
  }

  /** Returns the first jobs of each user at each priority. */
  Stream<Job> firsts(int most) {
    return byPriority.values().stream()
        .flatMap(users -> users.values().stream())
        .flatMap(places -> places.stream().limit(most))
        .map(place -> place.job);
  }
}
