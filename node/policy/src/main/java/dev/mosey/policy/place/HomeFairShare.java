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
  public static final long HOLD_TIMEOUT_MILLIS = 500;

  /** After this time, a home that forfeited its share competes again whenever capacity is freed. */
  static final long RETRY_MILLIS = 30_000;

  private final NodeName self;
  private final BackfillReservation backfill;
  private Map<NodeName, HomeState> statesByHome = Map.of();
  private FreeCapacity previousCapacity = FreeCapacity.NONE;

  /**
   * A home's demand for capacity.
   *
   * @param nextJob the job that the home would start next
   * @param pendingTasks the number of pending tasks
   * @param acceptedCount the cumulative number of tasks that this host has accepted from the home
   */
  public record Claim(NodeName home, NextJob nextJob, long pendingTasks, long acceptedCount) {}

  /**
   * The capacity offered to one home.
   *
   * @param slots the free slots
   * @param free the free resources
   * @param prefetchSlots the number of additional tasks that may be prefetched to wait for a slot
   * @param reservation the host's reservation, or null
   */
  public record Share(int slots, Resources free, int prefetchSlots, KeptRoom reservation) {
    private static Share of(BackfillReservation.Offer offer, int tasksMax) {
      int slots = Math.min(tasksMax, offer.slots());
      return new Share(
          slots, slots > 0 ? offer.free() : Resources.NONE, tasksMax - slots, offer.reservation());
    }

    /** True if no capacity is offered outside the reservation. */
    public boolean isEmpty() {
      return slots + prefetchSlots == 0;
    }

    /** Returns the empty share that revokes this one. */
    public Share withdrawn() {
      return new Share(/* slots= */ 0, Resources.NONE, /* prefetchSlots= */ 0, reservation);
    }
  }

  /**
   * The host's capacity, divided among homes.
   *
   * @param sharesByHome the shares of the homes with pending work, in fair-share order
   * @param defaultShare the share for any other home, so that its first job starts without a round
   *     trip
   * @param holdsCapacity true if capacity is held for a home and must be divided again after the
   *     hold timeout
   */
  public record Allocation(
      SequencedMap<NodeName, Share> sharesByHome, Share defaultShare, boolean holdsCapacity) {
    /** The allocation of a host that accepts no tasks. */
    public static final Allocation CLOSED =
        new Allocation(
            Collections.emptySortedMap(),
            new Share(
                /* slots= */ 0, Resources.NONE, /* prefetchSlots= */ 0, /* reservation= */ null),
            /* holdsCapacity= */ false);

    /** Returns the given home's share. */
    public Share shareOf(NodeName home) {
      return sharesByHome.getOrDefault(home, defaultShare);
    }
  }

  /** The state of a home, tracked while the home has pending work. */
  private static final class HomeState {
    private Claim claim;
    private long servedAtMillis;

    /** The host's capacity when the home last got a share; null while the home waits for one. */
    private FreeCapacity capacityAtOffer;

    private long offeredAtMillis;
    private double userUsage;
    private int allocatedSlots;

    private boolean hasForfeited(long nowMillis) {
      return capacityAtOffer != null && nowMillis - offeredAtMillis >= HOLD_TIMEOUT_MILLIS;
    }
  }

  /**
   * Creates an instance that has not served any home yet.
   *
   * @param self the host
   * @param backfill the host's reservation state
   */
  public HomeFairShare(NodeName self, BackfillReservation backfill) {
    this.self = self;
    this.backfill = backfill;
  }

  /**
   * Divides the free capacity. Homes that outrank the reserved job are served first, and the other
   * homes share the capacity that the reservation leaves.
   *
   * @param runningTasks supplies the host's running tasks; called only if there is a reservation
   */
  public Allocation allocate(
      FreeCapacity capacity,
      Supplier<List<BackfillReservation.RunningTask>> runningTasks,
      List<Claim> claims,
      ClusterUsage usage,
      long nowMillis) {
    backfill.update(capacity, usage);
    List<HomeState> homes = updateStates(claims, capacity, usage, nowMillis);
    List<HomeState> activeHomes =
        homes.stream().filter(home -> !home.hasForfeited(nowMillis)).toList();
    SequencedMap<NodeName, Share> shares = new LinkedHashMap<>();
    BackfillReservation.Offer offer =
        new BackfillReservation.Offer(capacity.resources(), capacity.slots(), null);
    int tasksMax = capacity.slots() + capacity.prefetchSlots();
    RoomWish request = backfill.activeRequest(nowMillis).orElse(null);
    if (request != null) {
      List<HomeState> precedingHomes =
          activeHomes.stream().filter(home -> precedes(home, request, usage)).toList();
      int remainingSlots = distributeSlots(precedingHomes, capacity.slots());
      for (HomeState home : precedingHomes) {
        shares.put(home.claim.home(), Share.of(offer, home.allocatedSlots));
      }
      if (precedingHomes.isEmpty()) {
        backfill.commitIfAccumulating(request);
      }
      offer =
          BackfillReservation.backfillOffer(
              request, capacity.resources(), remainingSlots, runningTasks.get());
      tasksMax = offer.slots();
    }
    List<HomeState> otherHomes =
        activeHomes.stream().filter(home -> !shares.containsKey(home.claim.home())).toList();
    int spareSlots = distributeSlots(otherHomes, tasksMax);
    for (HomeState home : otherHomes) {
      shares.put(home.claim.home(), Share.of(offer, home.allocatedSlots + spareSlots));
    }
    for (HomeState home : activeHomes) {
      home.offeredAtMillis = home.capacityAtOffer == null ? nowMillis : home.offeredAtMillis;
      home.capacityAtOffer = home.allocatedSlots > 0 ? capacity : null;
    }
    Share defaultShare = Share.of(offer, tasksMax);
    // A home that forfeited may use the capacity left by the homes ranked above it.
    for (HomeState home : homes) {
      shares.putIfAbsent(home.claim.home(), Share.of(offer, tasksMax));
      tasksMax = Math.max(0, tasksMax - home.allocatedSlots);
    }
    boolean holdsCapacity =
        homes.size() > 1 && activeHomes.stream().anyMatch(home -> home.allocatedSlots > 0);
    return new Allocation(shares, defaultShare, holdsCapacity);
  }

  /** Updates the states of the claiming homes and returns them in fair-share order. */
  private List<HomeState> updateStates(
      List<Claim> claims, FreeCapacity capacity, ClusterUsage usage, long nowMillis) {
    Map<NodeName, HomeState> newStates = new HashMap<>();
    for (Claim claim : claims) {
      HomeState home = statesByHome.getOrDefault(claim.home(), new HomeState());
      if (home.claim != null && home.claim.acceptedCount() != claim.acceptedCount()) {
        home.servedAtMillis = nowMillis;
        home.capacityAtOffer = null;
      } else if (home.hasForfeited(nowMillis)) {
        boolean isRetryDue = nowMillis - home.offeredAtMillis >= RETRY_MILLIS;
        home.capacityAtOffer =
            capacity.exceeds(isRetryDue ? previousCapacity : home.capacityAtOffer)
                ? null
                : home.capacityAtOffer;
      }
      home.claim = claim;
      home.userUsage = usage.usageOf(claim.nextJob().user());
      home.allocatedSlots = 0;
      newStates.put(claim.home(), home);
    }
    statesByHome = newStates;
    previousCapacity = capacity;
    return newStates.values().stream().sorted(fairShareOrder()).toList();
  }

  /** Ties go to the least recently served home, then by a hash that differs between hosts. */
  private Comparator<HomeState> fairShareOrder() {
    return Comparator.comparingInt((HomeState home) -> home.claim.nextJob().priority())
        .thenComparingDouble(
            home -> home.userUsage + ClusterUsage.START_CHARGE_SECONDS * home.allocatedSlots)
        .thenComparingLong(home -> home.servedAtMillis)
        .thenComparingInt(home -> Integer.reverse(home.claim.home().hashCode() ^ self.hashCode()));
  }

  private boolean precedes(HomeState home, RoomWish request, ClusterUsage usage) {
    int priority = home.claim.nextJob().priority();
    boolean hasLowerUsage =
        home.userUsage < usage.usageOf(request.user()) && !backfill.isCommitted(request);
    return !home.claim.home().equals(request.job().home())
        && (priority < request.priority() || priority == request.priority() && hasLowerUsage);
  }

  /** Allocates slots one at a time in fair-share order and returns the number left over. */
  private int distributeSlots(List<HomeState> homes, int slots) {
    PriorityQueue<HomeState> queue = new PriorityQueue<>(fairShareOrder());
    queue.addAll(homes);
    int remainingSlots = slots;
    for (; remainingSlots > 0 && !queue.isEmpty(); remainingSlots--) {
      HomeState home = queue.remove();
      if (++home.allocatedSlots < home.claim.pendingTasks()) {
        queue.add(home);
      }
    }
    return remainingSlots;
  }
}
