package dev.mosey.policy.place;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.RoomWish;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Decides for which job a host reserves capacity. Each home may request a reservation for its first
 * job that fits nowhere. The host grants one at a time, ordered by priority, then lowest fair-share
 * usage, then longest wait. Once freed capacity is held idle for a job, the reservation is
 * committed: no job of equal priority displaces it before it starts. Not thread-safe.
 */
public final class BackfillReservation {
  private final long lapseMillis;
  private final Map<NodeName, Wished> wishes = new TreeMap<>();
  private ClusterUsage use = ClusterUsage.NONE;
  private FreeCapacity room = FreeCapacity.NONE;
  private boolean grown;
  private RoomWish promised;

  private record Wished(RoomWish wish, long atMillis) {
    long waitsSinceMillis() {
      return atMillis - wish.waitedMillis();
    }
  }

  /**
   * Creates an instance without reservation requests.
   *
   * @param lapseMillis the time after which a request expires unless it is renewed
   */
  public BackfillReservation(long lapseMillis) {
    this.lapseMillis = lapseMillis;
  }

  /**
   * Sets or withdraws a home's reservation request.
   *
   * @param wish the request, or null to withdraw it
   * @return true if the job that holds the reservation has changed
   */
  public boolean wish(NodeName home, RoomWish wish, long nowMillis) {
    Optional<RoomWish> before = first(nowMillis);
    if (wish == null) {
      wishes.remove(home);
    } else {
      wishes.put(home, new Wished(wish, nowMillis));
    }
    return !first(nowMillis).map(RoomWish::job).equals(before.map(RoomWish::job));
  }

  /** Returns the request that currently holds the reservation. */
  public Optional<RoomWish> first(long nowMillis) {
    wishes.values().removeIf(wished -> nowMillis - wished.atMillis() > lapseMillis);
    return wishes.values().stream()
        .min(
            Comparator.comparingInt((Wished wished) -> wished.wish().priority())
                .thenComparing(wished -> !isPromised(wished.wish()))
                .thenComparingDouble(wished -> use.of(wished.wish().user()))
                .thenComparingLong(Wished::waitsSinceMillis)
                .thenComparing(wished -> wished.wish().job().toString()))
        .map(
            wished ->
                new RoomWish(
                    wished.wish().job(),
                    wished.wish().request(),
                    wished.wish().priority(),
                    nowMillis - wished.waitsSinceMillis(),
                    wished.wish().user()));
  }

  /**
   * Updates free capacity and usage. A commitment ends when the job fitted and capacity was then
   * used.
   */
  void see(FreeCapacity now, ClusterUsage useNow) {
    if (promised != null && room.takes(promised.request()) && room.exceeds(now)) {
      promised = null;
    }
    grown = now.exceeds(room) || grown && !room.exceeds(now);
    room = now;
    use = useNow;
  }

  /**
   * Called when no home outranks the request. Commits to it if capacity has grown but is still too
   * small.
   */
  void hasTurn(RoomWish wish) {
    if (grown && !room.takes(wish.request())) {
      promised = wish;
    }
  }

  boolean isPromised(RoomWish wish) {
    return promised != null && promised.job().equals(wish.job());
  }

  /**
   * A task that runs on the host.
   *
   * @param request the task's reserved resources
   * @param endsInMillis the time until the task's time limit terminates it, or {@link
   *     KeptRoom#UNKNOWN} if it has no limit
   */
  public record Running(Resources request, long endsInMillis) {
    /**
     * Describes a task that arrived at the given time. Both times must come from the same clock.
     */
    public static Running of(JobSpec spec, long cameAtMillis, long nowMillis) {
      long limit = spec.timeLimitMillis();
      long end = cameAtMillis + limit + spec.graceMillis();
      return new Running(
          spec.resources(), limit == 0 ? KeptRoom.UNKNOWN : Math.max(0, end - nowMillis));
    }
  }

  /**
   * The capacity that the host offers to any job, outside the reservation.
   *
   * @param free the offered resources
   * @param slots the offered slots
   * @param kept the reservation
   */
  public record Offer(Resources free, int slots, KeptRoom kept) {
    /**
     * True if a task that fits on the host may backfill: it either fits outside the reservation or
     * finishes before the reserved job starts.
     */
    public boolean leaves(JobSpec spec) {
      return slots > 0 && spec.resources().fits(free) || OfferedCapacity.isOverBefore(kept, spec);
    }
  }

  /**
   * Computes the capacity that other jobs may use indefinitely without delaying the reserved job.
   * If time limits determine when that job can start, this is the capacity left over at that time.
   * Otherwise, every resource that the job is still short of is reserved entirely.
   */
  public static Offer offer(RoomWish wish, Resources free, int slots, List<Running> running) {
    Resources request = wish.request().withoutLabels();
    Iterator<Running> ends =
        running.stream()
            .filter(one -> one.endsInMillis() != KeptRoom.UNKNOWN)
            .sorted(Comparator.comparingLong(Running::endsInMillis))
            .iterator();
    Resources then = free;
    int slotsThen = slots;
    long startsIn = 0;
    while (slotsThen < 1 || !request.fits(then)) {
      if (!ends.hasNext()) {
        startsIn = KeptRoom.UNKNOWN;
        then = free;
        slotsThen = slots;
        break;
      }
      Running next = ends.next();
      then = then.plus(next.request());
      slotsThen++;
      startsIn = next.endsInMillis();
    }
    return new Offer(
        free.least(then.minus(request)),
        Math.max(0, Math.min(slots, slotsThen - 1)),
        new KeptRoom(wish.job(), wish.waitedMillis(), free, slots, startsIn));
  }
}
