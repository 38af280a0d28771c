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
 * For whom a host keeps room. Each home may wish it for the first of its jobs that fits nowhere;
 * room is kept for one of them at a time, the most urgent, of these for the user who has used
 * least, then for who has waited longest. Once room that became free stands idle for a job, it is
 * promised: nothing of equal priority takes its place until it has begun. Not for several threads.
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
   * Nobody wishes any.
   *
   * @param lapseMillis after this a wish that was not repeated counts no more
   */
  public BackfillReservation(long lapseMillis) {
    this.lapseMillis = lapseMillis;
  }

  /**
   * A home says what it wishes from now on.
   *
   * @param wish null for nothing
   * @return whether room is kept for another job now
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

  /** For what room is kept now. */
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

  /** How things are now. A promise ends when the room was there and has been taken. */
  void see(FreeCapacity now, ClusterUsage useNow) {
    if (promised != null && room.takes(promised.request()) && room.exceeds(now)) {
      promised = null;
    }
    grown = now.exceeds(room) || grown && !room.exceeds(now);
    room = now;
    use = useNow;
  }

  /** Nobody comes before this wish. */
  void hasTurn(RoomWish wish) {
    if (grown && !room.takes(wish.request())) {
      promised = wish;
    }
  }

  boolean isPromised(RoomWish wish) {
    return promised != null && promised.job().equals(wish.job());
  }

  /**
   * One that runs on the host.
   *
   * @param request what it has reserved
   * @param endsInMillis when its time limit ends it; {@link KeptRoom#UNKNOWN} when it has none
   */
  public record Running(Resources request, long endsInMillis) {
    /** One that came to the host then; both times on the same clock. */
    public static Running of(JobSpec spec, long cameAtMillis, long nowMillis) {
      long limit = spec.timeLimitMillis();
      long end = cameAtMillis + limit + spec.graceMillis();
      return new Running(
          spec.resources(), limit == 0 ? KeptRoom.UNKNOWN : Math.max(0, end - nowMillis));
    }
  }

  /**
   * What the host offers to all, beside what it keeps.
   *
   * @param free resources
   * @param slots processes more
   * @param kept the rest, and for whom
   */
  public record Offer(Resources free, int slots, KeptRoom kept) {
    /**
     * Whether one more may come, for which there is room in all: it fits beside what is kept, or
     * has ended before that is needed.
     */
    public boolean leaves(JobSpec spec) {
      return slots > 0 && spec.resources().fits(free) || OfferedCapacity.isOverBefore(kept, spec);
    }
  }

  /**
   * What a job leaves over for which room is kept: what may be taken for any time without that it
   * starts later. Where time limits say when there is room for it, that is all that is left then.
   * Else every resource of which it still lacks some is kept whole.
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
