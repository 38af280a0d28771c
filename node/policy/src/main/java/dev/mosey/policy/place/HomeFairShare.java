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
 * How a host divides its free room among the homes where work waits: by the rule of each home's own
 * queue, priority first and then the user who has used least. So it does not matter where somebody
 * submits. Not for several threads.
 *
 * <p>A host can't know whether a home's jobs fit there. A home that leaves its turn unused has
 * passed: it may still take what is free, but nothing is held back for it.
 */
public final class HomeFairShare {
  /** For so long room is held back for the home whose turn it is. */
  public static final long PATIENCE_MILLIS = 500;

  /** After this a home that has passed has a turn again, when room becomes free. */
  static final long AGAIN_MILLIS = 30_000;

  private final NodeName self;
  private final BackfillReservation keeping;
  private Map<NodeName, Standing> standings = Map.of();
  private FreeCapacity before = FreeCapacity.NONE;

  /**
   * A home where work waits.
   *
   * @param home which
   * @param next what it would start
   * @param tasks how many wait there
   * @param placed how many of its tasks this host has ever accepted
   */
  public record Claim(NodeName home, NextJob next, long tasks, long placed) {}

  /**
   * What one home may place.
   *
   * @param slots processes more
   * @param free resources
   * @param ahead processes beyond that, which wait for others to end
   * @param kept what is kept beside that for one job, or null
   */
  public record Share(int slots, Resources free, int ahead, KeptRoom kept) {
    private static Share of(BackfillReservation.Offer offer, int most) {
      int slots = Math.min(most, offer.slots());
      return new Share(
          slots, slots > 0 ? offer.free() : Resources.NONE, most - slots, offer.kept());
    }

    /** Whether nothing is offered beside what is kept. */
    public boolean isEmpty() {
      return slots + ahead == 0;
    }

    /** What takes this offer back. */
    public Share withdrawn() {
      return new Share(0, Resources.NONE, 0, kept);
    }
  }

  /**
   * The room, divided.
   *
   * @param claimed by home where work waits, in the order of their turns
   * @param unclaimed for any other home, so that a first job starts without a round trip
   * @param held whether room is held back for a home: it is to be divided again after the patience
   */
  public record Division(SequencedMap<NodeName, Share> claimed, Share unclaimed, boolean held) {
    /** Of a host that lets nobody in. */
    public static final Division CLOSED =
        new Division(Collections.emptySortedMap(), new Share(0, Resources.NONE, 0, null), false);

    /** What that home may place. */
    public Share of(NodeName home) {
      return claimed.getOrDefault(home, unclaimed);
    }
  }

  /** What is remembered of a home as long as work waits there. */
  private static final class Standing {
    private Claim claim;
    private long servedMillis;

    /** In which it has its turn, or has passed; null while it waits for its turn. */
    private FreeCapacity offered;

    private long offeredMillis;
    private double used;
    private int dealt;

    private boolean hasPassed(long nowMillis) {
      return offered != null && nowMillis - offeredMillis >= PATIENCE_MILLIS;
    }
  }

  /**
   * Nobody has had a turn.
   *
   * @param self the host
   * @param keeping for whom it keeps room
   */
  public HomeFairShare(NodeName self, BackfillReservation keeping) {
    this.self = self;
    this.keeping = keeping;
  }

  /**
   * Divides what is free now: first among those who come before the job for which room is kept,
   * then what that leaves over among the others.
   *
   * @param running what runs at the host; asked for only while room is kept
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
    for (Standing home : all) { // who has passed may take what those before it leave
      shares.putIfAbsent(home.claim.home(), Share.of(offer, most));
      most = Math.max(0, most - home.dealt);
    }
    boolean held = all.size() > 1 && waiting.stream().anyMatch(home -> home.dealt > 0);
    return new Division(shares, whole, held);
  }

  /** Of those who claim room now, in order. */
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

  /** Equals are served one after the other, and not every host begins with the same. */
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

  /** Gives slot by slot to whose turn it is; returns how many nobody wants. */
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
