package dev.mosey.policy.place;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SequencedMap;
import java.util.function.Supplier;

/**
 * Divides a host's free capacity among the homes with pending work. Uses the same order as each
 * home's queue (priority, then lowest fair-share usage), so it does not matter where a job is
 * submitted. Not thread-safe.
 *
 * <p>A host cannot know whether a home's jobs fit. A home that leaves its share unused forfeits it:
 * the home may still use free capacity, but none is held for it.
 */
public final class HomeFairShare {
  /** How long capacity is held for the home that it was allocated to. */
  public static final long PATIENCE_MILLIS = 500;

  /** After this time, a home that forfeited its share competes again whenever capacity is freed. */
  static final long AGAIN_MILLIS = 30_000;

  private final NodeName self;
  private final BackfillReservation keeping;
  private Map<NodeName, Standing> standings = Map.of();
  private FreeCapacity before = FreeCapacity.NONE;

  /**
   * A home's demand for capacity.
   *
   * @param next the job that the home would start next
   * @param tasks the number of pending tasks
   * @param placed the cumulative number of tasks that this host has accepted from the home
   */
  public record Claim(NodeName home, NextJob next, long tasks, long placed) {}

  /**
   * The capacity offered to one home.
   *
   * @param slots the free slots
   * @param free the free resources
   * @param ahead the number of additional tasks that may be prefetched to wait for a slot
   * @param kept the host's reservation, or null
   */
  public record Share(int slots, Resources free, int ahead, KeptRoom kept) {
    private static Share of(BackfillReservation.Offer offer, int most) {
      int slots = Math.min(most, offer.slots());
      return new Share(
          slots, slots > 0 ? offer.free() : Resources.NONE, most - slots, offer.kept());
    }

    /** True if no capacity is offered outside the reservation. */
    public boolean isEmpty() {
      return slots + ahead == 0;
    }

    /** Returns the empty share that revokes this one. */
    public Share withdrawn() {
      return new Share(0, Resources.NONE, 0, kept);
    }
  }

  /**
   * The host's capacity, divided among homes.
   *
   * @param claimed the shares of the homes with pending work, in fair-share order
   * @param unclaimed the share for any other home, so that its first job starts without a round
   *     trip
   * @param held true if capacity is held for a home and must be divided again after the hold
   *     timeout
   */
  public record Division(SequencedMap<NodeName, Share> claimed, Share unclaimed, boolean held) {
    /** The allocation of a host that accepts no tasks. */
    public static final Division CLOSED =
        new Division(Collections.emptySortedMap(), new Share(0, Resources.NONE, 0, null), false);

    /** Returns the given home's share. */
    public Share of(NodeName home) {
      return claimed.getOrDefault(home, unclaimed);
    }
  }

  /** The state of a home, tracked while the home has pending work. */
  private static final class Standing {
    private Claim claim;
    private long servedMillis;

    /** The host's capacity when the home last got a share; null while the home waits for one. */
    private FreeCapacity offered;

    private long offeredMillis;
    private double used;
    private int dealt;

    private boolean hasPassed(long nowMillis) {
      return offered != null && nowMillis - offeredMillis >= PATIENCE_MILLIS;
    }
  }

  /**
   * Creates an instance that has not served any home yet.
   *
   * @param self the host
   * @param keeping the host's reservation state
   */
  public HomeFairShare(NodeName self, BackfillReservation keeping) {
    this.self = self;
    this.keeping = keeping;
  }

  /**
   * Divides the free capacity. Homes that outrank the reserved job are served first, and the other
   * homes share the capacity that the reservation leaves.
   *
   * @param running supplies the host's running tasks; called only if there is a reservation
   */
  public Division divide(
      FreeCapacity room,
      Supplier<List<BackfillReservation.Running>> running,
      List<Claim> claims,
      ClusterUsage use,
      long nowMillis) {
    keeping.see(room, use);
    List<Standing> all = standings(claims, room, use, nowMillis);
    List<Standing> waiting = all.stream().filter(home -> !home.hasPassed(nowMillis)).toList();
    SequencedMap<NodeName, Share> shares = new LinkedHashMap<>();
    BackfillReservation.Offer offer =
        new BackfillReservation.Offer(room.resources(), room.slots(), null);
    int most = room.slots() + room.ahead();
    RoomWish wish = keeping.first(nowMillis).orElse(null);
    if (wish != null) {
      List<Standing> sooner = waiting.stream().filter(home -> precedes(home, wish, use)).toList();
      int left = deal(sooner, room.slots());
      for (Standing home : sooner) {
        shares.put(home.claim.home(), Share.of(offer, home.dealt));
      }
      if (sooner.isEmpty()) {
        keeping.hasTurn(wish);
      }
      offer = BackfillReservation.offer(wish, room.resources(), left, running.get());
      most = offer.slots();
    }
    List<Standing> others =
        waiting.stream().filter(home -> !shares.containsKey(home.claim.home())).toList();
    int spare = deal(others, most);
    for (Standing home : others) {
      shares.put(home.claim.home(), Share.of(offer, home.dealt + spare));
    }
    for (Standing home : waiting) {
      home.offeredMillis = home.offered == null ? nowMillis : home.offeredMillis;
      home.offered = home.dealt > 0 ? room : null;
    }
    Share whole = Share.of(offer, most);
    // A home that forfeited may use the capacity left by the homes ranked above it.
    for (Standing home : all) {
      shares.putIfAbsent(home.claim.home(), Share.of(offer, most));
      most = Math.max(0, most - home.dealt);
    }
    boolean held = all.size() > 1 && waiting.stream().anyMatch(home -> home.dealt > 0);
    return new Division(shares, whole, held);
  }

  /** Updates the states of the claiming homes and returns them in fair-share order. */
  private List<Standing> standings(
      List<Claim> claims, FreeCapacity room, ClusterUsage use, long nowMillis) {
    Map<NodeName, Standing> next = new HashMap<>();
    for (Claim claim : claims) {
      Standing home = standings.getOrDefault(claim.home(), new Standing());
      if (home.claim != null && home.claim.placed() != claim.placed()) {
        home.servedMillis = nowMillis;
        home.offered = null;
      } else if (home.hasPassed(nowMillis)) {
        boolean longAgo = nowMillis - home.offeredMillis >= AGAIN_MILLIS;
        home.offered = room.exceeds(longAgo ? before : home.offered) ? null : home.offered;
      }
      home.claim = claim;
      home.used = use.of(claim.next().user());
      home.dealt = 0;
      next.put(claim.home(), home);
    }
    standings = next;
    before = room;
    return next.values().stream().sorted(order()).toList();
  }

  /** Ties go to the least recently served home, then by a hash that differs between hosts. */
  private Comparator<Standing> order() {
    return Comparator.comparingInt((Standing home) -> home.claim.next().priority())
        .thenComparingDouble(home -> home.used + ClusterUsage.BEGUN_SECONDS * home.dealt)
        .thenComparingLong(home -> home.servedMillis)
        .thenComparingInt(home -> Integer.reverse(home.claim.home().hashCode() ^ self.hashCode()));
  }

  private boolean precedes(Standing home, RoomWish wish, ClusterUsage use) {
    int priority = home.claim.next().priority();
    boolean usedLess = home.used < use.of(wish.user()) && !keeping.isPromised(wish);
    return !home.claim.home().equals(wish.job().home())
        && (priority < wish.priority() || priority == wish.priority() && usedLess);
  }

  /** Allocates slots one at a time in fair-share order and returns the number left over. */
  private int deal(List<Standing> homes, int slots) {
    PriorityQueue<Standing> line = new PriorityQueue<>(order());
    line.addAll(homes);
    int left = slots;
    for (; left > 0 && !line.isEmpty(); left--) {
      Standing next = line.remove();
      if (++next.dealt < next.claim.tasks()) {
        line.add(next);
      }
    }
    return left;
  }
}
